import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Payment } from '../wallet/coin-selection.ts';
import type { Outpoint } from '../wallet/records.ts';
import type { ReserveRule } from '../wallet/reserve-rule.ts';
import type { FeeBump, ListedUtxo, Urgency, WaitingPackage } from '../wallet/types.ts';

/** An input that spends a channel's output. It is signed with the channel's keys, not by the wallet. */
export interface ForeignInput {
  /** In hex, in display order. */
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
  readonly sequence: number;
  readonly amountSat: Sat;
  /** The weight of the whole input, with the largest possible witness. */
  readonly weight: number;
}

export interface FundsRequest {
  /**
   * The transaction starts with these inputs, in this order. The order matters because each HTLC input must have the
   * same index as its output.
   */
  readonly inputs: readonly ForeignInput[];
  /** The transaction starts with these outputs, in this order. The list may be empty. */
  readonly outputs: readonly Payment[];
  readonly lockTime: number;
  /** The feerate for the transaction's whole weight. */
  readonly feeratePerKw: number;
  /** An amount to add to the fee computed from `feeratePerKw`. A CPFP transaction uses it to pay for its parent. */
  readonly extraFeeSat: Sat;
  /** Returns the minimum fee for an RBF attempt of this weight. */
  readonly minFeeSat?: (weight: number) => Sat;
  /** The UTXOs of the transaction being replaced. They are selected first if they are still free. */
  readonly keep: readonly Outpoint[];
  /** These UTXOs are not selected. */
  readonly avoid?: readonly Outpoint[];
  /**
   * After funding the transaction, the wallet must still have each of these amounts available in a single UTXO. The
   * transaction's change output may serve as such a UTXO.
   */
  readonly singlesSat?: readonly Sat[];
}

export interface FundedInputs {
  /**
   * The funded transaction, with version 2. The inputs from `FundsRequest.inputs` come first and have no witnesses. The
   * wallet's inputs come after them. The change is the last output.
   */
  readonly transaction: Transaction;
  /** The sum of all inputs minus the sum of all outputs. */
  readonly feeSat: Sat;
  /** The maximum weight of the signed transaction. `feeSat` is based on this weight. */
  readonly weight: number;
  /** The wallet UTXOs that the transaction spends, in input order. */
  readonly utxos: readonly Outpoint[];
}

/** Requests a transaction that splits one UTXO into equal outputs to the wallet. */
export interface SplitRequest {
  /** The UTXO to split. It must be either confirmed or the wallet's own change. */
  readonly utxo: Outpoint;
  readonly pieces: number;
  /** The package feerate of the transaction and its unconfirmed ancestors. */
  readonly feeratePerKw: number;
  /** Returns the minimum fee for an RBF attempt of this weight. */
  readonly minFeeSat: (weight: number) => Sat;
}

export type WithSnapshot = <Result>(work: () => Result) => Result;

/**
 * The wallet methods that the sweeper uses. All are synchronous and run within the caller's open database transaction.
 * A sweep is therefore funded and recorded in one atomic step, in both the wallet and the sweeper. This makes it
 * unnecessary to reserve UTXOs.
 */
export interface SweepWallet {
  /**
   * Returns the output script for swept funds and for the change output of `addFunds`. The wallet keeps returning the
   * same script until a confirmed transaction pays to that script.
   */
  payoutScript(): Uint8Array;
  /**
   * Adds wallet inputs and a change output to a transaction, in order to pay its fee.
   *
   * - Only confirmed UTXOs are added, since neither an RBF attempt (BIP 125, rule 2) nor the child in a package may add
   *   unconfirmed inputs.
   * - The fee reserve may be used.
   * - No UTXO is added if `request.inputs` already cover the fee.
   * - Change below the dust limit goes to the fee. If that would leave no output, more UTXOs are added instead.
   *
   * Throws `WalletError` `insufficient_funds` (details `neededSat`, `availableSat`), `transaction_too_large`,
   * `invalid_feerate`.
   */
  addFunds(request: FundsRequest): FundedInputs;
  /**
   * Builds and signs a transaction that splits a UTXO. Throws `WalletError` `insufficient_funds` if the outputs would
   * be dust.
   */
  buildSplit(request: SplitRequest): { readonly transaction: Transaction; readonly feeSat: Sat };
  /**
   * Reads the UTXOs once. Work that the result runs sees those, and does not read the database for them. Use it only for as
   * long as nothing changes them.
   */
  snapshot(): WithSnapshot;
  readonly reserve: Pick<
    ReserveRule,
    | 'utxos'
    | 'availableSat'
    | 'enforcement'
    | 'afterSweepSat'
    | 'neededSat'
    | 'worthSat'
    | 'maxInputs'
    | 'lastEstimatePerKw'
    | 'htlcNeedSat'
  >;
  balance(): { readonly confirmedSat: Sat };
  listUnspent(): ListedUtxo[];
  /**
   * Returns the wallet's unconfirmed UTXOs. A UTXO is included only if nobody else can double-spend the inputs of the
   * transaction that created it.
   */
  ownChange(): readonly (Outpoint & { readonly amountSat: Sat })[];
  /** Returns the amount of a wallet output, even if it is spent. Returns 0 if the output is not ours. */
  utxoSat(outpoint: Outpoint): Sat;
  /** Returns true if another transaction spends, or is about to spend, an output of `txid`. */
  isBuiltOn(txid: DisplayTxid): boolean;
  /** Returns true if the transaction is unconfirmed and the wallet still expects it to confirm. */
  expects(txid: DisplayTxid): boolean;
  /** Returns the height at which a double spend of this transaction's inputs confirmed, if any. */
  conflictHeight(txid: DisplayTxid): number | undefined;
  /**
   * Adds the witnesses of the wallet's own inputs to a transaction that is otherwise complete. `foreign[i]` is the
   * output that input `i` spends, if that is not the wallet's: a Taproot signature covers all of them.
   */
  signInputs(transaction: Transaction, foreign?: readonly Payment[]): void;
  /**
   * Records a transaction that is about to be broadcast. Its inputs are marked as spent. Any outputs that pay the
   * wallet become unconfirmed UTXOs. Idempotent.
   */
  recordTransaction(transaction: Transaction): void;
  /**
   * Removes an unconfirmed transaction from the wallet's records, so that its UTXOs are free again. Does nothing if the
   * transaction is confirmed or unknown.
   */
  abandonTransaction(txid: DisplayTxid): void;
  /**
   * Returns the total weight and fee of the transaction `txid` and its unconfirmed ancestors. Returns undefined unless
   * `txid` is unconfirmed and the wallet knows its fee. The wallet knows the fee if all inputs are ours, or if the
   * transaction is a mutual close of one of our channels.
   */
  waitingPackage(txid: DisplayTxid): WaitingPackage | undefined;
  /** Creates and records a CPFP transaction for a wallet transaction, or fee-bumps the existing CPFP transaction. */
  bumpTransaction(txid: DisplayTxid, feeratePerKw: number, urgency: Urgency): FeeBump;
  undoBump(bump: FeeBump): void;
  unconfirmedTransactions(): Transaction[];
  /** Abandons an unconfirmed transaction, unless another transaction spends one of its outputs. */
  abandonUnlessSpent(txid: DisplayTxid): void;
}

/** Returns the confirmed UTXOs that are not spent, reserved or frozen. */
export const confirmedUtxos = (wallet: SweepWallet): ListedUtxo[] =>
  wallet.listUnspent().filter(({ confirmations, reserved, frozen }) => confirmations > 0 && !reserved && !frozen);
