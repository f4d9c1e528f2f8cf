import { type Transaction, type Network } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import { atomically, dryRun, type Database } from '../../common/storage/database.ts';
import type { BlockRef, ChainEvent } from '../chain/chain.ts';
import { ColdAddresses, wasColdStorage } from '../cold/cold-addresses.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { FundedInputs, FundsRequest, SplitRequest, SweepWallet, WithSnapshot } from '../sweep/sweep-wallet.ts';
import { AddressBook, type AddressType, type WalletAddress, type WalletDescriptor } from './address-book.ts';
import { AddressStore } from './address-store.ts';
import { addressToScript, bitcoinNetwork } from './address.ts';
import { BumpStore } from './bump-store.ts';
import { CoinControl } from './coin-control.ts';
import { INPUT_WEIGHT, sumOf, type Payment } from './coin-selection.ts';
import { DepositBumps } from './deposit-bumps.ts';
import { Deposits } from './deposits.ts';
import { WalletError } from './errors.ts';
import { FeeBumper } from './fee-bumper.ts';
import { withFunds } from './funds.ts';
import { utxosByHold, type UtxoHold } from './held-utxos.ts';
import { WalletHistory } from './history.ts';
import { Ledger } from './ledger.ts';
import { Parents } from './parents.ts';
import type { Utxo, HistoryEntry, HistoryFilter, Outpoint, Replaceable } from './records.ts';
import { WalletReports } from './reports.ts';
import { ReservationStore } from './reservation-store.ts';
import { ReserveRule } from './reserve-rule.ts';
import { checkFeerate, Spender } from './spender.ts';
import { SpendingKeys } from './spending-keys.ts';
import { WalletStore } from './store.ts';
import { signInputs, type SigningUtxo } from './transaction-builder.ts';
import type {
  FeeBump,
  FeeReserve,
  FundedTransaction,
  FundingRequest,
  Merge,
  MergeRequest,
  PaidTransaction,
  CpfpTransaction,
  SendRequest,
  ListedUtxo,
  Urgency,
  WaitingPackage,
  WalletBalance,
  WalletOptions,
  Withdrawal,
} from './types.ts';
import { UnconfirmedChangeRule } from './unconfirmed-change-rule.ts';
import { UtxoSet } from './utxo-set.ts';

export { WalletError, type WalletErrorCode } from './errors.ts';
export { feeReserveSat, feeReserveWarning } from './fee-reserve.ts';
export type { Payment } from './coin-selection.ts';
export type { HistoryEntry } from './records.ts';
export type { AddressType, WalletAddress } from './address-book.ts';
export type * from './types.ts';

type CountedUtxo = Utxo & Pick<ListedUtxo, 'confirmations'>;

/**
 * The on-chain wallet (P2WPKH by BIP84, Taproot by BIP86). It is synchronous, and all its state is in the database.
 * Each method writes within the caller's database transaction, or opens a new one if the caller has none.
 *
 * Sending takes these steps:
 * 1. `fundTransaction` or `buildSend` signs a transaction and reserves its UTXOs.
 * 2. `recordTransaction` records the transaction right before the broadcast. To cancel instead, call `release`, which
 *    frees the UTXOs.
 * 3. If the broadcast is rejected, `abandonTransaction` removes the record.
 *
 * The sweeper needs no reservation, because it calls `addFunds`, `signInputs` and `recordTransaction` within a single
 * database transaction.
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
  readonly #utxoSet: UtxoSet;
  readonly #control: CoinControl;
  readonly #addressType: AddressType;
  readonly #changeRule: UnconfirmedChangeRule;
  readonly #spender: Spender;
  readonly #interactiveSpender: Spender;
  readonly #bumper: FeeBumper;
  readonly #waitingClose: (txid: DisplayTxid) => PaidTransaction | undefined;
  readonly reserve: ReserveRule;
  readonly history: WalletHistory;
  readonly deposits: Deposits;
  readonly depositBumps: DepositBumps;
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
    this.depositBumps = new DepositBumps(database, this.#addresses, signer);
    this.deposits = new Deposits(
      (script) => this.owns(script),
      (transaction) => this.depositBumps.has(transaction),
    );
    this.deposits.listeners.add(({ txid }, status) => {
      if (status === 'unconfirmed') for (const listener of this.#ledger.listeners) listener(txid);
    });
    this.#utxoSet = new UtxoSet(this.#store, options);
    const reserve = (this.reserve = new ReserveRule(this.#utxoSet, this.#bumps, options));
    const control = (this.#control = new CoinControl(database, this.#store, this.#utxoSet, this.deposits));
    const parts = { store: this.#store, utxos: this.#utxoSet, addresses: this.#addresses, signer, reserve, control };
    const children = (this.#changeRule = new UnconfirmedChangeRule(this.#utxoSet, this.#bumps, options));
    this.#addressType = options.addressType ?? 'p2wpkh';
    const changeType = (): AddressType => (this.#addresses.hasTaproot ? this.#addressType : 'p2wpkh');
    const spending = { ...parts, children, changeType, reservations: this.#reservations };
    this.#spender = new Spender(spending);
    this.#interactiveSpender = new Spender({ ...spending, minInputWeight: INPUT_WEIGHT });
    this.#waitingClose = (txid) => waitingCloses().find(({ transaction }) => transaction.getId() === txid);
    this.#bumper = new FeeBumper({
      ...parts,
      bumps: this.#bumps,
      addFunds: (request) => this.addFunds(request),
      waitingClose: this.#waitingClose,
    });
    this.reports = new WalletReports({ ...parts, history: this.history, waitingClose: this.#waitingClose });
    // Releases without Taproot took the seed's BIP86 account as cold storage, and such a node must still start.
    if (cold !== undefined && wasColdStorage(database, cold.descriptor))
      this.#addresses.cedeTaproot(cold.descriptor.scriptAt(0));
    this.watchAddresses();
    if (cold !== undefined && this.owns(cold.descriptor.scriptAt(0)))
      throw new WalletError('invalid_address', "cold.descriptor: expected another wallet, got this node's own");
    this.cold = new ColdAddresses(database, cold);
  }

  /** True if this is a node's view of its validating signer's wallet. */
  get isWatchOnly(): boolean {
    return this.#signer.isRemote === true;
  }

  get hasTaproot(): boolean {
    return this.#addresses.hasTaproot;
  }

  /** The length of the script of a change output. */
  get changeLength(): number {
    return this.#spender.sizes.changeLength;
  }

  /** Watches the addresses of all accounts. Call this again when a validating signer has sent its Taproot account. */
  watchAddresses(): void {
    atomically(this.#database, () => this.#addresses.watchGaps());
  }

  /** Returns a receive address. The address is fresh unless the result has `isReused` set. */
  newAddress(type: AddressType = this.#addressType): WalletAddress {
    return this.#write(() => this.#addresses.next(0, type));
  }

  /**
   * Prepares a restore from the seed by watching all addresses that the original wallet may have given out. Call this
   * before rescanning old blocks.
   */
  watchForRestore(gap: number): void {
    atomically(this.#database, () => this.#addresses.watchForRestore(gap));
  }

  /** Returns the gap limit that a restore of this wallet needs, or undefined if the default is enough. */
  widerGapNeeded(): number | undefined {
    return this.#addresses.widerGapNeeded();
  }

  descriptors(): WalletDescriptor[] {
    return this.#addresses.descriptors();
  }

  payoutScript(): Uint8Array {
    return this.#write(() => this.#addresses.payout().script);
  }

  /** Applies a chain event. Throws `WalletError` `block_out_of_order` if an event was skipped. */
  handleChainEvent(event: ChainEvent): void {
    this.#write(() => {
      this.#ledger.handle(event);
      for (const output of this.depositBumps.ofConfirmed()) this.#adoptCpfp(output);
      this.cold.handle(event);
    });
  }

  /**
   * Returns the scripts to match against block filters, or undefined if the wallet needs full blocks. Full blocks are
   * needed while an incoming payment from a third party is unconfirmed. We do not know the scripts of that payment's
   * inputs, so a filter cannot tell us if an input is double-spent.
   */
  watchedScripts(): Uint8Array[] | undefined {
    return this.#store.hasForeignUnconfirmed() ? undefined : this.#addresses.watched().concat(this.cold.watched());
  }

  /**
   * Moves the wallet's tip back to the given block so that later blocks can be rescanned, as in a restore. The rescan
   * also finds the transactions that the wallet already knows.
   */
  rewindTo({ height, hash }: BlockRef): void {
    this.#write(() => this.#store.setTip(height, hash));
  }

  owns(script: Uint8Array): boolean {
    return this.#addresses.pathOf(script) !== undefined;
  }

  /** Returns the address of a segwit script. */
  addressOf(script: Uint8Array): string {
    return this.#addresses.addressOf(script);
  }

  /** Throws `WalletError` `invalid_address`. */
  scriptOf(address: string): Uint8Array {
    return addressToScript(address, this.#network);
  }

  /** Returns true if the transaction is recorded, whether it is confirmed or not. */
  knows(txid: DisplayTxid): boolean {
    return this.#store.transaction(txid) !== undefined;
  }

  /** Returns undefined if the transaction is unconfirmed or unknown. */
  confirmationHeight(txid: DisplayTxid): number | undefined {
    return this.#store.transaction(txid)?.blockHeight;
  }

  isPaidBy({ outs }: Transaction): boolean {
    return outs.some(({ script }) => this.owns(script));
  }

  /** Returns true if the transaction is unconfirmed and can still confirm. */
  expects(txid: DisplayTxid): boolean {
    const known = this.#store.transaction(txid);
    return known !== undefined && known.blockHeight === undefined && !known.conflicted;
  }

  /**
   * If a double spend of this transaction's inputs has confirmed, returns the height at which the double spend
   * confirmed.
   */
  conflictHeight(txid: DisplayTxid): number | undefined {
    return this.#store.conflictHeight(txid);
  }

  /**
   * Returns the wallet's CPFP transaction for the closing transaction `txid`. Looks for a CPFP transaction that
   * confirmed at `blockHeight`, or for an unconfirmed one if `blockHeight` is undefined.
   */
  cpfpTransaction(txid: DisplayTxid, blockHeight: number | undefined): CpfpTransaction | undefined {
    return this.#bumps.cpfpTransaction(txid, blockHeight);
  }

  /** Returns the total fee of the wallet's CPFP transactions for `txid`, confirmed or not. */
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

  /** Leaves out the frozen UTXOs by default, since nothing may spend them. */
  balance({ withFrozen = false }: { readonly withFrozen?: boolean } = {}): WalletBalance {
    return this.#utxoSet.balance(withFrozen);
  }

  utxosByHold(): Map<UtxoHold | 'none', Utxo[]> {
    return utxosByHold(this.#utxoSet, this.#changeRule);
  }

  frozenSat(): Sat {
    return sumOf(this.#utxoSet.all().filter(({ isFrozen }) => isFrozen));
  }

  /** Freezes all of the UTXOs or none. Throws `WalletError` `utxo_unavailable` or `fee_reserve`. */
  freeze(utxos: readonly Outpoint[]): void {
    this.#write(() => {
      this.reserve.checkFreezing(utxos);
      this.#control.freeze(utxos);
    });
  }

  unfreeze(utxos: readonly Outpoint[]): void {
    this.#write(() => this.#control.unfreeze(utxos));
  }

  /**
   * Returns the amount that the wallet must keep to pay for force closes (the fee reserve), and the amount that is
   * available for that purpose. A shortfall is serious enough to raise an alarm.
   */
  feeReserve(): FeeReserve {
    return this.reserve.status();
  }

  availableForFeesSat(): Sat {
    return this.reserve.availableSat();
  }

  /** The available UTXOs are neither reserved, frozen nor immature, and no replaced sweep has spent them. */
  listUnspent(which: 'all' | 'available' = 'all'): ListedUtxo[] {
    return this.unspent(which).map((utxo) => this.listed(utxo));
  }

  /** Like `listUnspent`, but without the addresses, which take most of its time. */
  unspent(which: 'all' | 'available'): CountedUtxo[] {
    const unconfirmed = (): Utxo[] => this.#utxoSet.free().filter(({ blockHeight }) => blockHeight === undefined);
    const utxos = which === 'all' ? this.#utxoSet.all() : [...this.#utxoSet.spendable(), ...unconfirmed()];
    const tip = this.#store.tip();
    return utxos.map((utxo) => ({ confirmations: this.#utxoSet.confirmations(utxo, tip), ...utxo }));
  }

  listed(utxo: CountedUtxo): ListedUtxo {
    return {
      txid: utxo.txid,
      outputIndex: utxo.outputIndex,
      amountSat: utxo.amountSat,
      address: this.#addresses.addressOf(this.#addresses.scriptAt(utxo)),
      confirmations: utxo.confirmations,
      reserved: utxo.reference !== undefined,
      ...(utxo.isFrozen && { frozen: true }),
    };
  }

  /** Lists the outputs of the unconfirmed deposits, which nothing may spend yet. */
  listDeposits(): ListedUtxo[] {
    return this.deposits.unspent().map(({ script, ...output }) => ({
      ...output,
      address: this.addressOf(script),
      confirmations: 0,
      reserved: false,
    }));
  }

  /**
   * Tells the listener of each transaction that is added to the history or the deposits, or confirms, until the returned function is
   * called. The database transaction may still be rolled back, so the listener must read the history afterwards.
   */
  watchHistory(listener: (txid: DisplayTxid) => void): () => void {
    this.#ledger.listeners.add(listener);
    return () => void this.#ledger.listeners.delete(listener);
  }

  /** Returns the history, latest first. */
  listTransactions(limit = 100, filter?: HistoryFilter): HistoryEntry[] {
    return this.#store.history(limit, filter);
  }

  /**
   * Returns a signed transaction that pays the requested outputs. It has a change output unless the change would be
   * dust.
   *
   * The inputs stay reserved, even across restarts, until the transaction is recorded or released. Coin selection
   * prefers confirmed UTXOs, and falls back to the unconfirmed change that `UnconfirmedChangeRule` allows. The fee
   * reserve is preserved.
   *
   * Throws `WalletError` with one of these codes:
   * - `insufficient_funds`, with the details `neededSat` and `availableSat`
   * - `fee_reserve`, with the details `reserveSat` and `sendableSat`
   * - `transaction_too_large`, with the detail `sendableSat`
   * - `dust_output`, `invalid_feerate`, `invalid_amount`, `utxo_unavailable` or `reservation_exists`
   */
  fundTransaction(request: FundingRequest): FundedTransaction {
    return this.#write(() => this.#spenderOf(request).fund(request));
  }

  /**
   * Returns a signed transaction that sends a given amount, or all funds, to one address. Throws the same errors as
   * `fundTransaction`, plus `invalid_address`.
   */
  buildSend({ address, amountSat, ...request }: SendRequest): FundedTransaction {
    const script = this.scriptOf(address);
    if (amountSat !== 'all') return this.fundTransaction({ ...request, outputs: [{ script, amountSat }] });
    return this.fundAll(script, request);
  }

  /** Like `fundTransaction`, but pays one output as much as possible: see `SendRequest.amountSat`. */
  fundAll(script: Uint8Array, request: Omit<FundingRequest, 'outputs'>): FundedTransaction {
    return this.#write(() => this.#spenderOf(request).sendAll(script, request));
  }

  /**
   * Returns a signed transaction that consolidates UTXOs. The transaction's inputs are reserved. Throws `WalletError`
   * with the code `nothing_to_merge`, `invalid_feerate` or `reservation_exists`.
   */
  buildMerge(request: MergeRequest): Merge {
    return this.#write(() => this.#spender.merge(request));
  }

  /** Runs wallet calls as a dry run: returns their result, and rolls back their writes. */
  dryRun<T>(work: () => T): T {
    this.#checkTip();
    return dryRun(this.#database, work);
  }

  snapshot(): WithSnapshot {
    return this.#utxoSet.snapshot();
  }

  addFunds(request: FundsRequest): FundedInputs {
    checkFeerate(request.feeratePerKw);
    return withFunds(request, this.#utxoSet.confirmed(), () => this.payoutScript());
  }

  buildSplit(request: SplitRequest): PaidTransaction {
    this.#checkTip();
    return this.#bumper.split(request);
  }

  isBuiltOn(txid: DisplayTxid): boolean {
    const isReserved = this.#utxoSet.all().some((utxo) => utxo.txid === txid && utxo.reference !== undefined);
    return isReserved || this.#store.descendants(txid).length > 0;
  }

  ownChange(): Utxo[] {
    return this.#utxoSet.ownChange();
  }

  utxoSat(outpoint: Outpoint): Sat {
    return this.#store.output(outpoint)?.amountSat ?? 0n;
  }

  signInputs(transaction: Transaction, foreign: readonly Payment[] = []): void {
    signInputs(transaction, this.utxosSpentBy(transaction), this.#signer, foreign);
  }

  /** For each input, returns the wallet UTXO that it spends, or undefined if the input is not ours. */
  utxosSpentBy({ ins }: Transaction): (SigningUtxo | undefined)[] {
    return ins.map(({ hash, index }) => {
      const output = this.#store.output({ txid: displayTxid(hash), outputIndex: index });
      return output && { ...output, script: this.#addresses.scriptAt(output) };
    });
  }

  /**
   * Records a transaction that is about to be broadcast. The wallet then treats the inputs as spent and the change as
   * usable. The transaction displaces any conflicting unconfirmed transaction. `transaction` may also be a third
   * party's payment to us. Recording the same transaction twice has no further effect.
   */
  recordTransaction(transaction: Transaction): void {
    this.#write(() => this.#ledger.addUnconfirmed(transaction));
  }

  /**
   * Records a withdrawal so that it can later be fee-bumped by RBF. `isBump` is true if the withdrawal is itself an RBF
   * attempt.
   */
  recordWithdrawal({ transaction, txid, changeIndex, outputIndexes }: Withdrawal, sendsAll: boolean, isBump = false) {
    const replaceable: Replaceable = { feeOutput: sendsAll ? outputIndexes[0] : changeIndex, sendsAll, isBump };
    this.#write(() => {
      this.#ledger.addUnconfirmed(transaction);
      this.#bumps.setReplaceable(txid, replaceable);
    });
  }

  /** Removes an unconfirmed transaction and its descendants, which frees their inputs. */
  abandonTransaction(txid: DisplayTxid): void {
    this.#write(() => this.#ledger.removeUnconfirmed(txid));
  }

  /**
   * Abandons the unconfirmed transaction `txid`. Does nothing if another transaction, such as a funding transaction,
   * spends an output of `txid`.
   */
  abandonUnlessSpent(txid: DisplayTxid): void {
    if (this.expects(txid) && this.#store.descendants(txid).length === 0) this.abandonTransaction(txid);
  }

  /**
   * Fee-bumps an unconfirmed transaction so that, together with its ancestors, it pays `feeratePerKw`. Unless the
   * transaction is a mutual close, all its inputs must belong to the wallet.
   *
   * - A withdrawal is bumped by RBF. The extra fee comes from the change, and from additional confirmed UTXOs if
   *   needed.
   * - A mutual close is bumped by CPFP on the output that pays this wallet.
   * - Any other transaction, such as a funding transaction, is bumped by CPFP on its change.
   *
   * `ReserveRule.checkBump` limits how much of the fee reserve a bump may use. If the owner chose the inputs, a bump
   * that needs other UTXOs must be urgent or have `mayAddUtxos`, and otherwise fails with `needs_other_utxos`.
   *
   * This method records the new transaction. The caller must broadcast the new transaction together with its
   * unconfirmed parents, since the mempool may have dropped the parents.
   *
   * Throws `BudgetExceededError`, or `WalletError` with the code `unknown_transaction`, `not_bumpable`, `fee_too_low`
   * (with the detail `leastFeeratePerKw`), `invalid_feerate`, `insufficient_funds`, `fee_reserve` or
   * `transaction_too_large`.
   */
  bumpTransaction(txid: DisplayTxid, feeratePerKw: number, urgency?: Urgency, mayAddUtxos = false): FeeBump {
    checkFeerate(feeratePerKw);
    return this.#write(() => {
      const close = this.#waitingClose(txid);
      if (close !== undefined) this.#ledger.addUnconfirmed(close.transaction);
      const bump = this.#bumper.bump(txid, feeratePerKw, urgency, mayAddUtxos);
      if (bump.replaced !== undefined) this.#ledger.removeUnconfirmed(bump.bumpedTxid);
      this.#ledger.addUnconfirmed(bump.transaction);
      this.#bumps.setReplaceable(bump.txid, { ...bump.replaceable, isBump: true });
      return bump;
    });
  }

  /** Undoes a fee bump after its broadcast was rejected. For an RBF attempt, also restores the replaced transaction. */
  undoBump({ txid, bumpedTxid, replaced }: FeeBump): void {
    this.#write(() => {
      const isCpfpOfClose = replaced === undefined && this.#waitingClose(bumpedTxid) !== undefined;
      this.#ledger.removeUnconfirmed(isCpfpOfClose ? bumpedTxid : txid);
      if (replaced === undefined) return;
      this.#ledger.addUnconfirmed(replaced.transaction);
      this.#bumps.setReplaceable(bumpedTxid, replaced.replaceable);
    });
  }

  /** Reserves these UTXOs, which must not be reserved already. */
  reserveUtxos(utxos: readonly Outpoint[], reference: string): void {
    this.#write(() => utxos.forEach((utxo) => this.#reservations.reserve(utxo, reference, undefined)));
  }

  /** Frees the UTXOs of the reservation named `reference`. Does nothing if there is no such reservation. */
  release(reference: string): void {
    this.#write(() => this.#reservations.release(reference));
  }

  /** Returns the name (`reference`) of each current UTXO reservation. */
  reservations(): string[] {
    return this.#reservations.references();
  }

  /** Returns our own unconfirmed transactions, parents first. They are broadcast again after a restart or a reorg. */
  unconfirmedTransactions(): Transaction[] {
    return this.#store.unconfirmedOwn();
  }

  #spenderOf({ isInteractive }: Pick<FundingRequest, 'isInteractive'>): Spender {
    return isInteractive === true ? this.#interactiveSpender : this.#spender;
  }

  /** Records the CPFP transaction of a deposit that has confirmed, unless the block has spent the deposit already. */
  #adoptCpfp(output: Outpoint): void {
    const cpfp = this.depositBumps.get(output);
    this.depositBumps.set(output, undefined);
    if (cpfp === undefined || this.history.spenderOf(output) !== undefined) return;
    this.#ledger.addUnconfirmed(cpfp);
    this.#bumps.setReplaceable(cpfp.getId(), { feeOutput: 0, sendsAll: false, isBump: true });
  }

  #write<T>(work: () => T): T {
    this.reserve.utxosChanged();
    this.#checkTip();
    return atomically(this.#database, work);
  }

  /** A new transaction takes its locktime from the stored tip, and a flipped bit could keep it from confirming. */
  #checkTip(): void {
    this.#database.checkRow?.('wallet_state');
  }
}
