import type { Sat } from '../../../../protocols/units.ts';
import { RejectedError } from '../rejection.ts';
import type { Candidate } from './acceptance.ts';
import { feerateSatPerKvb, feerateText } from './feerate.ts';
import { type Mempool, type MempoolEntry, entryFeerate, inHashOrder, totals } from './pool.ts';
import { MAX_REPLACED, checkAdditionalFees, tooMany } from './replacement.ts';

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
  const replaced = new Set<MempoolEntry>();
  let counted = 0;
  for (const conflict of conflicts) {
    const descendants = pool.descendants(conflict);
    counted += descendants.size;
    for (const each of descendants) replaced.add(each);
  }
  const { txid } = child.entry.transaction;
  if (counted > MAX_REPLACED) throw failed('too many potential replacements', tooMany(txid, counted));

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
  for (const each of inHashOrder(replaced)) checkCluster(pool, each);
  if (!improves(chunksAfter(pool, replaced, both), chunksBefore(pool, replaced))) {
    throw failed('insufficient feerate: does not improve feerate diagram');
  }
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

/** Holds the fees and the size of transactions that are mined together. */
export interface Chunk {
  readonly feeSat: Sat;
  readonly vsize: number;
}

/**
 * Tells whether a miner earns more with `chunks` than with `others`. Both are sorted by feerate and fill the same
 * space. For every size of that space `chunks` must earn no less, and for some size more.
 */
export function improves(chunks: readonly Chunk[], others: readonly Chunk[]): boolean {
  const [ours, theirs] = [sorted(chunks), sorted(others)];
  const differences = [...ends(ours), ...ends(theirs)].map((space) => {
    const [a, b] = [earned(ours, space), earned(theirs, space)];
    return a.numerator * b.denominator - b.numerator * a.denominator;
  });
  return differences.every((difference) => difference >= 0n) && differences.some((difference) => difference > 0n);
}

function sorted(chunks: readonly Chunk[]): Chunk[] {
  return [...chunks].sort((a, b) => {
    const difference = b.feeSat * BigInt(a.vsize) - a.feeSat * BigInt(b.vsize);
    return difference < 0n ? -1 : difference > 0n ? 1 : 0;
  });
}

/**
 * Returns the sizes at which a chunk ends. Between two of them, the fees grow evenly with the space, so no other sizes
 * need to be compared.
 */
function ends(chunks: readonly Chunk[]): bigint[] {
  let size = 0n;
  return chunks.map(({ vsize }) => (size += BigInt(vsize)));
}

/**
 * Returns the fees of the best chunks that fill `space`, as a fraction in satoshi. The last chunk may count in part.
 */
function earned(chunks: readonly Chunk[], space: bigint): { numerator: bigint; denominator: bigint } {
  let left = space;
  let feeSat = 0n;
  for (const chunk of chunks) {
    const size = BigInt(chunk.vsize);
    if (left < size) return { numerator: feeSat * size + chunk.feeSat * left, denominator: size };
    left -= size;
    feeSat += chunk.feeSat;
  }
  return { numerator: feeSat, denominator: 1n };
}
