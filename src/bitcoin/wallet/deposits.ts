/**
 * Holds the unconfirmed deposits that the mempool shows. Their senders can still replace them, so they stay out of the
 * wallet's tables: nothing that selects UTXOs, sums the fee reserve or keeps the accounts can see them.
 */
import type { Transaction } from 'bitcoinjs-lib';
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { HeightQuery, Movement, MovementPage, MovementQuery, WalletHistory } from './history.ts';
import { outpointsSpentBy, outpointText, type Outpoint } from './records.ts';

/** Anybody can send dust, so only the largest deposits within both limits are kept. The others appear once confirmed. */
export const MAX_DEPOSIT_OUTPUTS = 500;
export const MAX_DEPOSIT_BYTES = 4_000_000;

/** In a cursor, this height stands for the deposits. It is above every height of `WalletHistory`. */
const CURSOR_HEIGHT = 2 ** 31;

export interface DepositOutput extends Outpoint {
  readonly amountSat: Sat;
  readonly script: Uint8Array;
}

/** A deposit, or our CPFP transaction for one. */
export interface Deposit {
  readonly txid: DisplayTxid;
  readonly transaction: Transaction;
  readonly bytes: number;
  /** The outputs that pay the wallet, and their total. */
  readonly outputs: readonly DepositOutput[];
  readonly amountSat: Sat;
  /** The outpoints that the transaction spends, as text. */
  readonly inputs: readonly string[];
  readonly isCpfp: boolean;
  /** Rises with each arrival. */
  readonly position: number;
}

export type DepositStatus = 'unconfirmed' | 'confirmed' | 'dropped';

export class Deposits {
  readonly listeners: Set<(deposit: Deposit, status: DepositStatus) => void> = new Set();
  readonly #owns: (script: Uint8Array) => boolean;
  readonly #isCpfp: (transaction: Transaction) => boolean;
  /** In the order of arrival. */
  readonly #deposits = new Map<DisplayTxid, Deposit>();
  readonly #outputs = new Map<string, DepositOutput>();
  readonly #spenders = new Map<string, Deposit>();

  #numArrivals = 0;

  constructor(owns: (script: Uint8Array) => boolean, isCpfp: (transaction: Transaction) => boolean) {
    this.#owns = owns;
    this.#isCpfp = isCpfp;
  }

  get(txid: DisplayTxid): Deposit | undefined {
    return this.#deposits.get(txid);
  }

  all(): Deposit[] {
    return [...this.#deposits.values()];
  }

  /** Returns what the wallet gains if all of them confirm. */
  totalSat(): Sat {
    return sumOf(this.unspent().map(({ amountSat }) => amountSat));
  }

  /** Returns the outputs that no CPFP transaction spends. */
  unspent(): DepositOutput[] {
    return [...this.#outputs].flatMap(([key, output]) => (this.#spenders.has(key) ? [] : output));
  }

  /** Returns the deposit output that a CPFP transaction spends. Returns undefined for a deposit. */
  bumpedBy({ inputs: [first = '', ...more] }: Deposit): DepositOutput | undefined {
    return more.length === 0 ? this.#outputs.get(first) : undefined;
  }

  cpfpOf(output: Outpoint): Deposit | undefined {
    return this.#spenders.get(outpointText(output));
  }

  /** Returns them as entries of the wallet's history, newest first. */
  movements(): Movement[] {
    return this.all()
      .toReversed()
      .map((deposit) => {
        const { txid, amountSat: receivedSat } = deposit;
        const spentSat = this.bumpedBy(deposit)?.amountSat ?? 0n;
        const feeSat = spentSat > 0n ? spentSat - receivedSat : undefined;
        const unknown = { blockHeight: undefined, blockTimeMs: undefined, label: undefined };
        return { txid, receivedSat, spentSat, feeSat, ...unknown };
      });
  }

  /** Returns a page of the list that begins with the deposits, and continues with the wallet's history. */
  page(history: WalletHistory, query: MovementQuery): MovementPage {
    const { limit, offset, cursor, untilMs, txids } = query;
    if (untilMs !== undefined || txids !== undefined) return history.page(query);
    const [height = CURSOR_HEIGHT, position = Infinity] = cursor?.split('.').map(Number) ?? [];
    const { size } = this.#deposits;
    const skipped = this.all().filter((deposit) => deposit.position >= position).length;
    const first = offset + (height === CURSOR_HEIGHT ? skipped : size);
    const shown = this.movements().slice(first, first + limit);
    const { total, movements, next } = history.page({
      ...query,
      limit: limit - shown.length,
      offset: Math.max(0, first - size),
      cursor: height === CURSOR_HEIGHT ? undefined : cursor,
    });
    const last = shown.length === limit && first + limit < size + total ? shown.at(-1) : undefined;
    return {
      total: size + total,
      movements: [...shown, ...movements],
      next: last === undefined ? next : `${CURSOR_HEIGHT}.${this.get(last.txid)?.position}.0`,
    };
  }

  /** Like `WalletHistory.txidsBetween`, with the deposits as the newest transactions. */
  txidsBetween(history: WalletHistory, query: HeightQuery): DisplayTxid[] {
    const { maxHeight, isNewestFirst, offset, limit } = query;
    const own = maxHeight === Infinity ? [...this.#deposits.keys()] : [];
    if (isNewestFirst) {
      const first = own.toReversed().slice(offset, offset + limit);
      const rest = { offset: Math.max(0, offset - own.length), limit: limit - first.length };
      return [...first, ...history.txidsBetween({ ...query, ...rest })];
    }
    const first = history.txidsBetween(query);
    const start = first.length > 0 ? 0 : Math.max(0, offset - history.countBetween(query));
    return [...first, ...own.slice(start, start + limit - first.length)];
  }

  /** Takes transactions of the mempool that pay the wallet. They replace the deposits that they conflict with. */
  add(transactions: readonly Transaction[]): void {
    const added = transactions.map((each) => this.#depositOf(each)).filter(({ txid }) => !this.#deposits.has(txid));
    for (const { transaction } of added) this.#removeSpendersOf(transaction);
    const kept = withinLimits([...this.all(), ...added]);
    for (const deposit of this.all()) if (!kept.has(deposit)) this.remove(deposit.txid, 'dropped');
    const admitted = added.filter((deposit) => kept.has(deposit));
    for (const deposit of admitted) {
      this.#deposits.set(deposit.txid, deposit);
      for (const output of deposit.outputs) this.#outputs.set(outpointText(output), output);
      for (const input of deposit.inputs) this.#spenders.set(input, deposit);
    }
    for (const deposit of admitted) this.#tell(deposit, 'unconfirmed');
  }

  /** Call this when the wallet has stored a block, so that no amount is shown twice. */
  blockConnected(transactions: readonly Transaction[]): void {
    if (this.#deposits.size > 0) for (const transaction of transactions) this.#removeSpendersOf(transaction);
  }

  /** A deposit's CPFP transaction goes with it. If the deposit has confirmed, the wallet has taken that one over. */
  remove(txid: DisplayTxid, status: Exclude<DepositStatus, 'unconfirmed'>): void {
    const deposit = this.#deposits.get(txid);
    if (deposit === undefined) return;
    for (const cpfp of deposit.outputs.flatMap((output) => this.cpfpOf(output) ?? [])) this.remove(cpfp.txid, status);
    this.#deposits.delete(txid);
    for (const output of deposit.outputs) this.#outputs.delete(outpointText(output));
    for (const input of deposit.inputs) this.#spenders.delete(input);
    this.#tell(deposit, status);
  }

  #removeSpendersOf(transaction: Transaction): void {
    for (const input of outpointsSpentBy(transaction)) {
      const txid = this.#spenders.get(outpointText(input))?.txid;
      if (txid !== undefined) this.remove(txid, txid === transaction.getId() ? 'confirmed' : 'dropped');
    }
  }

  #tell(deposit: Deposit, status: DepositStatus): void {
    for (const listener of this.listeners) listener(deposit, status);
  }

  #depositOf(transaction: Transaction): Deposit {
    const txid = transaction.getId();
    const outputs = transaction.outs.flatMap(({ script, value: amountSat }, outputIndex) =>
      this.#owns(script) ? { txid, outputIndex, amountSat, script } : [],
    );
    const amountSat = sumOf(outputs.map((output) => output.amountSat));
    const inputs = outpointsSpentBy(transaction).map(outpointText);
    const isCpfp = this.#isCpfp(transaction);
    return {
      txid,
      transaction,
      bytes: transaction.byteLength(),
      outputs,
      amountSat,
      inputs,
      isCpfp,
      position: this.#numArrivals++,
    };
  }
}

/** Prefers a large amount for each output, so that one transaction full of dust cannot displace the others. */
function withinLimits(deposits: readonly Deposit[]): Set<Deposit> {
  const worth = ({ amountSat, outputs }: Deposit): number => Number(amountSat) / outputs.length;
  const kept = new Set<Deposit>();
  let [numOutputs, bytes] = [0, 0];
  for (const deposit of deposits.toSorted((a, b) => worth(b) - worth(a))) {
    if (numOutputs + deposit.outputs.length > MAX_DEPOSIT_OUTPUTS || bytes + deposit.bytes > MAX_DEPOSIT_BYTES)
      continue;
    numOutputs += deposit.outputs.length;
    bytes += deposit.bytes;
    kept.add(deposit);
  }
  return kept;
}
