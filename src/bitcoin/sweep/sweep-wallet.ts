import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Payment } from '../wallet/coin-selection.ts';
import type { Outpoint } from '../wallet/records.ts';
import type { ReserveRule } from '../wallet/reserve-rule.ts';
import type { FeeBump, ListedUtxo, Urgency, WaitingPackage } from '../wallet/types.ts';

/** An input that does not belong to the wallet: a channel's output, which the channel's keys sign. */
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
  /** These inputs come first, in this order: input i of an HTLC transaction belongs to output i. */
  readonly inputs: readonly ForeignInput[];
  /** These outputs come first, in this order. There may be none. */
  readonly outputs: readonly Payment[];
  readonly lockTime: number;
  /** The feerate for the transaction's whole weight. */
  readonly feeratePerKw: number;
  /** A fee beyond the feerate, which a CPFP transaction pays for its parent. */
  readonly extraFeeSat: Sat;
  /** Returns the minimum fee for an RBF attempt of this weight. */
  readonly minFeeSat?: (weight: number) => Sat;
  /** The UTXOs of the transaction being replaced. They are selected first if they are still free. */
  readonly keep: readonly Outpoint[];
  /** Each of these amounts must remain in a single UTXO, which may be the change. */
  readonly singlesSat?: readonly Sat[];
}

export interface FundedInputs {
  /**
   * A transaction of version 2. The foreign inputs come first, without witnesses, then the wallet's inputs. The change
   * is last.
   */
  readonly transaction: Transaction;
  /** The sum of all inputs minus the sum of all outputs. */
  readonly feeSat: Sat;
  /** The largest possible weight once signed. The fee was computed from it. */
  readonly weight: number;
  /** The wallet's own inputs, in their order. */
  readonly utxos: readonly Outpoint[];
}

/** Requests a transaction that splits one UTXO into equal outputs to the wallet. */
export interface SplitRequest {
  /** The UTXO is confirmed, or it is the wallet's own change. */
  readonly utxo: Outpoint;
  readonly pieces: number;
  /** The transaction reaches this feerate together with its unconfirmed ancestors. */
  readonly feeratePerKw: number;
  /** Returns the minimum fee for an RBF attempt of this weight. */
  readonly minFeeSat: (weight: number) => Sat;
}

/**
 * The wallet's methods that the sweeper uses. All are synchronous and run within the caller's open database
 * transaction. So the transaction, the wallet's records and the sweeper's record are written together or not at all,
 * and no UTXO needs to be reserved.
 */
export interface SweepWallet {
  /**
   * Returns the script to which sweeps pay, and to which the change of `addFunds` goes. The script changes only after a
   * payment to it confirms.
   */
  payoutScript(): Uint8Array;
  /**
   * Adds UTXOs and change to a transaction so that it pays its fee.
   *
   * Only confirmed UTXOs are added, since neither an RBF attempt (BIP 125, rule 2) nor the child in a package may add
   * unconfirmed inputs. The fee reserve may be used. No UTXO is added if the foreign inputs suffice. Change below the
   * dust limit goes to the fee, unless the change is the only output, in which case more UTXOs are added.
   *
   * Throws `WalletError` `insufficient_funds` (details `neededSat`, `availableSat`), `transaction_too_large`,
   * `invalid_feerate`.
   */
  addFunds(request: FundsRequest): FundedInputs;
  /** Returns the signed transaction. Throws `WalletError` `insufficient_funds` if its outputs would be dust. */
  buildSplit(request: SplitRequest): { readonly transaction: Transaction; readonly feeSat: Sat };
  readonly reserve: Pick<
    ReserveRule,
    'utxos' | 'availableSat' | 'enforcement' | 'afterSweepSat' | 'neededSat' | 'worthSat'
  >;
  balance(): { readonly confirmedSat: Sat };
  listUnspent(): ListedUtxo[];
  /** Returns the unconfirmed UTXOs whose transactions nobody else can double-spend. */
  ownChange(): readonly (Outpoint & { readonly amountSat: Sat })[];
  /** Returns the amount of an output that pays the wallet, spent or not; 0 for any other output. */
  utxoSat(outpoint: Outpoint): Sat;
  /** Whether another transaction spends an output of this one, or is about to. */
  isBuiltOn(txid: DisplayTxid): boolean;
  /** Returns true if the transaction is unconfirmed and the wallet still expects it to confirm. */
  expects(txid: DisplayTxid): boolean;
  /** Returns the height at which a double spend of this transaction's inputs confirmed, if any. */
  conflictHeight(txid: DisplayTxid): number | undefined;
  /**
   * Adds the witnesses of the wallet's own inputs (P2WPKH, SIGHASH_ALL) to a transaction that is otherwise complete.
   */
  signInputs(transaction: Transaction): void;
  /**
   * Records a transaction that is about to be broadcast. Marks its inputs as spent, and adds its outputs to us as
   * unconfirmed UTXOs. Idempotent.
   */
  recordTransaction(transaction: Transaction): void;
  /**
   * Removes an unconfirmed transaction from the wallet's records, so that its UTXOs are free again. Does nothing if the
   * transaction is confirmed or unknown.
   */
  abandonTransaction(txid: DisplayTxid): void;
  /** Returns undefined unless the transaction is unconfirmed and all its inputs belong to the wallet. */
  waitingPackage(txid: DisplayTxid): WaitingPackage | undefined;
  /** Creates and records a CPFP transaction for a wallet transaction, or fee-bumps the existing CPFP transaction. */
  bumpTransaction(txid: DisplayTxid, feeratePerKw: number, urgency: Urgency): FeeBump;
  undoBump(bump: FeeBump): void;
  unconfirmedTransactions(): Transaction[];
  /** Abandons an unconfirmed transaction, unless another transaction spends one of its outputs. */
  abandonUnlessSpent(txid: DisplayTxid): void;
}

/** Returns the confirmed UTXOs that no transaction spends or has reserved. */
export const confirmedUtxos = (wallet: SweepWallet): ListedUtxo[] =>
  wallet.listUnspent().filter(({ confirmations, reserved }) => confirmations > 0 && !reserved);
