import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import { type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Enforcement, HeldSat } from '../sweep/enforcement.ts';
import { keptFunds } from '../sweep/kept-funds.ts';
import type { BumpStore } from './bump-store.ts';
import { feeFor, largestFirst } from './coin-selection.ts';
import { WalletError } from './errors.ts';
import { MAX_FEE_INPUTS, RESERVE_PER_CHANNEL_SAT, worthForFees } from './fee-reserve.ts';
import type { Utxo, Outpoint } from './records.ts';
import { paysSingles } from './singles.ts';
import type { WalletOptions } from './types.ts';
import { without, type UtxoSet } from './utxo-set.ts';

/** The effect of a new transaction on the wallet's UTXOs. */
export interface Spending {
  readonly utxos: readonly Outpoint[];
  /** The transaction pays this back to the wallet. */
  readonly changeSat: Sat;
  readonly feeratePerKw: number;
}

type ReserveOptions = Pick<
  WalletOptions,
  'database' | 'reserveSat' | 'reserveFeeratePerKw' | 'enforcement' | 'maxFeeInputs' | 'awaitedChangeSat'
>;

/**
 * Checks that wallet transactions preserve the fee reserve. `leftSat` checks every payment, funding transaction and
 * splice. `sparesHtlcs` is an extra check for splices, and `checkBump` checks fee bumps.
 *
 * The reserve consists of confirmed UTXOs. If a new transaction spends some of them, the reserve must be complete again
 * by the time that transaction confirms. The new transaction's change counts, so a wallet with a single UTXO can still
 * pay. Change from a transaction with a lower feerate does not count, since such a transaction may be evicted or stay
 * unconfirmed for weeks.
 */
export class ReserveRule {
  readonly #utxoSet: UtxoSet;
  readonly #bumps: BumpStore;
  readonly #options: ReserveOptions;
  /** Cached until the next write, since the check of every HTLC needs the UTXOs. */
  #utxos: readonly Utxo[] | undefined;

  constructor(utxos: UtxoSet, bumps: BumpStore, options: ReserveOptions) {
    this.#utxoSet = utxos;
    this.#bumps = bumps;
    this.#options = options;
  }

  neededSat(): Sat {
    return this.#options.reserveSat?.() ?? 0n;
  }

  /** Returns the funds needed to enforce the HTLCs in flight, or undefined if the wallet serves no channels. */
  enforcement(heldSat?: HeldSat): Enforcement | undefined {
    return this.#options.enforcement?.(heldSat);
  }

  /** Returns the part of the reserve that the HTLCs in flight need, optionally excluding one channel. */
  htlcNeedSat(exceptChannelIndex: number = -1): Sat {
    const { neededSat = 0n, shares } = this.enforcement() ?? {};
    return neededSat - (shares?.get(exceptChannelIndex)?.neededSat ?? 0n);
  }

  /** Returns the free confirmed UTXOs that one transaction could spend for its fee. */
  utxos(): readonly Utxo[] {
    const utxos = this.#utxos ?? largestFirst(this.#utxoSet.confirmed()).slice(0, MAX_FEE_INPUTS.anchors);
    // Do not cache inside a database transaction, which may still spend the UTXOs or be rolled back.
    if (!this.#options.database.inTransaction) this.#utxos = utxos;
    return utxos;
  }

  /** Returns what the free confirmed UTXOs can pay in fees. */
  availableSat(): Sat {
    return this.worthSat(this.utxos());
  }

  /** Must be called whenever the wallet's UTXOs may change. */
  utxosChanged(): void {
    this.#utxos = undefined;
  }

  /**
   * Returns the amount that these UTXOs can pay in fees. Zero-fee channels need each amount of `singlesSat` in a single
   * UTXO. If these UTXOs do not meet that need, only the largest UTXO is counted, which makes every reserve check fail.
   */
  worthSat(utxos: readonly { readonly amountSat: Sat }[], singlesSat: readonly Sat[] = []): Sat {
    if (!paysSingles(utxos, singlesSat)) return worthForFees(utxos, this.#feeratePerKw, 1);
    // Most wallets have so few UTXOs that the formats of the channels do not matter.
    const maxInputs = utxos.length > MAX_FEE_INPUTS.zero_fee ? this.#options.maxFeeInputs?.() : undefined;
    return worthForFees(utxos, this.#feeratePerKw, maxInputs ?? MAX_FEE_INPUTS.anchors);
  }

  /** Returns the amount that the wallet can pay in fees after a sweep, counting the sweep's change. */
  afterSweepSat({ utxos, changeSat }: Spending, singlesSat: readonly Sat[]): Sat {
    return this.worthSat([...without(this.#utxoSet.confirmed(), utxos), { amountSat: changeSat }], singlesSat);
  }

  /** Returns the smallest confirmed UTXOs that cover the reserve. Coin selection avoids them if possible. */
  keptUtxos(): Utxo[] {
    const reserveSat = this.neededSat();
    const singlesSat = this.singlesSat();
    const all = largestFirst(this.#utxoSet.confirmed());
    const single = all.findLast((utxo) => paysSingles([utxo], singlesSat));
    const kept: Utxo[] = [];
    for (const utxo of single === undefined ? all : [single]) if (!paysSingles(kept, singlesSat)) kept.push(utxo);
    for (const utxo of without(all, kept).toReversed())
      if (utxo.amountSat >= RESERVE_PER_CHANNEL_SAT && this.worthSat(kept) < reserveSat) kept.push(utxo);
    return kept;
  }

  /**
   * Returns true if a splice of this channel can spend these UTXOs and still leave the HTLC reserve of all other
   * channels. The splice's change does not count, since the peer can prevent a splice from confirming.
   */
  sparesHtlcs(utxos: readonly Outpoint[], channelIndex: number): boolean {
    const others = [...(this.enforcement()?.shares ?? [])].filter(([index]) => index !== channelIndex);
    const singlesSat = others.map(([, { singleSat }]) => singleSat);
    return this.worthSat(without(this.#utxoSet.confirmed(), utxos), singlesSat) >= this.htlcNeedSat(channelIndex);
  }

  /** Returns the funds that count towards the reserve after the transaction. */
  leftSat({ utxos, changeSat, feeratePerKw }: Spending): Sat {
    const confirmed = this.#utxoSet.confirmed();
    const left = without(confirmed, utxos);
    // If the transaction spends no confirmed UTXO, the confirmed reserve is untouched. All unconfirmed change then
    // counts, whatever its feerate.
    const isTimely = ({ txid }: Outpoint): boolean =>
      left.length === confirmed.length || this.#confirmsBy(txid, feeratePerKw);
    const change = without(this.#utxoSet.ownChange(), utxos).filter(isTimely);
    const own = without(utxos, confirmed).every(isTimely) ? [{ amountSat: changeSat }] : [];
    return this.worthSat([...left, ...change, ...own], this.singlesSat());
  }

  /** Returns the amounts that the HTLCs in zero-fee channels need in single UTXOs. */
  singlesSat(): readonly Sat[] {
    return this.enforcement()?.singlesSat ?? [];
  }

  /**
   * Throws `WalletError` `fee_reserve` if a fee bump spends confirmed UTXOs that HTLCs in flight may need. The bump's
   * own change counts as remaining. A bump may use the part of the reserve that no HTLC needs, since the reserve may be
   * tied up in the very transaction being bumped.
   */
  checkBump({ ins }: Transaction, changeSat: Sat): void {
    const utxos = ins.map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));
    const confirmed = this.#utxoSet.confirmed();
    const left = without(confirmed, utxos);
    if (left.length === confirmed.length) return;
    const reserveSat = this.htlcNeedSat();
    const leftSat = this.worthSat([...left, { amountSat: changeSat }], keptFunds(this.enforcement()).singlesSat);
    if (leftSat >= reserveSat) return;
    const message = `this fee would leave ${formatSat(leftSat)} of the ${formatSat(reserveSat)} that the HTLCs in flight may need for their claims: choose a lower feerate, deposit more, or wait until the HTLCs are resolved`;
    throw new WalletError('fee_reserve', message, { reserveSat, sendableSat: 0n });
  }

  /** Extends an insufficient-funds error with any change that becomes spendable when a dual-funded channel confirms. */
  explained(error: WalletError): WalletError {
    const isShort = error.code === 'insufficient_funds' || error.code === 'fee_reserve';
    const awaitedChangeSat = isShort ? (this.#options.awaitedChangeSat?.() ?? 0n) : 0n;
    if (awaitedChangeSat === 0n) return error;
    const message = `${error.message}; another ${formatSat(awaitedChangeSat)} of change becomes spendable once a dual-funded channel confirms`;
    return new WalletError(error.code, message, { ...error.details, awaitedChangeSat });
  }

  get #feeratePerKw(): number {
    return this.#options.reserveFeeratePerKw?.() ?? 0;
  }

  /** Returns true if an unconfirmed transaction and all its unconfirmed ancestors pay at least this feerate. */
  #confirmsBy(txid: DisplayTxid, feeratePerKw: number): boolean {
    return [txid, ...this.#bumps.unconfirmedAncestors(txid)].every((each) => {
      const paid = this.#bumps.ownTransaction(each);
      return paid !== undefined && paid.feeSat >= feeFor(paid.weight, feeratePerKw);
    });
  }
}
