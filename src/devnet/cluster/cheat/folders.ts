/**
 * Reads the data folders of a cluster's daemons while they run. No API hands out a signed commitment, since a real node
 * must have no way to broadcast a revoked one. The cluster owns its nodes' folders, and takes it from there.
 */
import { join } from 'node:path';
import { hexOf } from '../../../../protocols/hex.ts';
import { readSeedFile } from '../../../adapters/files/seed-file.ts';
import { readLatest } from '../../../adapters/sqlite/read-latest.ts';
import { seedFromMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../../bitcoin/keys/signer.ts';
import { DATABASE_FILE, TOWER_DATABASE_FILE } from '../../../daemon/data-files.ts';
import { WatchStore } from '../../../features/tower/own/watch-store.ts';
import { signLatestCommitment, type KeptCommitment } from './commitment.ts';

/** Signs a node's latest commitment of a channel with the node's seed. */
export function keepCommitment(dataDir: string, channelId: string): KeptCommitment {
  const signer = createSigner(seedFromMnemonic(readSeedFile(dataDir)), 'regtest');
  return readLatest(join(dataDir, DATABASE_FILE), (database) => signLatestCommitment(database, signer, channelId));
}

/** Tells whether a tower has on disk the secret with which the victim's peer revoked the commitment. */
export function towerCanPunish(dataDir: string, victimId: string, { funding, number }: KeptCommitment): boolean {
  return readLatest(join(dataDir, TOWER_DATABASE_FILE), (database) => {
    const store = new WatchStore(database);
    return store
      .nodes()
      .some(
        ({ id, nodeId }) =>
          hexOf(nodeId) === victimId && (store.find(id, funding)?.data.revocations.count ?? 0) > number,
      );
  });
}
