import { RejectedError } from '../rejection.ts';
import type { Candidate } from './acceptance.ts';
import { WORSE_DIAGRAM, checkClusterLimits, improvesDiagram } from './cluster-rules.ts';
import { type Chunk, improves } from './diagram.ts';
import { feerateSatPerKvb, feerateText } from './feerate.ts';
import { type Mempool, type MempoolEntry, entryFeerate, inHashOrder, totals } from './pool.ts';
import { checkAdditionalFees, replacedBy } from './replacement.ts';

/**
 * Checks that a parent and its child may together replace the transactions that they conflict with. For example, a
 * commitment transaction and the child that pays for it through its anchor replace those of the other node. bitcoind's
 * rules for packages of two are stricter than those for one transaction. Returns all transactions that would be
 * replaced. Throws `RejectedError`.
 */
export function checkPackageReplacement(pool: Mempool, candidates: readonly Candidate[]): Set<MempoolEntry> {
  const [parent, child] = candidates;
  if (parent === undefined || child === undefined || candidates.length !== 2) {
    throw failed('package must be 1-parent-1-child');
  }
  if (candidates.some(({ ancestors }) => ancestors.size > 0)) {
    throw failed('new transaction cannot have mempool ancestors');
  }
  const conflicts = new Set(candidates.flatMap((candidate) => [...candidate.conflicts]));
  const { txid } = child.entry.transaction;
  const replaced = replacedBy(pool, txid, [...conflicts], 'package RBF failed: too many potential replacements');

  const both = totals([parent.entry, child.entry]);
  const problem = checkAdditionalFees(txid, both.feeSat, both.vsize, totals(replaced).feeSat);
  if (problem !== undefined) throw failed('insufficient anti-DoS fees', problem);

  const feerate = feerateSatPerKvb(both.feeSat, both.vsize);
  const parentFeerate = entryFeerate(parent.entry);
  if (feerate <= parentFeerate) {
    throw failed(
      'package feerate is less than or equal to parent feerate',
      `package feerate ${feerateText(feerate)} <= parent feerate is ${feerateText(parentFeerate)}`,
    );
  }
  if (pool.kind === 'cluster') {
    if (!improvesDiagram(checkClusterLimits(pool, [parent.entry, child.entry], replaced))) throw failed(WORSE_DIAGRAM);
    return replaced;
  }
  for (const each of inHashOrder(replaced)) checkCluster(pool, each);
  if (!improves(chunksAfter(pool, replaced, both), chunksBefore(pool, replaced))) throw failed(WORSE_DIAGRAM);
  return replaced;
}

/** Throws unless a replaced transaction is connected with at most one other transaction. */
function checkCluster(pool: Mempool, entry: MempoolEntry): void {
  const { txid } = entry.transaction;
  const [parent, ...furtherParents] = pool.ancestors(entry.transaction);
  const [child, ...furtherChildren] = [...pool.descendants(entry)].filter((each) => each !== entry);
  if (furtherParents.length > 0) throw failed(`${txid} has ${furtherParents.length + 1} ancestors, max 1 allowed`);
  if (furtherChildren.length > 0) throw failed(`${txid} has ${furtherChildren.length + 1} descendants, max 1 allowed`);
  if (parent !== undefined && child !== undefined) {
    throw failed(`${txid} has both ancestor and descendant, exceeding cluster limit of 2`);
  }
  if (child !== undefined && pool.ancestors(child.transaction).size > 1) {
    throw failed(`${txid} is not the only parent of child ${child.transaction.txid}`);
  }
  if (parent !== undefined && pool.descendants(parent).size > 2) {
    throw failed(`${txid} is not the only child of parent ${parent.transaction.txid}`);
  }
}

/**
 * Returns the replaced transactions as miners would take them: a child with a higher feerate is mined together with its
 * parent.
 */
function chunksBefore(pool: Mempool, replaced: ReadonlySet<MempoolEntry>): Chunk[] {
  return [...replaced].flatMap((entry): Chunk[] => {
    if (pool.children(entry.transaction).size > 0) return [];
    const [parent] = pool.parents(entry.transaction);
    if (parent === undefined) return [entry];
    return entryFeerate(entry) > entryFeerate(parent) ? [totals([parent, entry])] : [parent, entry];
  });
}

/**
 * Returns the transactions that miners would have after the replacement: the parents that stay, and the new package.
 */
function chunksAfter(pool: Mempool, replaced: ReadonlySet<MempoolEntry>, added: Chunk): Chunk[] {
  const left = [...replaced].flatMap(({ transaction }) => [...pool.parents(transaction)]);
  return [...left.filter((parent) => !replaced.has(parent)), added];
}

function failed(problem: string, debug = ''): RejectedError {
  return new RejectedError('policy', `package RBF failed: ${problem}`, debug);
}
