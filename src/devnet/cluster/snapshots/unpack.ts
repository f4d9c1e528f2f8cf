/** Fills a new cluster's folder with the nodes and the chain of a saved mesh. */
import { randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { RunnelError } from '../../../../protocols/errors.ts';
import { decodeGossip, isGossip } from '../../../../protocols/gossip/gossip-message.ts';
import { decodeAlias, signNodeAnnouncement } from '../../../../protocols/gossip/node-announcement.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { backupFileIn } from '../../../adapters/files/backup-file.ts';
import { writeSeedFile } from '../../../adapters/files/seed-file.ts';
import { restoreImage, type TableImage } from '../../../adapters/sqlite/database-image.ts';
import { openDatabase } from '../../../adapters/sqlite/sqlite-database.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { seedFromMnemonic } from '../../../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../../bitcoin/keys/signer.ts';
import { forgetLastCommit } from '../../../common/storage/last-commit.ts';
import { DATABASE_FILE } from '../../../daemon/data-files.ts';
import { loadingError } from '../../testing/mesh-file.ts';
import type { MeshImage, NodeImage } from '../../testing/mesh-image.ts';
import { withPresentPeers, type Topology } from '../../topology/topology.ts';
import { type ChainOptions, ChainProcess, writeWarp } from '../chain-process.ts';
import { faucetAddress } from '../chain/faucet.ts';
import type { ProcessGroup } from '../process.ts';
import type { StateFolder } from '../state.ts';

/** A chain whose last block is older gets a new one. A bitcoind would take itself for one that still syncs. */
const MAX_TIP_AGE_SECONDS = 3_600;

export interface SavedMesh {
  readonly path: string;
  readonly image: MeshImage;
}

/** A mesh in one process keeps the nodes that were removed, for their books. A cluster leaves them out. */
export function savedMesh(path: string, image: MeshImage): SavedMesh {
  const removed = z.array(z.string()).catch([]).parse(image.parts['removed']);
  return { path, image: { ...image, nodes: image.nodes.filter(({ settings }) => !removed.includes(settings.name)) } };
}

/** Returns the nodes of a saved mesh. Its channels are known once they run. */
export const nodesOf = ({ image }: SavedMesh): Topology => ({
  nodes: withPresentPeers(image.nodes.map(({ settings }) => settings)),
  channels: [],
});

/** Throws `MeshError` if a database or a block of the file is damaged. */
export async function unpack(
  { path, image }: SavedMesh,
  {
    group,
    state,
    ...rules
  }: { readonly group: ProcessGroup; readonly state: StateFolder } & Pick<ChainOptions, 'kind' | 'mempool'>,
): Promise<void> {
  mkdirSync(state.chain, { recursive: true, mode: 0o700 });
  writeWarp(state.chain, Math.max(0, Math.ceil((image.timeMs - Date.now()) / 1_000)));
  const chain = await ChainProcess.start(group, { ...rules, folder: state.chain, logPath: state.logPath('chain') });
  try {
    for (const node of withoutAddresses(image.nodes)) writeNode(node, state.dataDir(node.settings.name));
    await replay(chain.rpc, image.chain);
    const { time } = z
      .object({ time: z.int() })
      .parse(await chain.rpc.call('getblockheader', [await chain.rpc.call('getbestblockhash')]));
    const ageSeconds = Date.now() / 1_000 + chain.warpedSeconds - time;
    if (ageSeconds > MAX_TIP_AGE_SECONDS) await chain.rpc.call('generateblock', [faucetAddress, []]);
  } catch (error) {
    throw loadingError(path, error);
  } finally {
    await chain.process.stop();
  }
}

function writeNode({ words, database: image, backup }: NodeImage, dataDir: string): void {
  mkdirSync(dataDir, { mode: 0o700 });
  writeSeedFile(dataDir, words, { randomBytes });
  if (backup !== undefined) backupFileIn(dataDir).write(() => backup);
  const database = openDatabase({ path: join(dataDir, DATABASE_FILE) });
  try {
    restoreImage(database, image);
    forgetLastCommit(database);
  } finally {
    database.close();
  }
}

async function replay(rpc: ChainRpc, { records, mempool }: MeshImage['chain']): Promise<void> {
  for (const record of records) {
    if (record.type !== 'block') await rpc.call(`${record.type}block`, [record.hash]);
    else {
      const answer = await rpc.call('submitblock', [hexOf(record.raw)]);
      // `inconclusive` is the answer to a block of a branch that is not the longest.
      if (answer === null || answer === 'inconclusive' || answer === 'duplicate') continue;
      throw new RunnelError('block_refused', `the chain refuses a block: ${JSON.stringify(answer)}`);
    }
  }
  // What the mempool refuses alone, its node broadcasts again together with the child that pays for it.
  for (const raw of mempool) await rpc.call('sendrawtransaction', [hexOf(raw), 0]).catch(() => {});
}

// Takes out of a saved mesh where its nodes listened. The mesh that was saved, or another from the same file, may still
// run there with the same keys. Its nodes would take ours for their peers with an old state, and close the channels.

/** A node makes the image of its graph again from the other tables. */
const DROPPED = /^(peers|peers_said|gossip_image|gossip_changed_\w+)$/;

function withoutAddresses(nodes: readonly NodeImage[]): NodeImage[] {
  const signers = nodes.map(({ words }) => createSigner(seedFromMnemonic(words), 'regtest').node);
  /** A node announces itself only once in days, so its alias is kept, under a new signature. */
  const signedAgain = (raw: unknown): Uint8Array | undefined => {
    const gossip = raw instanceof Uint8Array ? decodeGossip(raw) : undefined;
    if (gossip === undefined || !isGossip(gossip, 'node_announcement')) return undefined;
    const { message } = gossip;
    const signer = signers.find(({ nodeId }) => hexOf(nodeId) === hexOf(message.nodeId));
    const description = { ...message, alias: decodeAlias(message.alias), addresses: [] };
    return signer && signNodeAnnouncement(description, (hash) => signer.signGossip(hash)).raw;
  };
  const cleaned = (table: TableImage): TableImage[] => {
    if (table.name !== 'gossip_nodes') return DROPPED.test(table.name) ? [] : [table];
    const column = table.columns.indexOf('message');
    const rows = table.rows.flatMap((row) => {
      const message = signedAgain(row[column]);
      return message === undefined ? [] : [row.map((value, index) => (index === column ? message : value))];
    });
    return [{ ...table, rows }];
  };
  return nodes.map((node) => ({
    ...node,
    database: { ...node.database, tables: node.database.tables.flatMap(cleaned) },
  }));
}
