import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { isPlaceholder } from '../../../protocols/onion/placeholder.ts';
import { damagedError } from '../../common/storage/errors.ts';
import type { HtlcStore } from './htlc-store.ts';
import { placeholderFor, snapshotWith } from './journal-digests.ts';
import type { JournalHead, Journals } from './journal.ts';
import { replayChannel } from './replay.ts';

interface Store extends Pick<Journals, 'journal'> {
  readonly path: string;
  readonly htlcs: HtlcStore;
  journalHead(channelIndex: number): JournalHead | undefined;
}

/** Rebuilds a damaged channel from its journal. Throws `StorageError` if the journal is damaged too. */
export function fromJournal(store: Store, index: number): ChannelSnapshot {
  // Use a generator, so that the journal is not read until `replayChannel` iterates over it. If the journal is
  // unreadable, `replayChannel` catches the error and reports a failed replay.
  const entries = (function* () {
    yield* store.journal(index, store.journalHead(index)?.checkpoint ?? 0, Infinity);
  })();
  const replayed = replayChannel(entries);
  if (replayed.ok && replayed.snapshot.data.channelIndex === index) {
    // In the journal, each onion is replaced by a placeholder that holds its digest. Restore the real onions from the
    // HTLC tables. Ignore any stored onion that itself looks like a placeholder, since a peer could have crafted it.
    const real = store.htlcs.packets().filter((packet) => !isPlaceholder(packet));
    const packets = new Map(real.map((packet) => [hexOf(placeholderFor(packet)), packet]));
    return snapshotWith(replayed.snapshot, (packet) => packets.get(hexOf(packet)) ?? packet);
  }
  throw damagedError(store.path, `both the row and the journal of the channel with the index ${index} are damaged`);
}
