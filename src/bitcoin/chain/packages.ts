import type { Transaction } from 'bitcoinjs-lib';
import { hexOf } from '../../../protocols/hex.ts';

/**
 * Holds transactions by their ids, in the byte order of inputs. Each transaction is hashed only once, since hundreds
 * may wait when feerates are high.
 */
type Waiting = ReadonlyMap<string, Transaction>;

/**
 * Returns a transaction after those waiting transactions whose outputs it spends, in the form of bitcoind's
 * `submitpackage`. So a parent that pays too little by itself, or was dropped from the mempool, is sent again with a
 * child that pays for it. Returns the transaction alone if its parents spend each other's outputs, which a package does
 * not allow.
 */
export function packageOf(transaction: Transaction, waiting: readonly Transaction[]): Transaction[] {
  return packageIn(transaction, byId(waiting));
}

/**
 * Returns all waiting transactions in packages, with parents first. A transaction with children is sent only with them.
 */
export function packagesOf(waiting: readonly Transaction[]): Transaction[][] {
  const known = byId(waiting);
  const packages = [...known.values()].map((transaction) => packageIn(transaction, known));
  const parents = new Set(packages.flatMap((each) => each.slice(0, -1)));
  return packages.filter((each) => each.length > 1 || each.every((one) => !parents.has(one)));
}

/** Returns the waiting transactions that spend no output of the others. */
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
