/** Books the end of a zero-conf channel that carried payments, and that the node gave up since no block took its funding. */
import { displayTxid } from '../../../protocols/hex.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { BookedChannel } from './booked-channel.ts';
import type { BookEntry } from './entry.ts';
import type { HtlcBookings } from './htlc-bookings.ts';
import { sharesAt } from './shares.ts';

/**
 * Returns an entry for each such channel before `endMs`, by its index. The entry takes back all that payments have moved
 * in the channel. No block marks that end, so it has the time of the journal's last entry.
 */
export async function lostFundings(
  store: ChannelStore,
  bookings: HtlcBookings,
  channels: ReadonlyMap<number, BookedChannel>,
  endMs: number,
): Promise<Map<number, BookEntry>> {
  const entries = new Map<number, BookEntry>();
  const lost = [...channels].filter(([, { value, funded }]) => value.lifecycle === 'abandoned' && funded === undefined);
  if (lost.length === 0) return entries;
  const shares = await sharesAt(store, bookings, channels, endMs);
  for (const [index, { data, account, peer, firstMsat }] of lost) {
    const [last] = store.journal(index, (store.journalHead(index)?.length ?? 1) - 1, 1);
    const share = shares.get(index);
    if (last === undefined || last.entry.time >= endMs || share === undefined || data.funding === undefined) continue;
    entries.set(index, {
      timeMs: last.entry.time,
      account,
      kind: 'fundingLost',
      amountMsat: firstMsat - share.shareMsat,
      counterparty: peer,
      reference: displayTxid(data.funding.txid),
    });
  }
  return entries;
}
