import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import { type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { FEERATE_MULTIPLE, MIN_FEERATE_PER_KW, type Enforcement, type HeldSat } from '../sweep/enforcement.ts';
import { keptFunds } from '../sweep/kept-funds.ts';
import type { BumpStore } from './bump-store.ts';
import { feeFor, largestFirst } from './coin-selection.ts';
import { WalletError } from './errors.ts';
import { MAX_FEE_INPUTS, RESERVE_PER_CHANNEL_SAT, worthForFees } from './fee-reserve.ts';
import type { Utxo, Outpoint } from './records.ts';
import { paysSingles } from './singles.ts';
import type { FeeReserve, WalletOptions } from './types.ts';
import { without, type UtxoSet } from './utxo-set.ts';

/** The effect of a new transaction on the wallet's UTXOs. */
export interface Spending {
  readonly utxos: readonly Outpoint[];
  /** The amount that the transaction pays back to the wallet. */
  readonly changeSat: Sat;
  readonly feeratePerKw: number;
}

type ReserveOptions = Pick<
  WalletOptions,
  'database' | 'reserveSat' | 'reserveFeeratePerKw' | 'enforcement' | 'maxFeeInputs'
>;

/**
 * Checks that wallet transactions preserve the fee reserve. `leftSat` is used for every payment, funding transaction
 * and splice. `sparesHtlcs` is an extra check for splices, and `checkBump` checks fee bumps.
 *
 * The reserve consists of confirmed UTXOs. A new transaction may spend them, provided that the wallet has the full
 * reserve again by the time the transaction confirms. Unconfirmed change is treated as follows:
 * - The new transaction's own change counts toward the reserve. This lets a wallet with a single UTXO make payments.
 * - An earlier transaction's change counts only if that transaction pays at least the new transaction's feerate. With a
 *   lower feerate, the earlier transaction could be evicted, or stay unconfirmed for weeks.
 */
export class ReserveRule {
  readonly #utxoSet: UtxoSet;
  readonly #bumps: BumpStore;
  readonly #options: ReserveOptions;
  /**
   * Caches the result of `utxos()`, because we check the wallet's fee reserve for every HTLC. The wallet's next write
   * clears the cache.
   */
  #utxos: readonly Utxo[] | undefined;

  constructor(utxos: UtxoSet, bumps: BumpStore, options: ReserveOptions) {
    this.#utxoSet = utxos;
    this.#bumps = bumps;
    this.#options = options;
  }

  neededSat(): Sat {
    return this.#options.reserveSat?.() ?? 0n;
  }

  /**
   * Returns the funds needed to enforce the in-flight HTLCs on chain. Returns undefined for a standalone wallet, which
   * has no channels to protect.
   */
  enforcement(heldSat?: HeldSat): Enforcement | undefined {
    return this.#options.enforcement?.(heldSat);
  }

  /**
   * Returns how much of the wallet's fee reserve is needed to enforce in-flight HTLCs on chain. Ignores the HTLCs of
   * channel `exceptChannelIndex`.
   */
  htlcNeedSat(exceptChannelIndex: number = -1): Sat {
    const { neededSat = 0n, shares } = this.enforcement() ?? {};
    return neededSat - (shares?.get(exceptChannelIndex)?.neededSat ?? 0n);
  }

  /** Returns the largest confirmed, unreserved UTXOs, up to the maximum number of inputs in one CPFP transaction. */
  utxos(): readonly Utxo[] {
    const utxos = this.#utxos ?? largestFirst(this.#utxoSet.confirmed()).slice(0, MAX_FEE_INPUTS.anchors);
    // Do not cache the result inside a database transaction. That transaction may still mark the UTXOs as spent, or be
    // rolled back, and either would leave the cache stale.
    if (!this.#options.database.inTransaction) this.#utxos = utxos;
    return utxos;
  }

  /** Returns how much the confirmed, unreserved UTXOs can pay in fees. */
  availableSat(): Sat {
    return this.worthSat(this.utxos());
  }

  /** Returns the estimate that the reserve rests on, which survives a restart. Undefined if it is at its minimum. */
  lastEstimatePerKw(): number | undefined {
    return this.#feeratePerKw > MIN_FEERATE_PER_KW ? Math.ceil(this.#feeratePerKw / FEERATE_MULTIPLE) : undefined;
  }

  /** Must be called whenever the wallet's UTXOs may change. */
  utxosChanged(): void {
    this.#utxos = undefined;
  }

  /**
   * Returns how much `utxos` can pay in fees.
   *
   * `singlesSat` lists the fee reserve for each zero-fee channel. Each of these amounts must be covered by a single
   * UTXO. If that is impossible, we count only the largest UTXO. This makes the result smaller than the required fee
   * reserve, so the caller's reserve check fails.
   */
  worthSat(
    utxos: readonly { readonly amountSat: Sat }[],
    singlesSat: readonly Sat[] = [],
    feeratePerKw: number = this.#feeratePerKw,
    givenMaxInputs?: number,
  ): Sat {
    if (!paysSingles(utxos, singlesSat)) return worthForFees(utxos, feeratePerKw, 1);
    // The maximum number of inputs in a CPFP transaction depends on our channels' commitment formats. Look that limit
    // up only if we have more UTXOs than the strictest format allows. Usually we have fewer.
    const maxInputs =
      givenMaxInputs ?? (utxos.length > MAX_FEE_INPUTS.zero_fee ? this.maxInputs() : MAX_FEE_INPUTS.anchors);
    return worthForFees(utxos, feeratePerKw, maxInputs);
  }

  /** Returns how many UTXOs count towards the reserve: as many as any of our channels' CPFP transactions may spend. */
  maxInputs(): number {
    return this.#options.maxFeeInputs?.() ?? MAX_FEE_INPUTS.anchors;
  }

  /** Returns the amount that the wallet can pay in fees after a sweep, counting the sweep's change. */
  afterSweepSat(
    { utxos, changeSat }: Spending,
    singlesSat: readonly Sat[],
    feeratePerKw?: number,
    maxInputs?: number,
  ): Sat {
    const left = [...without(this.#utxoSet.confirmed(), utxos), { amountSat: changeSat }];
    return this.worthSat(left, singlesSat, feeratePerKw, maxInputs);
  }

  /**
   * Picks confirmed UTXOs to cover the wallet's fee reserve, preferring small UTXOs. Coin selection tries to leave the
   * picked UTXOs unspent.
   */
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
   * Returns true if a splice of channel `channelIndex` may spend `utxos`. The remaining UTXOs must still be enough to
   * enforce the HTLCs of all other channels on chain. We do not count the splice's change, since the peer can prevent
   * the splice from confirming.
   */
  sparesHtlcs(utxos: readonly Outpoint[], channelIndex: number): boolean {
    const others = [...(this.enforcement()?.shares ?? [])].filter(([index]) => index !== channelIndex);
    const singlesSat = others.map(([, { singleSat }]) => singleSat);
    return this.worthSat(without(this.#utxoSet.confirmed(), utxos), singlesSat) >= this.htlcNeedSat(channelIndex);
  }

  /** Returns the funds that would still count toward the wallet's fee reserve after the given transaction. */
  leftSat({ utxos, changeSat, feeratePerKw }: Spending): Sat {
    const confirmed = this.#utxoSet.confirmed();
    const left = without(confirmed, utxos);
    // Decides whether an unconfirmed output counts toward the wallet's fee reserve. Normally, the output counts only if
    // it comes from a transaction whose feerate is at least `feeratePerKw`. We waive this rule if the new transaction
    // spends no confirmed UTXO, because the confirmed part of the reserve is untouched in that case.
    const isTimely = ({ txid }: Outpoint): boolean =>
      left.length === confirmed.length || this.#confirmsBy(txid, feeratePerKw);
    const change = without(this.#utxoSet.ownChange(), utxos).filter(isTimely);
    const own = without(utxos, confirmed).every(isTimely) ? [{ amountSat: changeSat }] : [];
    return this.worthSat([...left, ...change, ...own], this.singlesSat());
  }

  /**
   * Returns, for each zero-fee channel, the wallet funds needed to enforce the channel's HTLCs on chain. Each amount
   * must be available within a single UTXO.
   */
  singlesSat(): readonly Sat[] {
    return this.enforcement()?.singlesSat ?? [];
  }

  /**
   * Checks that a fee bump leaves enough funds to claim the in-flight HTLCs. If not, throws a `WalletError` with the
   * code `fee_reserve`. We count the remaining confirmed UTXOs, plus the bump's own change.
   *
   * This check protects only the part of the wallet's fee reserve that the HTLCs need. A bump may spend the rest of the
   * reserve. We allow that because reserve funds may be stuck in the change of the transaction being bumped, and become
   * usable only once that transaction confirms.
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
    throw new WalletError('fee_reserve', message, { reserveSat, sendableSat: 0n, isForFee: true });
  }

  /** Returns the fee reserve, and how much of it the confirmed UTXOs hold. */
  status(): FeeReserve {
    return { neededSat: this.neededSat(), availableSat: this.worthSat(this.utxos(), this.singlesSat()) };
  }

  /** Throws `fee_reserve` unless the confirmed UTXOs can do without those that the owner wants to freeze. */
  checkFreezing(utxos: readonly Outpoint[]): void {
    const [reserveSat, all] = [this.neededSat(), this.#utxoSet.confirmed()];
    const left = without(all, utxos);
    const leftSat = this.worthSat(left, this.singlesSat());
    // A wallet that is already short may still need every UTXO that can pay a fee, not only the largest.
    if (leftSat >= reserveSat || this.worthSat(left) >= this.worthSat(all)) return;
    const message = `freezing would leave ${formatSat(leftSat)} of the ${formatSat(reserveSat)} that the wallet keeps to pay fees when channels close: freeze less, or deposit more first`;
    throw new WalletError('fee_reserve', message, { reserveSat });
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
