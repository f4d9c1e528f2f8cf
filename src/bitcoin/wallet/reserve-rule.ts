import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import { type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { Enforcement, HeldSat } from '../sweep/enforcement.ts';
import { keptFunds } from '../sweep/kept-funds.ts';
import type { BumpStore } from './bump-store.ts';
import { feeFor, largestFirst } from './coin-selection.ts';
import { without, type Coins } from './coins.ts';
import { WalletError } from './errors.ts';
import { MAX_FEE_INPUTS, RESERVE_PER_CHANNEL_SAT, worthForFees } from './fee-reserve.ts';
import type { Coin, Outpoint } from './records.ts';
import { paysSingles } from './singles.ts';
import type { WalletOptions } from './types.ts';

/** What a new transaction does to the wallet's coins. */
export interface Spending {
  readonly coins: readonly Outpoint[];
  /** The transaction pays this back to the wallet. */
  readonly changeSat: Sat;
  readonly feeratePerKw: number;
}

type ReserveOptions = Pick<
  WalletOptions,
  'database' | 'reserveSat' | 'reserveFeeratePerKw' | 'enforcement' | 'maxFeeInputs' | 'awaitedChangeSat'
>;

/**
 * Decides what a transaction of the wallet leaves of the fee reserve. Every payment, funding and splice is judged by
 * `leftSat`, a splice also by `sparesHtlcs`, and every fee bump by `checkBump`.
 *
 * The reserve is confirmed coins. A transaction that takes such coins must leave enough coins that are confirmed at the
 * latest when it is. Its own change is among these, so a wallet with one coin can pay. The change of a transaction that
 * pays a lower feerate is not, since that one may wait for weeks or be in no mempool.
 */
export class ReserveRule {
  readonly #coins: Coins;
  readonly #bumps: BumpStore;
  readonly #options: ReserveOptions;
  /** Each HTLC asks for these, so they are kept until the next write. */
  #utxos: readonly Coin[] | undefined;

  constructor(coins: Coins, bumps: BumpStore, options: ReserveOptions) {
    this.#coins = coins;
    this.#bumps = bumps;
    this.#options = options;
  }

  neededSat(): Sat {
    return this.#options.reserveSat?.() ?? 0n;
  }

  /** Returns what the HTLCs in flight need of the wallet, or undefined if the wallet serves no channels. */
  enforcement(heldSat?: HeldSat): Enforcement | undefined {
    return this.#options.enforcement?.(heldSat);
  }

  /** Returns the part of the reserve that the HTLCs in flight need, without those of one channel. */
  htlcNeedSat(exceptChannelIndex: number = -1): Sat {
    const { neededSat = 0n, shares } = this.enforcement() ?? {};
    return neededSat - (shares?.get(exceptChannelIndex)?.neededSat ?? 0n);
  }

  /** Returns the free confirmed UTXOs that one transaction could spend for its fee. */
  utxos(): readonly Coin[] {
    const utxos = this.#utxos ?? largestFirst(this.#coins.confirmed()).slice(0, MAX_FEE_INPUTS.anchors);
    // An open transaction may still spend them, or be rolled back.
    if (!this.#options.database.inTransaction) this.#utxos = utxos;
    return utxos;
  }

  /** Returns what the free confirmed UTXOs can pay in fees. */
  availableSat(): Sat {
    return this.worthSat(this.utxos());
  }

  /** Must be called whenever the wallet's coins may change. */
  coinsChanged(): void {
    this.#utxos = undefined;
  }

  /**
   * Returns what these UTXOs can pay in fees. If they lack what zero-fee channels need in single UTXOs, only the largest
   * counts. That is less than these channels need, so every comparison with the reserve then fails.
   */
  worthSat(utxos: readonly { readonly amountSat: Sat }[], singlesSat: readonly Sat[] = []): Sat {
    if (!paysSingles(utxos, singlesSat)) return worthForFees(utxos, this.#feeratePerKw, 1);
    // Most wallets have so few UTXOs that the formats of the channels do not matter.
    const maxInputs = utxos.length > MAX_FEE_INPUTS.zero_fee ? this.#options.maxFeeInputs?.() : undefined;
    return worthForFees(utxos, this.#feeratePerKw, maxInputs ?? MAX_FEE_INPUTS.anchors);
  }

  /** Returns what the wallet can pay in fees after a transaction of the sweeper, whose change counts. */
  afterSweepSat({ coins, changeSat }: Spending, singlesSat: readonly Sat[]): Sat {
    return this.worthSat([...without(this.#coins.confirmed(), coins), { amountSat: changeSat }], singlesSat);
  }

  /** Returns the confirmed coins that a transaction leaves alone if it can: the smallest that make up the reserve. */
  keptCoins(): Coin[] {
    const reserveSat = this.neededSat();
    const singlesSat = this.singlesSat();
    const all = largestFirst(this.#coins.confirmed());
    const single = all.findLast((coin) => paysSingles([coin], singlesSat));
    const kept: Coin[] = [];
    for (const coin of single === undefined ? all : [single]) if (!paysSingles(kept, singlesSat)) kept.push(coin);
    for (const coin of without(all, kept).toReversed())
      if (coin.amountSat >= RESERVE_PER_CHANNEL_SAT && this.worthSat(kept) < reserveSat) kept.push(coin);
    return kept;
  }

  /**
   * Tells whether a splice of this channel that takes these coins leaves what the HTLCs of all other channels may need. Its
   * change does not count, since the peer can keep a splice out of the blocks.
   */
  sparesHtlcs(coins: readonly Outpoint[], channelIndex: number): boolean {
    const others = [...(this.enforcement()?.shares ?? [])].filter(([index]) => index !== channelIndex);
    const singlesSat = others.map(([, { singleSat }]) => singleSat);
    return this.worthSat(without(this.#coins.confirmed(), coins), singlesSat) >= this.htlcNeedSat(channelIndex);
  }

  /** Returns what counts for the reserve after the transaction. */
  leftSat({ coins, changeSat, feeratePerKw }: Spending): Sat {
    const confirmed = this.#coins.confirmed();
    const left = without(confirmed, coins);
    // A transaction that takes no confirmed coin leaves the reserve no later than it was.
    const isTimely = ({ txid }: Outpoint): boolean =>
      left.length === confirmed.length || this.#confirmsBy(txid, feeratePerKw);
    const change = without(this.#coins.ownChange(), coins).filter(isTimely);
    const own = without(coins, confirmed).every(isTimely) ? [{ amountSat: changeSat }] : [];
    return this.worthSat([...left, ...change, ...own], this.singlesSat());
  }

  /** Returns the amounts that the HTLCs in zero-fee channels need in single UTXOs. */
  singlesSat(): readonly Sat[] {
    return this.enforcement()?.singlesSat ?? [];
  }

  /**
   * Throws `WalletError` `fee_reserve` if a fee bump adds confirmed coins that HTLCs in flight may need. A bump may use the
   * rest of the reserve, and its own change: the transaction that it pays for may be what holds the reserve up.
   */
  checkBump({ ins }: Transaction, changeSat: Sat): void {
    const coins = ins.map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));
    const confirmed = this.#coins.confirmed();
    const left = without(confirmed, coins);
    if (left.length === confirmed.length) return;
    const reserveSat = this.htlcNeedSat();
    const leftSat = this.worthSat([...left, { amountSat: changeSat }], keptFunds(this.enforcement()).singlesSat);
    if (leftSat >= reserveSat) return;
    const message = `this fee would leave ${leftSat} of the ${reserveSat} sat that the HTLCs in flight may need for their claims: name a lower feerate, deposit more, or wait until they have ended`;
    throw new WalletError('fee_reserve', message, { reserveSat, sendableSat: 0n });
  }

  /** Adds to an error about too few coins that more come with the block of a dual funding, if they do. */
  explained(error: WalletError): WalletError {
    const isShort = error.code === 'insufficient_funds' || error.code === 'fee_reserve';
    const awaitedChangeSat = isShort ? (this.#options.awaitedChangeSat?.() ?? 0n) : 0n;
    if (awaitedChangeSat === 0n) return error;
    const message = `${error.message}; ${awaitedChangeSat} sat more are the change of a dual funding, and can be spent once a block holds it`;
    return new WalletError(error.code, message, { ...error.details, awaitedChangeSat });
  }

  get #feeratePerKw(): number {
    return this.#options.reserveFeeratePerKw?.() ?? 0;
  }

  /** Tells whether miners take a waiting transaction no later than one with this feerate. */
  #confirmsBy(txid: DisplayTxid, feeratePerKw: number): boolean {
    return [txid, ...this.#bumps.unconfirmedAncestors(txid)].every((each) => {
      const paid = this.#bumps.ownTransaction(each);
      return paid !== undefined && paid.feeSat >= feeFor(paid.weight, feeratePerKw);
    });
  }
}
