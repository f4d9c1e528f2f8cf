import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { KnownTexts } from '../../../protocols/json.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { type ChannelStore } from './channel-store.ts';
import { rowText, defaultJournalLimits, hashState, htlcChanges, type JournalLimits } from './journal.ts';
import type { LiveChannel } from './live-channel.ts';

export interface ChannelWriting {
  readonly store: ChannelStore;
  readonly clock: Clock;
  readonly journalLimits?: JournalLimits;
}

/** A turn replaces a few parts of a channel's data, and changes none in place. A replay checks that without these. */
const partsOfRows: KnownTexts = new WeakMap();

/**
 * Writes the channel's row, the HTLCs that changed, and the turn's journal entries. Returns those HTLCs.
 */
export function writeChannel(options: ChannelWriting, channel: LiveChannel): readonly HtlcChange[] {
  const { store } = options;
  const { data, value } = channel;
  const row = rowText({ value, data }, partsOfRows);
  const stateHash = hashState(row);
  const changes = channel.htlcs.takeChanges();
  store.save(data, row, stateHash, channel.isEnded);
  store.htlcs.save(data, changes);
  store.append(channel.index, channel.takeEntries(stateHash, htlcChanges(changes)));
  writeCheckpoint(options, channel, stateHash);
  return changes;
}

/** Writes a checkpoint when enough entries have come since the last one, and drops old entries. */
function writeCheckpoint(
  { store, clock, journalLimits: { checkpointEntries, keepEntries } = defaultJournalLimits }: ChannelWriting,
  channel: LiveChannel,
  stateHash: Uint8Array,
): void {
  if (channel.entriesSinceCheckpoint < checkpointEntries) return;
  store.append(channel.index, [channel.takeCheckpoint(stateHash, clock.now())]);
  if (keepEntries > 0) store.pruneJournal(channel.index, keepEntries);
}
