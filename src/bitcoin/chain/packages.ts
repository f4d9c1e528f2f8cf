import type { Transaction } from 'bitcoinjs-lib';
import { hexOf } from '../../../protocols/hex.ts';

/**
 * Unconfirmed transactions, keyed by txid in internal byte order. The map lets us hash each transaction only once. That
 * matters when feerates are high and hundreds of transactions may be waiting.
 */
type Waiting = ReadonlyMap<string, Transaction>;

/**
 * Returns a package for `submitpackage`: the transaction's unconfirmed parents, followed by the transaction itself.
 * Including the parents helps if one of them was evicted from the mempool, or pays too little to be accepted alone.
 *
 * The parents in a package must not depend on each other. If one parent spends another, the result contains only
 * `transaction`.
 */
export function packageOf(transaction: Transaction, waiting: readonly Transaction[]): Transaction[] {
  return packageIn(transaction, byId(waiting));
}

/**
 * Groups all unconfirmed transactions into packages. In each package, the parents come before the child. If a
 * transaction is already a parent in some package, we do not also return it as a single-transaction package.
 */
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
