import type { Transaction } from 'bitcoinjs-lib';
import { hexOf } from '../../../protocols/hex.ts';

/**
 * Unconfirmed transactions, keyed by txid in internal byte order. Each is hashed only once, since there may be hundreds
 * when feerates are high.
 */
type Waiting = ReadonlyMap<string, Transaction>;

/**
 * Returns a package for `submitpackage`: the transaction's unconfirmed parents, followed by the transaction. This
 * rebroadcasts a parent that was evicted or pays too little by itself. If the parents depend on each other, which a
 * package does not allow, returns the transaction alone.
 */
export function packageOf(transaction: Transaction, waiting: readonly Transaction[]): Transaction[] {
  return packageIn(transaction, byId(waiting));
}

/** Groups all unconfirmed transactions into packages, parents first. A parent is not also listed on its own. */
export function packagesOf(waiting: readonly Transaction[]): Transaction[][] {
  const known = byId(waiting);
  const packages = [...known.values()].map((transaction) => packageIn(transaction, known));
  const parents = new Set(packages.flatMap((each) => each.slice(0, -1)));
  return packages.filter((each) => each.length > 1 || each.every((one) => !parents.has(one)));
}

/** Returns the transactions that have no parent in the list. */
export function firstOf(waiting: readonly Transaction[]): Transaction[] {
  const known = byId(waiting);
  return [...known.values()].filter((transaction) => parentsOf(transaction, known).length === 0);
}

function packageIn(transaction: Transaction, waiting: Waiting): Transaction[] {
  const parents = parentsOf(transaction, waiting);
  const isNested = parents.some((parent) => parentsOf(parent, waiting).some((each) => parents.includes(each)));
  return isNested ? [transaction] : [...parents, transaction];
}

const byId = (transactions: readonly Transaction[]): Waiting =>
  new Map(transactions.map((transaction) => [hexOf(transaction.getHash()), transaction]));

function parentsOf({ ins }: Transaction, waiting: Waiting): Transaction[] {
  const spent = new Set(ins.map(({ hash }) => hexOf(hash)));
  return [...spent].flatMap((txid) => waiting.get(txid) ?? []);
}
