/**
 * Notes our shares of the channels once an hour, while they change and some journal is cut short. A balance that no
 * journal has any more is counted back from the next note, so it costs the payments of an hour and not all since then.
 */
import type { Msat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import { RowReader } from '../../common/storage/row-reader.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { bookedChannel, type BookedChannel } from './booked-channel.ts';
import { HtlcBookings } from './htlc-bookings.ts';
import { sharesAt } from './shares.ts';

export const NOTE_INTERVAL_MS = 3_600_000;

export interface NotedShares {
  readonly timeMs: number;
  /** A channel is absent if it had ended, or had carried no payment. */
  readonly sharesMsat: ReadonlyMap<number, Msat>;
}

export async function noteShares(database: Database, store: ChannelStore, nowMs: number): Promise<void> {
  const indexes = store.indexes('live');
  if (!indexes.some((index) => (store.journalStart(index) ?? 0) > 0)) return;
  const channels = new Map<number, BookedChannel>();
  for (const index of indexes) {
    const channel = bookedChannel(store, index, new Map());
    if (channel !== undefined) channels.set(index, channel);
  }
  const shares = await sharesAt(store, new HtlcBookings(database), channels, nowMs, { isPresent: true });
  if (shares.size < channels.size) return;
  const pairs = [...shares].map(([index, { shareMsat }]) => [index, shareMsat.toString()]);
  database.transaction(() => {
    // A note of a clock that was ahead would lack the payments from now on.
    database.run('DELETE FROM noted_shares WHERE time_ms >= ?', nowMs);
    database.run('INSERT INTO noted_shares VALUES (?, ?)', nowMs, JSON.stringify(pairs));
  });
}

/** Returns the first note from `fromMs` to before `endMs`. */
export function firstNote(database: Database, fromMs: number, endMs: number): NotedShares | undefined {
  const sql = 'SELECT * FROM noted_shares WHERE time_ms >= ? AND time_ms < ? ORDER BY time_ms LIMIT 1';
  return noteRows.ifSound(database, database.get(sql, fromMs, endMs));
}

export const noteRows = new RowReader<{ time_ms: number; shares: string }, NotedShares>({
  table: 'noted_shares',
  key: ['time_ms'],
  decode(row) {
    const pairs = JSON.parse(row.shares) as [number, string][];
    return { timeMs: row.time_ms, sharesMsat: new Map(pairs.map(([index, share]) => [index, BigInt(share)])) };
  },
});
