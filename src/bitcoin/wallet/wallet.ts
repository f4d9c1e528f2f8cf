import { Transaction, type Network } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import { atomically, rehearse, type Database } from '../../common/storage/database.ts';
import type { BlockRef, ChainEvent } from '../chain/chain.ts';
import { ColdAddresses } from '../cold/cold-addresses.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { FundedInputs, FundsRequest, SplitRequest, SweepWallet } from '../sweep/sweep-wallet.ts';
import { AddressBook, type WalletAddress } from './address-book.ts';
import { AddressStore } from './address-store.ts';
import { addressToScript, bitcoinNetwork } from './address.ts';
import { BumpStore } from './bump-store.ts';
import { ChildRule } from './child-rule.ts';
import { Coins } from './coins.ts';
import { WalletError } from './errors.ts';
import { FeeBumper } from './fee-bumper.ts';
import { withFunds } from './funds.ts';
import { WalletHistory } from './history.ts';
import { Ledger } from './ledger.ts';
import { Parents } from './parents.ts';
import type { Coin, HistoryEntry, Outpoint, Replaceable } from './records.ts';
import { WalletReports } from './reports.ts';
import { ReservationStore } from './reservation-store.ts';
import { ReserveRule } from './reserve-rule.ts';
import { checkFeerate, Spender } from './spender.ts';
import { SpendingKeys } from './spending-keys.ts';
import { WalletStore } from './store.ts';
import { signInputs, type SigningCoin } from './transaction-builder.ts';
import type {
  FeeBump,
  FeeReserve,
  FundedTransaction,
  FundingRequest,
  Merge,
  MergeRequest,
  PaidTransaction,
  PayingChild,
  SendRequest,
  UnspentCoin,
  Urgency,
  WaitingPackage,
  WalletBalance,
  WalletOptions,
  Withdrawal,
} from './types.ts';

export { WalletError, type WalletErrorCode } from './errors.ts';
export { feeReserveSat, feeReserveWarning } from './fee-reserve.ts';
export type { Payment } from './coin-selection.ts';
export type { HistoryEntry } from './records.ts';
export type { WalletAddress } from './address-book.ts';
export type * from './types.ts';

/**
 * The on-chain wallet (BIP84, P2WPKH). It is synchronous, and all its state is in the database. The writes of a method
 * are part of the open database transaction, or of one of their own.
 *
 * `fundTransaction` or `buildSend` signs a transaction and reserves its coins. Then either `release` frees them, or
 * `recordTransaction` records the transaction, right before it is broadcast. `abandonTransaction` undoes that if the
 * chain refuses the transaction. The sweeper reserves nothing: it calls `addFunds`, `signInputs` and
 * `recordTransaction` in one database transaction.
 */
export class Wallet implements SweepWallet {
  readonly #database: Database;
  readonly #store: WalletStore;
  readonly #reservations: ReservationStore;
  readonly #bumps: BumpStore;
  readonly #signer: OnchainSigner;
  readonly #network: Network;
  readonly #addresses: AddressBook;
  readonly #ledger: Ledger;
  readonly #coins: Coins;
  readonly #spender: Spender;
  readonly #bumper: FeeBumper;
  readonly #waitingClose: (txid: DisplayTxid) => PaidTransaction | undefined;
  readonly reserve: ReserveRule;
  readonly history: WalletHistory;
  readonly reports: WalletReports;
  readonly parents: Parents;
  readonly spendingKeys: SpendingKeys;
  readonly cold: ColdAddresses;

  constructor(options: WalletOptions) {
    const { database, signer, network, gapLimit = 20, waitingCloses = () => [], cold } = options;
    this.#database = database;
    this.#store = new WalletStore(database);
    this.history = new WalletHistory(database);
    this.parents = new Parents(database);
    this.spendingKeys = new SpendingKeys(database);
    this.#reservations = new ReservationStore(database);
    this.#bumps = new BumpStore(database);
    this.#signer = signer;
    this.#network = bitcoinNetwork(network);
    this.#addresses = new AddressBook(new AddressStore(database), signer, this.#network, gapLimit);
    this.#ledger = new Ledger(this.#store, this.#reservations, this.#addresses, this.parents);
    this.#coins = new Coins(this.#store, options);
    const reserve = (this.reserve = new ReserveRule(this.#coins, this.#bumps, options));
    const parts = { store: this.#store, coins: this.#coins, addresses: this.#addresses, signer, reserve };
    const children = new ChildRule(this.#coins, this.#bumps, options);
    this.#spender = new Spender({ ...parts, children, reservations: this.#reservations });
    this.#waitingClose = (txid) => waitingCloses().find(({ transaction }) => transaction.getId() === txid);
    this.#bumper = new FeeBumper({
      ...parts,
      bumps: this.#bumps,
      addFunds: (request) => this.addFunds(request),
      waitingClose: this.#waitingClose,
    });
    this.reports = new WalletReports({ ...parts, history: this.history, waitingClose: this.#waitingClose });
    atomically(database, () => {
      for (const chain of [0, 1] as const) this.#addresses.watchGap(chain);
    });
    if (cold !== undefined && this.owns(cold.descriptor.scriptAt(0)))
      throw new WalletError('invalid_address', "cold.descriptor: expected another wallet, got this node's own");
    this.cold = new ColdAddresses(database, cold);
  }

  /** Returns an address to receive at. It was never given out before, unless it says so. */
  newAddress(): WalletAddress {
    return this.#write(() => this.#addresses.next(0));
  }

  /** Watches all addresses that a lost wallet of this seed may have given out. Call it before old blocks are read. */
  watchForRestore(gap: number): void {
    atomically(this.#database, () => this.#addresses.watchForRestore(gap));
  }

  /** Returns the gap that a restore of this wallet needs, if an earlier version went beyond the usual one. */
  widerGapNeeded(): number | undefined {
    return this.#addresses.widerGapNeeded();
  }

  payoutScript(): Uint8Array {
    return this.#write(() => this.#addresses.payout().script);
  }

  /** Takes the chain's events, one after the other. Throws `WalletError` `block_out_of_order`. */
  handleChainEvent(event: ChainEvent): void {
    this.#write(() => {
      this.#ledger.handle(event);
      this.cold.handle(event);
    });
  }

  /** Returns undefined while a stranger's payment may be double-spent: the scripts of its inputs are unknown. */
  watchedScripts(): Uint8Array[] | undefined {
    return this.#store.hasForeignUnconfirmed() ? undefined : this.#addresses.watched().concat(this.cold.watched());
  }

  /**
   * Goes back to a block, after which the chain's events begin again, as a restore needs it. Known transactions are
   * found again.
   */
  rewindTo({ height, hash }: BlockRef): void {
    this.#write(() => this.#store.setTip(height, hash));
  }

  owns(script: Uint8Array): boolean {
    return this.#addresses.pathOf(script) !== undefined;
  }

  isPaidBy({ outs }: Transaction): boolean {
    return outs.some(({ script }) => this.owns(script));
  }

  /** Whether the wallet counts on the outputs of an unconfirmed transaction. */
  expects(txid: DisplayTxid): boolean {
    const known = this.#store.transaction(txid);
    return known !== undefined && known.blockHeight === undefined && !known.conflicted;
  }

  /**
   * Returns the height of the block that has spent the coins of an unconfirmed transaction otherwise. Undefined if there
   * is none.
   */
  conflictHeight(txid: DisplayTxid): number | undefined {
    return this.#store.conflictHeight(txid);
  }

  /**
   * Returns the wallet's transaction that pays for a channel's closing transaction. It is in the block of that height,
   * or in no block if the height is undefined.
   */
  payingChild(txid: DisplayTxid, blockHeight: number | undefined): PayingChild | undefined {
    return this.#bumps.payingChild(txid, blockHeight);
  }

  /** Returns what the wallet's children have paid, or offer to pay, for one of its transactions. */
  childFeeSat(txid: DisplayTxid): Sat {
    return this.#bumps.childFeeSat(txid);
  }

  waitingPackage(txid: DisplayTxid): WaitingPackage | undefined {
    return this.#bumper.waitingPackage(txid);
  }

  /** Returns the height of the last block that the wallet has seen. */
  tipHeight(): number | undefined {
    return this.#store.tip().height;
  }

  balance(): WalletBalance {
    return this.#coins.balance();
  }

  /**
   * Returns the amount needed for the fees of channels, and the amount available. If less is available than needed, an
   * alarm is due.
   */
  feeReserve(): FeeReserve {
    const { reserve } = this;
    return { neededSat: reserve.neededSat(), availableSat: reserve.worthSat(reserve.utxos(), reserve.singlesSat()) };
  }

  availableForFeesSat(): Sat {
    return this.reserve.availableSat();
  }

  listUnspent(): UnspentCoin[] {
    return this.#coins.all().map((coin) => ({
      txid: coin.txid,
      outputIndex: coin.outputIndex,
      amountSat: coin.amountSat,
      address: this.#addresses.addressOf(this.#addresses.scriptAt(coin)),
      confirmations: this.#coins.confirmations(coin),
      reserved: coin.reference !== undefined,
    }));
  }

  /** Returns the history, latest first. */
  listTransactions(limit = 100): HistoryEntry[] {
    return this.#store.history(limit);
  }

  /**
   * Returns a signed transaction to these outputs, with change if that is worth an output.
   *
   * The coins stay reserved, also over restarts, until the transaction is recorded or released. It spends confirmed
   * coins, and if these do not suffice also the unconfirmed change that `ChildRule` allows. It leaves the fee reserve.
   * Throws `WalletError`: `insufficient_funds` (details `neededSat`, `availableSat`), `fee_reserve` (details
   * `reserveSat`, `sendableSat`), `dust_output`, `invalid_feerate`, `invalid_amount`, `transaction_too_large`
   * (details `sendableSat`), `reservation_exists`.
   */
  fundTransaction(request: FundingRequest): FundedTransaction {
    return this.#write(() => this.#spender.fund(request));
  }

  /**
   * Returns a signed transaction that pays an amount, or everything, to one address. Throws as `fundTransaction` does,
   * and also `invalid_address`.
   */
  buildSend({ address, amountSat, ...request }: SendRequest): FundedTransaction {
    const script = addressToScript(address, this.#network);
    if (amountSat !== 'all') return this.fundTransaction({ ...request, outputs: [{ script, amountSat }] });
    return this.#write(() => this.#spender.sendAll(script, request));
  }

  /**
   * Returns a signed transaction that makes one coin of many, and reserves them. Throws `WalletError`
   * `nothing_to_merge`, `invalid_feerate`, `reservation_exists`.
   */
  buildMerge(request: MergeRequest): Merge {
    return this.#write(() => this.#spender.merge(request));
  }

  /** Runs calls of this wallet and takes back what they did, to know what they would cost. */
  rehearse<T>(work: () => T): T {
    return rehearse(this.#database, work);
  }

  addFunds(request: FundsRequest): FundedInputs {
    checkFeerate(request.feeratePerKw);
    return withFunds(request, this.#coins.confirmed(), () => this.payoutScript());
  }

  buildSplit(request: SplitRequest): PaidTransaction {
    return this.#bumper.split(request);
  }

  isBuiltOn(txid: DisplayTxid): boolean {
    const isReserved = this.#coins.all().some((coin) => coin.txid === txid && coin.reference !== undefined);
    return isReserved || this.#store.descendants(txid).length > 0;
  }

  ownChange(): Coin[] {
    return this.#coins.ownChange();
  }

  coinSat(outpoint: Outpoint): Sat {
    return this.#store.output(outpoint)?.amountSat ?? 0n;
  }

  signInputs(transaction: Transaction): void {
    signInputs(transaction, this.coinsSpentBy(transaction), this.#signer);
  }

  /** Returns the wallet's coin for each input, or undefined where the input belongs to others. */
  coinsSpentBy({ ins }: Transaction): (SigningCoin | undefined)[] {
    return ins.map(({ hash, index }) => {
      const output = this.#store.output({ txid: displayTxid(hash), outputIndex: index });
      return output && { ...output, script: this.#addresses.scriptAt(output) };
    });
  }

  /**
   * Records a transaction that is about to be broadcast: its coins are spent, and its change can be used from now on. A
   * transaction without a block that spends the same coins gives way to it. It may also be a transaction of others that
   * pays us. Idempotent.
   */
  recordTransaction(transaction: Transaction): void {
    this.#write(() => this.#ledger.addUnconfirmed(transaction));
  }

  /** Records a payment that may later be replaced by one with a higher fee. `isBump` says that it has a rival now. */
  recordWithdrawal({ transaction, txid, changeIndex, outputIndexes }: Withdrawal, sendsAll: boolean, isBump = false) {
    const replaceable: Replaceable = { feeOutput: sendsAll ? outputIndexes[0] : changeIndex, sendsAll, isBump };
    this.#write(() => {
      this.#ledger.addUnconfirmed(transaction);
      this.#bumps.setReplaceable(txid, replaceable);
    });
  }

  /** Removes a recorded transaction that no block holds, and its descendants. Their coins are free again. */
  abandonTransaction(txid: DisplayTxid): void {
    this.#write(() => this.#ledger.removeUnconfirmed(txid));
  }

  /** Abandons a transaction that the wallet counts on, unless another one builds on it, such as a channel's funding. */
  abandonUnlessSpent(txid: DisplayTxid): void {
    if (this.expects(txid) && this.#store.descendants(txid).length === 0) this.abandonTransaction(txid);
  }

  /**
   * Raises the fee of an unconfirmed transaction whose inputs are all the wallet's, so that it and its ancestors pay
   * the feerate.
   *
   * A withdrawal is replaced: its change pays, and more confirmed coins if that does not suffice. Any other
   * transaction, such as the funding of a channel, gets a child that spends its change. The mutual close of a channel
   * gets a child that spends its payment to this wallet. `ReserveRule.checkBump` limits what it takes of the reserve.
   *
   * The new transaction is recorded. The caller must broadcast it together with those that it spends, since the mempool
   * may have dropped them.
   *
   * Throws `WalletError` `unknown_transaction`, `not_bumpable`, `fee_too_low` (details `leastFeeratePerKw`),
   * `invalid_feerate`, `insufficient_funds`, `fee_reserve`, `transaction_too_large`, and `BudgetExceededError`.
   */
  bumpTransaction(txid: DisplayTxid, feeratePerKw: number, urgency?: Urgency): FeeBump {
    checkFeerate(feeratePerKw);
    return this.#write(() => {
      const close = this.#waitingClose(txid);
      if (close !== undefined) this.#ledger.addUnconfirmed(close.transaction);
      const bump = this.#bumper.bump(txid, feeratePerKw, urgency);
      if (bump.replaced !== undefined) this.#ledger.removeUnconfirmed(bump.bumpedTxid);
      this.#ledger.addUnconfirmed(bump.transaction);
      this.#bumps.setReplaceable(bump.txid, { ...bump.replaceable, isBump: true });
      return bump;
    });
  }

  /** Undoes a fee bump that the chain refused, and restores the transaction that it replaced. */
  undoBump({ txid, bumpedTxid, replaced }: FeeBump): void {
    this.#write(() => {
      const isChildOfClose = replaced === undefined && this.#waitingClose(bumpedTxid) !== undefined;
      this.#ledger.removeUnconfirmed(isChildOfClose ? bumpedTxid : txid);
      if (replaced === undefined) return;
      this.#ledger.addUnconfirmed(replaced.transaction);
      this.#bumps.setReplaceable(bumpedTxid, replaced.replaceable);
    });
  }

  /** Reserves these coins, which must be unspent and free. */
  reserveCoins(coins: readonly Outpoint[], reference: string): void {
    this.#write(() => coins.forEach((coin) => this.#reservations.reserve(coin, reference, undefined)));
  }

  /** Frees the coins that are reserved under a reference. Does nothing if there are none. */
  release(reference: string): void {
    this.#write(() => this.#reservations.release(reference));
  }

  /** Returns the references under which coins are reserved. */
  reservations(): string[] {
    return this.#reservations.references();
  }

  /**
   * Returns our own transactions that wait for a block, parents first. They are broadcast again after a restart or a
   * reorg.
   */
  unconfirmedTransactions(): Transaction[] {
    return this.#store.unconfirmedRaw().map((raw) => Transaction.fromBuffer(raw));
  }

  #write<T>(work: () => T): T {
    this.reserve.coinsChanged();
    return atomically(this.#database, work);
  }
}
