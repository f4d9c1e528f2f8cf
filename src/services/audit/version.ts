/**
 * Chooses the version of an audit file. A reader of version 1 would call a file wrong that names splices or a cold
 * address for a close, even if it only says that the peer can splice. With version 2 it asks for a later Runnel instead.
 * All other files keep version 1, so that such a reader opens them.
 */
import { hasNegotiated } from '../../../machines/channel/features.ts';
import { knowsSplicing } from '../../../machines/channel/splice/fundings.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { ChainedEntry, JournalEvent } from '../../lightning/channels/journal.ts';

/** This many entries are read at a time. Then other tasks of the process have their turn. */
const PAGE = 100;

/** A peer may send these although it has not offered to splice. */
const SPLICE_MESSAGES = /^(tx_|splice_|start_batch$)/;

function needsVersion2(event: JournalEvent): boolean {
  switch (event.type) {
    case 'created':
      return knowsSplicing(event.data);
    case 'checkpoint':
      return knowsSplicing(event.snapshot.data) || event.snapshot.data.foundSplices !== undefined;
    case 'connected':
      return hasNegotiated(event, 'option_splice');
    case 'message':
      return SPLICE_MESSAGES.test(event.name);
    default:
      return ['splice', 'spliceDepth', 'spliceFound', 'outputRuledOut', 'closeTo'].includes(event.type);
  }
}

export const versionFor = (entries: readonly ChainedEntry[]): number =>
  entries.some(({ entry }) => needsVersion2(entry.event)) ? 2 : 1;

/** Returns the version for a channel's journal up to the entry `last`. It reads the newest entries first. */
export async function versionOfJournal(store: ChannelStore, channelIndex: number, last: number): Promise<number> {
  const start = store.journalStart(channelIndex) ?? 0;
  for (let end = last + 1; end > start; end -= PAGE) {
    const from = Math.max(start, end - PAGE);
    const version = versionFor(store.journal(channelIndex, from, end - from));
    if (version > 1) return version;
    await letOthersWork();
  }
  return 1;
}
