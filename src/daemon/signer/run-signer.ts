/** Runs a validating signer on its data folder, with its own bitcoind. */
import { randomBytes } from 'node:crypto';
import { existsSync, rmSync, statfsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { fromHostPort, toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { backupFileIn } from '../../adapters/files/backup-file.ts';
import { lockDataFolder } from '../../adapters/files/lock.ts';
import { readCommitFile } from '../../adapters/sqlite/commit-file.ts';
import { CountedDatabase } from '../../adapters/sqlite/counted-database.ts';
import { repairFile } from '../../adapters/sqlite/repair-file.ts';
import { openDatabase } from '../../adapters/sqlite/sqlite-database.ts';
import { TcpTowerTransport } from '../../adapters/tcp/tower-transport.ts';
import { CHAIN_HASHES } from '../../bitcoin/chain/chain-hashes.ts';
import { keyTree } from '../../bitcoin/keys/derivation.ts';
import { seedFromMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../bitcoin/keys/signer.ts';
import { ChainAlarms } from '../../common/alarms/chain-alarms.ts';
import type { Logger } from '../../common/logging.ts';
import { systemClock as clock } from '../../common/runtime/clock.ts';
import type { Database } from '../../common/storage/database.ts';
import { isSameId, lastCommitOf } from '../../common/storage/last-commit.ts';
import { pairingOf, staticKeyOf } from '../../features/signer/pairing.ts';
import { SIGNER_CHECKSUMS } from '../../features/signer/schema.ts';
import { serveSigner } from '../../features/signer/server.ts';
import { ValidatingSigner } from '../../features/signer/validating-signer.ts';
import { connectChain } from '../chain-connection.ts';
import { CRITICAL_BYTES, watchDisk } from '../disk-space.ts';
import { LOCKOUT_FILE, OWNER_FILE, SIGNER_DATABASE_FILE, writeOwnerAccess, writePairing } from './files.ts';
import { policyOf, type SignerSettings } from './settings.ts';

export interface SignerRun {
  readonly folder: string;
  readonly settings: SignerSettings;
  readonly mnemonic: string;
  readonly logger: Logger;
  /** Ends the signer in order. */
  readonly signal: AbortSignal;
}

const RESTORE = 'restore the signer into a new folder, with `runnel signer init --restore-seed`';

export async function runSigner({ folder, settings, mnemonic, logger, signal }: SignerRun): Promise<void> {
  const { network, descriptor, rescanFrom } = settings;
  const seed = seedFromMnemonic(mnemonic);
  const keys = createSigner(seed, network);
  const ended = Promise.withResolvers<void>();
  signal.addEventListener('abort', () => ended.resolve());
  const release: (() => unknown)[] = [lockDataFolder(folder).release];
  try {
    const path = resolve(folder, SIGNER_DATABASE_FILE);
    // A lost row could free a part of the daily limit.
    const repaired = repairFile(path, SIGNER_CHECKSUMS, { needsAllRows: true });
    const database = openStorage(path, hexOf(keys.node.nodeId), ended.reject);
    release.push(() => database.close());
    // The owner may have changed the descriptor.
    writePairing(folder, pairingOf(seed, network, descriptor));
    const chain = { ...settings, pollIntervalMs: network === 'regtest' ? 100 : 1_000, ignoreMempool: true };
    const connection = connectChain({ network, chain, tor: {} }, logger, () => chainAlarms);
    release.push(() => connection.close());
    const signer: ValidatingSigner = new ValidatingSigner({
      database,
      keys,
      chain: connection.chain,
      chainName: network,
      chainHash: bytesOf(CHAIN_HASHES[network]),
      policy: policyOf(settings),
      descriptor,
      clock,
      logger,
      schedule: (run) => void setImmediate(run),
      onFatal: ended.reject,
      isChainOld: () => connection.isOld(signer.feed.height),
      hasDiskSpace: diskWatch(folder),
      recovery:
        rescanFrom === undefined ? undefined : { backup: backupFileIn(folder).read(), scanFromHeight: rescanFrom },
    });
    if (repaired !== undefined)
      signer.alarms.raise('storage_repaired', 'database', { message: `the database was repaired: ${repaired}` });
    const chainAlarms = new ChainAlarms(signer.alarms, 'signer');
    release.push(() => signer.stop(), watchDisk(folder, { alarms: signer.alarms, logger }));
    const serve = async (): Promise<void> => {
      await connection.ready(signal, () => {});
      await signer.start();
      if (existsSync(join(folder, LOCKOUT_FILE))) await signer.answer([{ type: 'lockOut' }], true);
      const [key, secretKey] = [
        staticKeyOf(keyTree(seed, network === 'main').signerKey()),
        new Uint8Array(randomBytes(32)),
      ];
      const listener = await serveSigner(signer, {
        transport: new TcpTowerTransport(clock),
        address: fromHostPort(settings.listen) as NodeAddress,
        key,
        ownerKey: staticKeyOf(secretKey).publicKey,
        logger,
      });
      const address = toHostPort(listener.address);
      writeOwnerAccess(folder, { address, signerId: key.publicKey, secretKey });
      release.push(
        () => listener.close(),
        () => rmSync(join(folder, OWNER_FILE), { force: true }),
      );
      logger.info(`the signer is at block ${signer.feed.height} of ${network}, and listens at ${address}`);
    };
    serve().catch(ended.reject);
    await ended.promise;
  } finally {
    for (const undo of release.reverse()) await undo();
  }
}

/** An empty or old database would make the signer forget what it has revoked. */
function openStorage(path: string, nodeId: string, onFailure: (error: unknown) => void): Database {
  if (!existsSync(path)) throw new RunnelError('storage_missing', `${path} is missing: ${RESTORE}`);
  const database = openDatabase({ path });
  const [last, noted] = [lastCommitOf(database), readCommitFile(path)];
  // A database with another id is from before a restore.
  const isOld =
    noted !== undefined && (!isSameId(last?.database_id, noted.databaseId) || (last?.number ?? 0) < noted.number);
  const isOwn = isSameId(last?.node_id, nodeId);
  if (isOwn && !isOld) return new CountedDatabase(database, nodeId, onFailure);
  database.close();
  const fault = isOwn ? 'is an earlier copy, whose commitments may be revoked' : 'belongs to another seed';
  throw new RunnelError('storage_damaged', `${path} ${fault}: put the right file back, or ${RESTORE}`);
}

/** Without space, the signer takes no new channels or HTLCs, so that the node cannot fill its disk. */
function diskWatch(folder: string): () => boolean {
  let [hasSpace, checkedMs] = [true, -Infinity];
  return () => {
    if (performance.now() - checkedMs < 1_000) return hasSpace;
    const { bavail, bsize } = statfsSync(folder);
    [hasSpace, checkedMs] = [bavail * bsize >= CRITICAL_BYTES, performance.now()];
    return hasSpace;
  };
}
