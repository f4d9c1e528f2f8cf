import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import type { ColdWallet } from '../cold/cold-addresses.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import type { Enforcement, HeldSat } from '../sweep/enforcement.ts';
import type { AddressType } from './address-book.ts';
import type { Payment } from './coin-selection.ts';
import type { Movement } from './history.ts';
import type { Outpoint, Replaceable } from './records.ts';

/** The wallet's balance. Each unspent output counts in exactly one field. */
export interface WalletBalance {
  /** Confirmed funds that are free to spend. */
  readonly confirmedSat: Sat;
  readonly unconfirmedSat: Sat;
  /**
   * The total value of the UTXOs that are reserved for transactions under construction. The change that those
   * transactions will return is not deducted.
   */
  readonly reservedSat: Sat;
  /** Coinbase outputs with fewer than 100 confirmations. */
  readonly immatureSat: Sat;
}

/** The amount that is reserved for the fees of force closes. */
export interface FeeReserve {
  readonly neededSat: Sat;
  /** How much the confirmed, unreserved UTXOs can pay in fees right now (see `worthForFees`). */
  readonly availableSat: Sat;
}

/** A CPFP transaction of the wallet. */
export interface CpfpTransaction {
  readonly txid: DisplayTxid;
  readonly feeSat: Sat;
  readonly weight: number;
}

export interface ListedUtxo {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
  readonly amountSat: Sat;
  readonly address: string;
  /** 0 while the transaction is unconfirmed. */
  readonly confirmations: number;
  readonly reserved: boolean;
  readonly frozen?: true;
}

/**
 * A signed transaction. The wallet has reserved the transaction's inputs, and `reference` identifies that reservation.
 */
export interface FundedTransaction {
  readonly transaction: Transaction;
  readonly txid: DisplayTxid;
  /**
   * For each requested output, its index in the transaction. The entries have the same order as the outputs in the
   * request.
   */
  readonly outputIndexes: readonly number[];
  readonly feeSat: Sat;
  readonly changeSat: Sat;
  /** The index of the change output, if there is one. */
  readonly changeIndex: number | undefined;
  readonly reference: string;
}

/** A transaction spends exactly these UTXOs. */
export interface UtxoChoice {
  readonly utxos: readonly Outpoint[];
  /** True if the owner named them. A fee bump of the transaction then adds other UTXOs only if the owner allows it. */
  readonly isByOwner: boolean;
}

export interface FundingRequest {
  readonly choice?: UtxoChoice | undefined;
  readonly outputs: readonly Payment[];
  readonly feeratePerKw: number;
  /** True if the transaction must have a change output. A zero-conf funding transaction needs that output for CPFP. */
  readonly needsChange?: boolean;
  /**
   * True for our part of a splice or a dual-funded open. Each input then pays for the weight of a P2WPKH input, since a
   * peer checks our fee before it sees our witnesses, and may assume that weight (BOLT 2, "The tx_complete Message").
   */
  readonly isInteractive?: boolean;
  /** A name for the UTXO reservation. It must be unique among the current reservations. */
  readonly reference: string;
}

export interface SendRequest {
  readonly choice?: UtxoChoice | undefined;
  readonly address: string;
  /**
   * The amount to send. `all` sends the value of all confirmed, unreserved UTXOs, minus the transaction fee and the fee
   * reserve. UTXOs that cost more to spend than they are worth are left out. With a `choice`, `all` sends the chosen
   * UTXOs, less what the others lack of the fee reserve.
   */
  readonly amountSat: Sat | 'all';
  readonly feeratePerKw: number;
  readonly reference: string;
}

export interface MergeRequest {
  /** Only UTXOs below this amount are merged. By default there is no limit. */
  readonly belowSat?: Sat | undefined;
  readonly feeratePerKw: number;
  readonly reference: string;
}

/** A UTXO consolidation transaction. Its only output is a change output. */
export interface Merge extends FundedTransaction {
  /** The number of eligible UTXOs that did not fit into the transaction. */
  readonly numLeft: number;
}

/** A full transaction and its fee. */
export interface PaidTransaction {
  readonly transaction: Transaction;
  readonly feeSat: Sat;
}

/**
 * Marks a fee bump as necessary to meet a deadline. An urgent bump may spend any part of the fee reserve, but its fee
 * must not exceed `budgetSat`.
 */
export interface Urgency {
  readonly budgetSat: Sat;
}

/** An unconfirmed wallet transaction, together with its unconfirmed ancestors. */
export interface WaitingPackage {
  readonly weight: number;
  readonly feeSat: Sat;
  /**
   * The transaction's effective feerate, including any CPFP. We compute a package feerate for the transaction and for
   * each of its descendants, and take the highest.
   */
  readonly feeratePerKw: number;
  readonly numAncestors: number;
  /**
   * The oldest generation of the transaction's unconfirmed ancestors. Each of these ancestors spends only confirmed
   * outputs.
   */
  readonly firstAncestors: readonly DisplayTxid[];
}

/** A transaction that fee-bumps another transaction. It is already recorded, and ready to be broadcast. */
export interface FeeBump {
  /**
   * The method of the fee bump:
   * - `replacement`: the new transaction replaces `bumpedTxid` by RBF (BIP 125).
   * - `child`: the new transaction spends the change output of `bumpedTxid` (CPFP).
   */
  readonly kind: 'replacement' | 'child';
  /** The transaction that was actually bumped: either the requested transaction or its last descendant. */
  readonly bumpedTxid: DisplayTxid;
  readonly transaction: Transaction;
  readonly txid: DisplayTxid;
  readonly feeSat: Sat;
  /** Present if the owner chose the inputs of the bumped transaction, and the fee bump spends other UTXOs too. */
  readonly addsToChosen?: true;
  /** For an RBF attempt, the transaction that was replaced. We keep it so that the fee bump can be undone. */
  readonly replaced: { readonly transaction: Transaction; readonly replaceable: Replaceable } | undefined;
}

export interface WalletOptions {
  readonly database: Database;
  readonly signer: OnchainSigner;
  /** bitcoind's name for the chain, such as 'main' or 'regtest'. */
  readonly network: string;
  /**
   * How many addresses to watch beyond the last one given out. Applies to both receiving and change addresses. BIP44
   * uses 20.
   */
  readonly gapLimit?: number;
  /** The type of new receiving addresses and of change (default: P2WPKH). */
  readonly addressType?: AddressType | undefined;
  /**
   * Returns the fee reserve: the amount that payments must leave in the wallet to pay for force closes. The default is
   * 0.
   */
  readonly reserveSat?: () => Sat;
  /** Returns the funds needed to enforce the HTLCs in flight. By default no HTLCs are assumed. */
  readonly enforcement?: (heldSat?: HeldSat) => Enforcement;
  /**
   * Returns the strictest limit on wallet inputs in a CPFP transaction, across all our channels (see `maxFeeInputs`).
   */
  readonly maxFeeInputs?: () => number;
  /** Returns the txids of our unconfirmed zero-conf funding transactions. By default there are none. */
  readonly zeroConfFundingTxids?: () => readonly DisplayTxid[];
  /**
   * Returns the wallet UTXOs that a peer could still spend. We have signed a transaction with these UTXOs as inputs,
   * and the peer could broadcast that transaction. By default there are no such UTXOs.
   */
  readonly contestedUtxos?: () => readonly Outpoint[];
  /** Returns the UTXOs that only a sweep may spend: see `SweepBook.replacedInputs`. By default there are none. */
  readonly sweepsOnly?: () => readonly Outpoint[];
  /**
   * Returns the feerate that we assume when calculating the fee reserve. The default is 0, which makes every UTXO worth
   * spending.
   */
  readonly reserveFeeratePerKw?: () => number;
  /**
   * Returns the unconfirmed mutual close transactions, with their fees. The wallet cannot compute these fees by itself,
   * even if it receives one of the outputs. It does not know the input amount, because the funding output is not a
   * wallet UTXO.
   */
  readonly waitingCloses?: () => readonly PaidTransaction[];
  readonly cold?: ColdWallet | undefined;
}

/** A confirmed wallet transaction. `outputs` lists only the outputs that pay the wallet. */
export interface BlockMovement extends Movement {
  readonly outputs: readonly { readonly outpoint: string; readonly address: string; readonly amountSat: Sat }[];
}

export type Withdrawal = Pick<FundedTransaction, 'transaction' | 'txid' | 'changeIndex' | 'outputIndexes'>;
