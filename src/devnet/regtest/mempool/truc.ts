/**
 * Enforces the topology of version 3 transactions (TRUC, BIP 431): while unconfirmed, one is alone, or it is one of a
 * parent and a small child. So replacing it is never expensive, and a child may pay all of its parent's fee.
 */
import type { ChainTransaction } from '../consensus/transaction.ts';
import { RejectedError, idsOf } from '../rejection.ts';
import { type Mempool, type MempoolEntry, inHashOrder } from './pool.ts';

export const TRUC_VERSION = 3;
const MAX_VSIZE = 10_000;
const MAX_CHILD_VSIZE = 1_000;

/** Describes a transaction that asks to enter the mempool, and its relatives there. */
export interface Newcomer {
  readonly entry: MempoolEntry;
  readonly ancestors: ReadonlySet<MempoolEntry>;
  /** The mempool's transactions that spend the same outputs. */
  readonly conflicts: ReadonlySet<MempoolEntry>;
}

export function isTruc({ transaction }: ChainTransaction): boolean {
  return transaction.version === TRUC_VERSION;
}

/**
 * Checks a transaction of any version against its relatives in the mempool. If its parent has another child and
 * `mayEvictSibling` is set, returns that child, which the transaction must then replace. Throws `RejectedError`.
 */
export function checkTruc(
  pool: Mempool,
  { entry, ancestors, conflicts }: Newcomer,
  mayEvictSibling: boolean,
): MempoolEntry | undefined {
  const { transaction, vsize } = entry;
  checkVersions(transaction, transactionsOf(ancestors));
  if (!isTruc(transaction)) return undefined;
  if (vsize > MAX_VSIZE) throw tooBig('tx', entry, MAX_VSIZE);
  if (ancestors.size > 1) throw tooManyAncestors(transaction);
  const [parent] = ancestors;
  if (parent === undefined) return undefined;
  if (vsize > MAX_CHILD_VSIZE) throw tooBig('child tx', entry, MAX_CHILD_VSIZE);

  const siblings = [...pool.children(parent.transaction)];
  const [sibling] = siblings;
  if (sibling === undefined || siblings.some((each) => conflicts.has(each))) return undefined;
  // Only a reorg makes larger families, and then it is not clear which member should leave.
  const isPair = pool.descendants(parent).size === 2 && pool.ancestors(sibling.transaction).size === 1;
  if (mayEvictSibling && isPair) return sibling;
  throw tooManyDescendants(parent.transaction);
}

/** Checks the members of a package against each other, after each has passed `checkTruc`. Throws `RejectedError`. */
export function checkPackageTruc(pool: Mempool, members: readonly Newcomer[]): void {
  const all = members.map(({ entry }) => entry.transaction);
  for (const { entry, ancestors } of members) {
    const { transaction, vsize } = entry;
    const above = [...transactionsOf(ancestors), ...all.filter((other) => spendsFrom(transaction, other))];
    const [parent] = above;
    if (parent === undefined) continue;
    if (!isTruc(transaction)) {
      checkVersions(transaction, above);
      continue;
    }
    if (above.length > 1) throw tooManyAncestors(transaction);
    if (vsize > MAX_CHILD_VSIZE) throw tooBig('child tx', entry, MAX_CHILD_VSIZE);
    checkVersions(transaction, above);
    for (const other of all) {
      if (other === transaction) continue;
      const key = other.spends.find((each) => each.startsWith(parent.txid) || each.startsWith(transaction.txid));
      if (key !== undefined) throw key.startsWith(parent.txid) ? tooManyDescendants(parent) : tooManyAncestors(other);
    }
    if (ancestors.size > 0 && pool.children(parent).size > 0) throw tooManyDescendants(parent);
  }
}

/** Throws unless a transaction and its unconfirmed ancestors are all of version 3, or none of them is. */
function checkVersions(transaction: ChainTransaction, ancestors: readonly ChainTransaction[]): void {
  const other = ancestors.find((ancestor) => isTruc(ancestor) !== isTruc(transaction));
  if (other === undefined) return;
  const described = (each: ChainTransaction): string => `${isTruc(each) ? '' : 'non-'}version=3 tx ${idsOf(each)}`;
  throw violation(`${described(transaction)} cannot spend from ${described(other)}`);
}

function transactionsOf(entries: Iterable<MempoolEntry>): ChainTransaction[] {
  return inHashOrder(entries).map(({ transaction }) => transaction);
}

function spendsFrom({ spends }: ChainTransaction, { txid }: ChainTransaction): boolean {
  return spends.some((key) => key.startsWith(txid));
}

function tooBig(role: string, { transaction, vsize }: MempoolEntry, limit: number): RejectedError {
  return violation(`version=3 ${role} ${idsOf(transaction)} is too big: ${vsize} > ${limit} virtual bytes`);
}

function tooManyAncestors(transaction: ChainTransaction): RejectedError {
  return violation(`tx ${idsOf(transaction)} would have too many ancestors`);
}

function tooManyDescendants(parent: ChainTransaction): RejectedError {
  return violation(`tx ${idsOf(parent)} would exceed descendant count limit`);
}

function violation(debug: string): RejectedError {
  return new RejectedError('policy', 'TRUC-violation', debug);
}
