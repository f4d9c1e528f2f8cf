/** Reads a running cluster into the image that a saved file holds. A mesh in one process makes and reads the same. */
import { join } from 'node:path';
import { z } from 'zod';
import { bytesOf } from '../../../../protocols/hex.ts';
import { backupFileIn } from '../../../adapters/files/backup-file.ts';
import { readSeedFile } from '../../../adapters/files/seed-file.ts';
import { imageOf, type DatabaseImage } from '../../../adapters/sqlite/database-image.ts';
import { readLatest } from '../../../adapters/sqlite/read-latest.ts';
import { ApiError } from '../../../api/api-error.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { DATABASE_FILE } from '../../../daemon/data-files.ts';
import type { MeshImage, NodeImage } from '../../testing/mesh-image.ts';
import type { TopologyNode } from '../../topology/topology.ts';
import { hashAt, heightOf, mempoolOf, waitingTransaction } from '../chain/blocks.ts';
import { STARTS_AT_ONCE, type Cluster } from '../cluster.ts';
import { layoutOf } from '../layout.ts';
import type { StateFolder } from '../state.ts';
import { range } from '../topology.ts';
import { forEachLimited } from '../wait.ts';

/** Stops the nodes, reads them and the chain, and starts them again. Nobody may mine meanwhile. */
export async function imageOfCluster(
  cluster: Cluster,
  state: StateFolder,
  parts: MeshImage['parts'],
): Promise<MeshImage> {
  const settings = state.settings();
  const listed = layoutOf(settings).nodes;
  const other = cluster.tower?.name ?? listed.find(({ implementation }) => implementation !== undefined)?.name;
  if (other !== undefined) {
    throw new ApiError('refused', 'save_refused', `a file holds only Runnel nodes, and ${other} is none`, {
      hint: 'take a snapshot, or start the cluster with --keep and copy its folder once it has stopped',
    });
  }
  const running = cluster.nodes.filter(({ state: life }) => life !== 'down');
  await Promise.all(running.map((node) => node.stop()));
  try {
    const isUp = ({ name }: TopologyNode): boolean => running.some((node) => node.name === name);
    const nodes = listed.map((node) => imageOfNode(node, state.dataDir(node.name), isUp(node)));
    const chain = await imageOfChain(cluster.chain.rpc, nodes);
    const timeMs = Date.now() + 1_000 * cluster.chain.warpedSeconds;
    return { seed: settings.seed, generation: 0, timeMs, chain, nodes, parts };
  } finally {
    await forEachLimited(running, STARTS_AT_ONCE, (node) => node.restart());
  }
}

function imageOfNode(settings: TopologyNode, dataDir: string, isUp: boolean): NodeImage {
  const database = readLatest(join(dataDir, DATABASE_FILE), imageOf);
  return { settings, words: readSeedFile(dataDir), isUp, database, backup: backupFileIn(dataDir).read() };
}

/** Reads the chain by RPC, so that a file from a bitcoind opens on the embedded chain too. */
async function imageOfChain(rpc: ChainRpc, nodes: readonly NodeImage[]): Promise<MeshImage['chain']> {
  const hashes = new Set([await hashAt(rpc, 0)]);
  for (const height of range(0, await heightOf(rpc))) hashes.add(await hashAt(rpc, height + 1));
  // A node that was down during a reorg needs the blocks of its own branch, to take them back.
  for (const { database } of nodes) {
    const branch: string[] = [];
    for (let hash = tipOf(database); hash !== undefined && !hashes.has(hash);) {
      branch.unshift(hash);
      hash = z
        .object({ previousblockhash: z.string() })
        .parse(await rpc.call('getblockheader', [hash])).previousblockhash;
    }
    for (const hash of branch) hashes.add(hash);
  }
  const records: MeshImage['chain']['records'][number][] = [];
  for (const hash of [...hashes].slice(1)) {
    records.push({
      type: 'block',
      raw: bytesOf(z.string().parse(await rpc.call('getblock', [hash, 0]))),
      verified: true,
    });
  }
  const mempool: Uint8Array[] = [];
  for (const { txid } of await mempoolOf(rpc)) mempool.push((await waitingTransaction(rpc, txid)).toBuffer());
  return { records, mempool, floorSatPerKvb: 0n, fundedHeight: 0 };
}

/** Returns the hash of the last block that a node has worked through. */
function tipOf({ tables }: DatabaseImage): string | undefined {
  const table = tables.find(({ name }) => name === 'chain_tip');
  const hash = table?.rows[0]?.[table.columns.indexOf('hash')];
  return typeof hash === 'string' ? hash : undefined;
}
