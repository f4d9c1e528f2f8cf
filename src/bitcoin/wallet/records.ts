import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { AddressPath } from '../keys/signer-api.ts';

/** An unspent output of the wallet. */
export interface Coin extends AddressPath {
  /** In hex, in display order. */
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
  readonly amountSat: Sat;
  /** Undefined while no block holds the output. */
  readonly blockHeight: number | undefined;
  readonly isCoinbase: boolean;
  /** The reference under which the output is reserved. */
  readonly reference: string | undefined;
}

export interface Outpoint {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
}

/** An output of the wallet, spent or not. */
export interface OwnOutput extends AddressPath {
  readonly amountSat: Sat;
}

/** A transaction as the wallet stores it. */
export interface StoredTransaction {
  readonly txid: DisplayTxid;
  readonly blockHeight: number | undefined;
  readonly isCoinbase: boolean;
  readonly feeSat: Sat | undefined;
  readonly raw: Uint8Array | undefined;
  /** Empty for a coinbase. */
  readonly inputs: readonly Outpoint[];
  readonly outputs: readonly (OwnOutput & { readonly outputIndex: number })[];
}

/** A transaction can be replaced by one that pays a higher fee. That one takes the fee from here. */
export interface Replaceable {
  /** The output from which the fee is taken, if there is one: the change, or the payment if everything was sent. */
  readonly feeOutput: number | undefined;
  readonly sendsAll: boolean;
  /** The transaction is itself a replacement, or a child that pays for its parent. */
  readonly isBump?: boolean;
}

export interface HistoryEntry {
  readonly txid: DisplayTxid;
  readonly blockHeight: number | undefined;
  /** The transaction brought us this much (positive) or cost us this much (negative, with the fee). */
  readonly netSat: Sat;
  readonly feeSat: Sat | undefined;
  /** Whether another transaction took its place, in a block or as a replacement that waits for one. */
  readonly conflicted: boolean;
}
