/**
 * Reads the data folders of a cluster's daemons while they run. No API hands out a signed commitment, since a real node
 * must have no way to broadcast a revoked one. The cluster owns its nodes' folders, and takes it from there.
 */
import { join } from 'node:path';
import type { Transaction } from 'bitcoinjs-lib';
import { negotiated } from '../../../../machines/channel/context.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { localCommitment } from '../../../../machines/channel/requests.ts';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { readSeedFile } from '../../../adapters/files/seed-file.ts';
import { openDatabase } from '../../../adapters/sqlite/sqlite-database.ts';
import { seedFromMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import type { Signer } from '../../../bitcoin/keys/signer-api.ts';
import { createSigner } from '../../../bitcoin/keys/signer.ts';
import type { Database } from '../../../common/storage/database.ts';
import { DATABASE_FILE, TOWER_DATABASE_FILE } from '../../../daemon/data-files.ts';
import { ChannelStore, mustHaveJournal, mustLoad } from '../../../lightning/channels/channel-store.ts';
import { signedCommitment } from '../../../lightning/channels/channel-wire.ts';
import { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { WatchStore } from '../../../services/watchtower/server/own/watch-store.ts';

export interface KeptCommitment {
  readonly funding: Outpoint;
  readonly number: number;
  /** It has both signatures. */
  readonly transaction: Transaction;
}

/** Signs a node's latest commitment of a channel with the node's seed. */
export function keepCommitment(dataDir: string, channelId: string): KeptCommitment {
  const signer = createSigner(seedFromMnemonic(readSeedFile(dataDir)), 'regtest');
  return read(join(dataDir, DATABASE_FILE), (database) => signLatestCommitment(database, signer, channelId));
}

export function signLatestCommitment(database: Database, signer: Signer, channelId: string): KeptCommitment {
  const store = new ChannelStore(database);
  const snapshot = store
    .indexes('live')
    .map((index) => mustLoad(store, index))
    .find(({ data }) => data.channelId !== undefined && hexOf(data.channelId) === channelId);
  const { channelIndex = 0, funding, localSignatures } = snapshot?.data ?? {};
  if (snapshot === undefined || funding === undefined || localSignatures === undefined)
    throw new RunnelError('cheat_failed', `the cheater has no signed commitment of channel ${channelId}`);
  const keys = { node: signer.node, channel: signer.channel(channelIndex) };
  const { data, htlcs } = LiveChannel.restore(snapshot, keys, defaultPolicy, mustHaveJournal(store, channelIndex));
  const pointOf = (number: number): Uint8Array => keys.channel.perCommitmentPoint(number);
  const request = localCommitment(negotiated(data), htlcs, pointOf, 'latest');
  const transaction = signedCommitment(request, localSignatures.signature, keys);
  return { funding, number: request.commitmentNumber, transaction };
}

/** Tells whether a tower has on disk the secret with which the victim's peer revoked the commitment. */
export function towerCanPunish(dataDir: string, victimId: string, { funding, number }: KeptCommitment): boolean {
  return read(join(dataDir, TOWER_DATABASE_FILE), (database) => {
    const store = new WatchStore(database);
    return store
      .nodes()
      .some(
        ({ id, nodeId }) =>
          hexOf(nodeId) === victimId && (store.find(id, funding)?.data.revocations.count ?? 0) > number,
      );
  });
}

/** All reads of `work` see the same state, whatever the daemon writes meanwhile. */
function read<Result>(path: string, work: (database: Database) => Result): Result {
  const database = openDatabase({ path, readonly: true });
  try {
    return database.reading(() => work(database));
  } finally {
    database.close();
  }
}
