/** Finds the entries of a node's journals that have a payment hash, without reading the whole journals. */
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { HtlcPeriod } from '../../lightning/payments/storage/htlc-periods.ts';

/** The channels of a node share this many newest entries, which are searched for any hash. */
export const RECENT_ENTRIES = 20_000;
/** One query of the database searches this many entries. */
const ENTRIES_AT_ONCE = 2_000;
/** An entry and the record of its payment are made in one turn, but each reads the clock by itself. */
const SLACK_MS = 2_000;

export interface MentionsRequest {
  readonly store: Pick<ChannelStore, 'journal' | 'journalHead' | 'journalStart' | 'lastCheckpoint' | 'mentions'>;
  readonly channelIndex: number;
  readonly paymentHash: Uint8Array;
  /** So many of the newest entries are searched in any case. */
  readonly numRecent: number;
  /** The node knows of HTLCs with the hash in this channel at these times. */
  readonly periods: readonly HtlcPeriod[];
}

export interface Mentions {
  /** The entries with the hash, in rising order. */
  readonly mentions: readonly number[];
  /** The number of the journal's last entry. */
  readonly last: number;
  /** One of the periods is older than the journal. */
  readonly isPruned: boolean;
  /** All entries were searched. */
  readonly isWhole: boolean;
}

export async function findMentions(request: MentionsRequest): Promise<Mentions> {
  const { store, channelIndex, paymentHash, numRecent, periods } = request;
  const first = store.journalStart(channelIndex) ?? 0;
  const length = store.journalHead(channelIndex)?.length ?? 0;
  const timeOf = (sequence: number): number => store.journal(channelIndex, sequence, 1)[0]?.entry.time ?? Infinity;
  const entryAt = (timeMs: number): number => bisect(first, length, (sequence) => timeOf(sequence) >= timeMs);
  const recent = Math.max(first, length - numRecent);
  // A checkpoint has the HTLCs that were added before it, so a stretch begins with one.
  const stretches = periods.map(({ sinceMs, untilMs }): [number, number] => [
    store.lastCheckpoint(channelIndex, entryAt(sinceMs - SLACK_MS)) ?? first,
    entryAt(untilMs + SLACK_MS),
  ]);
  const mentions: number[] = [];
  let searched = first;
  for (const [from, end] of [...stretches, [recent, length] as const].sort(([a], [b]) => a - b)) {
    for (let at = Math.max(from, searched); at < end; at = searched) {
      searched = Math.min(at + ENTRIES_AT_ONCE, end);
      mentions.push(...store.mentions(channelIndex, paymentHash, at, searched));
      await letOthersWork();
    }
  }
  const isPruned = first > 0 && periods.some(({ sinceMs }) => sinceMs < timeOf(first));
  return { mentions, last: length - 1, isPruned, isWhole: recent === first };
}

/** Returns the first number from `low` on that has reached the goal, or `high` if none before it has. */
function bisect(low: number, high: number, hasReached: (number: number) => boolean): number {
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (hasReached(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
