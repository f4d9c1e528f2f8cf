/** Checks the stored channels before the node loads them, and repairs any damaged channel from its journal. */
import { equals } from 'uint8arrays';
import { channelAt, type ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { defaultPolicy } from '../../../machines/channel/policy.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { Signer } from '../../bitcoin/keys/signer-api.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { StorageError } from '../../common/storage/database.ts';
import { damagedError } from '../../common/storage/errors.ts';
import { checksumOf, matchesChecksum } from './channel-rows.ts';
import { mustLoad, type ChannelStore, type StoredRow } from './channel-store.ts';
import { expectLatestSigned } from './checkpoint.ts';
import { fromJournal } from './from-journal.ts';
import { hashState, rowText } from './journal.ts';

/**
 * Checks the stored channels, repairs any damaged ones, and returns the indexes of the repaired channels. Throws
 * `StorageError` if a channel cannot be repaired, if a row is missing or stale, or if the channels belong to another
 * node.
 */
export function* checkChannels(store: ChannelStore, signer: Signer): Steps<number[]> {
  const { rows, checksumSum } = store.liveRows();
  const replayed = new Map<number, ChannelSnapshot>();
  let sum = 0;
  for (const stored of rows) {
    const snapshot = isSound(store, stored, signer) ? undefined : fromJournal(store, stored.index);
    if (snapshot !== undefined) replayed.set(stored.index, snapshot);
    // Leave the row out of the sum if it has no checksum. A row written by an earlier version of Runnel gets its
    // checksum only when it is next saved.
    if (stored.checksum !== null) sum += checksumOf(hashState(snapshot ? rowText(snapshot) : stored.row));
    yield;
  }
  const isSumFlipped = sum !== checksumSum && isOneBitOff(sum, checksumSum ?? sum);
  if (sum !== checksumSum && !isSumFlipped)
    throw damagedError(store.path, 'a channel is missing, or is older than the last commit');
  if (replayed.size > 0 || isSumFlipped) store.repair([...replayed.values()], isSumFlipped);
  return [...replayed.keys()];
}

/**
 * A flipped bit changes the sum by a power of two, and later commits keep that difference. A missing or older channel
 * changes it by a random amount, which is a power of two once in about 2^26 cases.
 */
const isOneBitOff = (sum: number, stored: number): boolean => /^-?10*$/.test((sum - stored).toString(2));

function isSound(store: ChannelStore, { index, row, checksum }: StoredRow, signer: Signer): boolean {
  if (!matchesChecksum({ row, checksum })) return false;
  let localNodeId: Uint8Array;
  try {
    if (!store.htlcs.areIntact(index)) return false;
    const snapshot = mustLoad(store, index);
    const { data, htlcs } = snapshot;
    if (data.channelIndex !== index) return false;
    ({ localNodeId } = data);
    if (checksum === null && !isLastOfJournal(store, index, row)) return false;
    // The channel's checksum does not cover the HTLC rows, so verify the rows against the peer's signatures. Run this check even
    // if the channel has only HTLC signatures and no HTLC rows, since all the rows may have been lost.
    const hasHtlcs = htlcs.length > 0 || (data.localSignatures?.htlcSignatures.length ?? 0) > 0;
    if (hasHtlcs && data.fundingSpend === undefined && equals(localNodeId, signer.node.nodeId)) {
      const keys = signer.channel(index);
      const localPoint = (number: number): Uint8Array => keys.perCommitmentPoint(number);
      const { context } = channelAt(snapshot, { policy: defaultPolicy, localPoint, emit: () => {} }).getSnapshot();
      expectLatestSigned(data, context.htlcs, localPoint);
    }
  } catch {
    return false;
  }
  if (equals(localNodeId, signer.node.nodeId)) return true;
  throw ofAnotherNode(store.path, hexOf(localNodeId));
}

/**
 * Returns true if the hash of `row` matches the hash in the journal's last entry. Whenever a turn writes the channel's
 * row, the row's hash is recorded in the last entry of that turn.
 */
function isLastOfJournal(store: ChannelStore, index: number, row: string): boolean {
  const [last] = store.journal(index, (store.journalHead(index)?.length ?? 1) - 1, 1);
  return last?.entry.stateHash !== undefined && equals(last.entry.stateHash, hashState(row));
}

export const ofAnotherNode = (path: string, nodeId: string): StorageError =>
  new StorageError(
    'storage_foreign',
    `${path} belongs to another node, ${nodeId} (use the seed and the network of that node, or another data folder)`,
    { path },
  );
