/** Shows the chain of a life as its neighbours and its verdict need it, and mines its blocks. */
import type { Transaction } from 'bitcoinjs-lib';
import type { Outpoint } from '../../../../machines/onchain/claim.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import type { Sat } from '../../../../protocols/units.ts';
import { decodeTransaction, outpointKey, type ChainTransaction } from '../../regtest/consensus/transaction.ts';
import type { EmbeddedChain } from '../../regtest/embedded-chain.ts';
import { roomInCluster } from '../../regtest/mempool/cluster-rules.ts';
import { totals } from '../../regtest/mempool/pool.ts';
import { rejectionOf } from '../../regtest/rejection.ts';
import type { MeshChain } from '../simulated/chain.ts';
import { ELSEWHERE } from '../simulated/splices.ts';

export interface Mined extends ChainTransaction {
  readonly height: number;
}

/** A transaction waits in the mempool. The fee includes its descendants, which a replacement must pay for too. */
export interface Waiting {
  readonly transaction: ChainTransaction;
  readonly feeSat: Sat;
  /** The best feerate of the transaction and its descendants. */
  readonly feeratePerKw: number;
  /** Returns the fee without the descendants that match. */
  feeSatBeside(matches: (txid: string) => boolean): Sat;
}

export const keyOf = ({ txid, outputIndex }: Outpoint): string => outpointKey(displayTxid(txid), outputIndex);

export const inputsOf = ({ ins }: Transaction): Outpoint[] =>
  ins.map(({ hash: txid, index: outputIndex }) => ({ txid, outputIndex }));

export const firstInputOf = (transaction: Transaction): Outpoint => inputsOf(transaction)[0] as Outpoint;

export class Blocks {
  /** The transactions of this life's blocks, without coinbases. */
  readonly mined: Mined[] = [];
  readonly #mesh: MeshChain;
  readonly #chain: EmbeddedChain;
  readonly #spenders = new Map<string, Mined>();
  /** The txids that were in the mempool when the block of each height was mined. */
  readonly #offered = new Map<number, ReadonlySet<string>>();
  #favoured: ChainTransaction[] = [];

  constructor(chain: MeshChain) {
    this.#mesh = chain;
    this.#chain = chain.embedded;
  }

  get height(): number {
    return this.#mesh.height;
  }

  /** Tells whether a miner has been paid for a transaction that is still unconfirmed. */
  get hasFavoured(): boolean {
    return this.#favoured.length > 0;
  }

  get isMempoolEmpty(): boolean {
    return this.#chain.mempool.size === 0;
  }

  /** Returns the transaction in a block that spends an output. */
  spender(outpoint: Outpoint): Mined | undefined {
    return this.#spenders.get(keyOf(outpoint));
  }

  /** Returns the transaction that a miner has been paid to put into the next block, and that spends an output. */
  favouredSpender(outpoint: Outpoint): ChainTransaction | undefined {
    return this.#favoured.find(({ spends }) => spends.includes(keyOf(outpoint)));
  }

  /** Returns a transaction of this life's blocks. */
  find(txid: string): Mined | undefined {
    return this.mined.find((each) => each.txid === txid);
  }

  /** Tells whether a transaction was in the mempool for an earlier block, but neither there nor confirmed for this one. */
  wasEvicted(txid: string, height: number): boolean {
    if ((this.find(txid)?.height ?? 0) < height || this.#offered.get(height)?.has(txid) !== false) return false;
    return [...this.#offered].some(([each, txids]) => each < height && txids.has(txid));
  }

  /** Tells whether the next block can hold a transaction, beside those that are favoured. */
  isMinable(transaction: Transaction): boolean {
    const all = [...this.#favoured, decodeTransaction(transaction.toBuffer())];
    return rejectionOf(() => this.#chain.generateBlock(all, ELSEWHERE, false)) === undefined;
  }

  /** Returns the weight of the largest child for which a transaction's cluster has room. */
  roomBelow({ txid }: Pick<Outpoint, 'txid'>): number {
    return roomInCluster(this.#chain.mempool, displayTxid(txid));
  }

  isWaiting(transaction: Transaction): boolean {
    return this.#chain.mempool.get(transaction.getId()) !== undefined;
  }

  get mempool(): Transaction[] {
    return Array.from(this.#chain.mempool.entries(), ({ transaction }) => transaction.transaction);
  }

  /** Returns the transaction in the mempool that spends an output. */
  waiting(outpoint: Outpoint): Waiting | undefined {
    const { mempool } = this.#chain;
    const entry = mempool.spender(keyOf(outpoint));
    if (entry === undefined) return undefined;
    const family = [...mempool.descendants(entry)];
    const feeratePerKw = Math.max(...family.map(({ feeSat, vsize }) => Math.ceil((250 * Number(feeSat)) / vsize)));
    const feeSatBeside = (matches: (txid: string) => boolean): Sat =>
      totals(family.filter((each) => each === entry || !matches(each.transaction.txid))).feeSat;
    return { transaction: entry.transaction, feeSat: totals(family).feeSat, feeratePerKw, feeSatBeside };
  }

  /** Offers a transaction, or a parent with its child, to the mempool. Tells whether the last one is there now. */
  offer(...transactions: readonly Transaction[]): boolean {
    const decoded = transactions.map((each) => decodeTransaction(each.toBuffer()));
    if (decoded.length > 1) this.#chain.submitPackage(decoded, undefined);
    else
      for (const each of decoded) if (!this.#chain.mempool.get(each.txid)) rejectionOf(() => this.#chain.accept(each));
    return this.#chain.mempool.get(decoded.at(-1)?.txid ?? '') !== undefined;
  }

  /** Pays a miner to put a transaction into the next block, in place of its rivals. No mempool shows it before. */
  favour(transaction: Transaction): void {
    const decoded = decodeTransaction(transaction.toBuffer());
    const isRival = ({ spends }: ChainTransaction): boolean => spends.some((key) => decoded.spends.includes(key));
    if (!this.#favoured.some(isRival)) this.#favoured.push(decoded);
  }

  /** Does the same with a transaction that may be invalid by now. Tells whether the next block holds it. */
  favourIfValid(transaction: Transaction): boolean {
    const isValid = this.find(transaction.getId()) === undefined && this.isMinable(transaction);
    if (isValid) this.favour(transaction);
    return isValid;
  }

  /** Returns the transaction in the mempool that the first input of this one spends. */
  parentOf(transaction: Transaction): Transaction | undefined {
    return this.#chain.mempool.get(displayTxid(firstInputOf(transaction).txid))?.transaction.transaction;
  }

  /** Mines a block of what pays this feerate, or with undefined only of what was favoured. Returns its transactions. */
  mine(feeratePerKw: number | undefined): Mined[] {
    const waiting = Array.from(this.#chain.mempool.entries(), ({ transaction }) => transaction.txid);
    this.#offered.set(this.height + 1, new Set(waiting));
    this.#mesh.mineAbove(feeratePerKw ?? Number.MAX_SAFE_INTEGER, this.#favoured);
    this.#favoured = [];
    return this.noteTip();
  }

  /** Removes the blocks above a height. What they held waits in the mempool again. */
  revertTo(height: number): void {
    const first = this.#chain.state.at(height + 1);
    if (first === undefined) return;
    this.#chain.invalidate(first);
    this.#favoured = [];
    const removed = this.mined.splice(this.mined.findLastIndex((each) => each.height <= height) + 1);
    for (const key of removed.flatMap(({ spends }) => spends)) this.#spenders.delete(key);
  }

  /** Takes note of the last block, and returns its transactions. */
  noteTip(): Mined[] {
    const { block, height } = this.#chain.state.tip;
    const mined = block.transactions.slice(1).map((each) => ({ height, ...each }));
    for (const each of mined) for (const key of each.spends) this.#spenders.set(key, each);
    this.mined.push(...mined);
    return mined;
  }
}
