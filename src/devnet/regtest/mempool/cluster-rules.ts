/**
 * Enforces the limits and the replacement rule of the cluster mempool (Bitcoin Core 31). These rules were read in Core's
 * source and release notes, and have never been compared with a running Core.
 */
import { RejectedError } from '../rejection.ts';
import { chunksOf, clustersOf, weightOf } from './chunks.ts';
import { type Chunk, improves } from './diagram.ts';
import { type Mempool, type MempoolEntry, entryFeerate } from './pool.ts';

const MAX_CLUSTER_COUNT = 64;
const MAX_CLUSTER_WEIGHT = 404_000;

export const WORSE_DIAGRAM = 'insufficient feerate: does not improve feerate diagram';

const isTooLarge = (cluster: readonly MempoolEntry[]): boolean =>
  cluster.length > MAX_CLUSTER_COUNT || weightOf(cluster) > MAX_CLUSTER_WEIGHT;

/** Holds the transactions of all clusters that a change of the mempool touches. */
export interface Change {
  readonly before: readonly MempoolEntry[];
  readonly after: readonly MempoolEntry[];
}

/** Throws `RejectedError` if a cluster would be too large after this change. There is no CPFP carve-out. */
export function checkClusterLimits(
  pool: Mempool,
  added: readonly MempoolEntry[],
  replaced: ReadonlySet<MempoolEntry> = new Set(),
): Change {
  const before = pool.connected([...replaced, ...added.flatMap(({ transaction }) => [...pool.parents(transaction)])]);
  const after = [...before.filter((each) => !replaced.has(each)), ...added];
  if (isTooLarge(after) && clustersOf(after).some(isTooLarge)) throw new RejectedError('policy', 'too-large-cluster');
  return { before, after };
}

export function improvesDiagram({ before, after }: Change): boolean {
  // A cluster mempool compares feerates by weight, without rounding to virtual bytes.
  const diagramOf = (entries: readonly MempoolEntry[]): Chunk[] =>
    chunksOf(entries).map(({ feeSat, weight }) => ({ feeSat, vsize: weight }));
  return improves(diagramOf(after), diagramOf(before));
}

/** Returns the weight of the largest child for which the cluster of a transaction has room. */
export function roomInCluster(pool: Mempool, txid: string): number {
  const entry = pool.get(txid);
  if (pool.kind !== 'cluster' || entry === undefined) return Infinity;
  const cluster = pool.connected([entry]);
  return cluster.length < MAX_CLUSTER_COUNT ? MAX_CLUSTER_WEIGHT - weightOf(cluster) : 0;
}

/** Transactions that return in a reorg can join clusters beyond the limits. Drops the cheapest childless ones. */
export function trimClusters(pool: Mempool): void {
  const oversized = clustersOf(pool.entries()).filter(isTooLarge);
  for (const cluster of oversized) {
    const childless = cluster.filter(({ transaction }) => pool.children(transaction).size === 0);
    const worst = childless.reduce((a, b) => (entryFeerate(b) < entryFeerate(a) ? b : a));
    pool.remove(worst);
    oversized.push(...clustersOf(cluster.filter((each) => each !== worst)).filter(isTooLarge));
  }
}
