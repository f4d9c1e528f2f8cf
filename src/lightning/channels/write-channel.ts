import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { KnownTexts } from '../../../protocols/json.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { ChannelStore } from './channel-store.ts';
import { defaultJournalLimits, hashState, htlcChanges, rowText, type JournalLimits } from './journal.ts';
import type { LiveChannel } from './live-channel.ts';

interface ChannelWriting {
  readonly store: ChannelStore;
  readonly clock: Clock;
  readonly journalLimits?: JournalLimits;
}

/**
 * Caches the JSON for the unchanged parts of channel data. Caching is safe because channel data is never mutated in
 * place. If the data were mutated, a journal replay would detect the stale JSON, because a replay does not use this
 * cache.
 */
let partsOfRows: KnownTexts = new WeakMap();
/**
 * The cache starts empty again after this many writes. Otherwise it would keep 28 kB for every idle channel, in entries
 * that the garbage collector must visit while the event loop waits.
 */
const WRITES_PER_CACHE = 200;
let numWrites = 0;

/** Writes the channel's row, its changed HTLCs, and the turn's journal entries. Returns the HTLC changes. */
export function writeChannel(options: ChannelWriting, channel: LiveChannel): readonly HtlcChange[] {
  const { store } = options;
  const { data, value } = channel;
  if (++numWrites % WRITES_PER_CACHE === 0) partsOfRows = new WeakMap();
  const row = rowText({ value, data }, partsOfRows);
  const stateHash = hashState(row);
  const changes = channel.htlcs.takeChanges();
  store.save(data, row, stateHash, channel.isEnded, changes);
  store.htlcs.save(data, changes);
  store.append(channel.index, channel.takeEntries(stateHash, htlcChanges(changes)));
  writeCheckpoint(options, channel, stateHash);
  return changes;
}

/**
 * Writes a checkpoint and prunes old entries, if the journal has grown by `checkpointEntries` since the last
 * checkpoint.
 */
function writeCheckpoint(
  { store, clock, journalLimits: { checkpointEntries, keepEntries } = defaultJournalLimits }: ChannelWriting,
  channel: LiveChannel,
  stateHash: Uint8Array,
): void {
  if (channel.entriesSinceCheckpoint < checkpointEntries) return;
  store.append(channel.index, [channel.takeCheckpoint(stateHash, clock.now())]);
  if (keepEntries > 0) store.pruneJournal(channel.index, keepEntries);
}
