import type { Transaction } from 'bitcoinjs-lib';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { AddressPath } from '../keys/signer-api.ts';

/** An unspent output of the wallet. */
export interface Utxo extends AddressPath {
  /** In hex, in display order. */
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
  readonly amountSat: Sat;
  /** Undefined while the output is unconfirmed. */
  readonly blockHeight: number | undefined;
  readonly isCoinbase: boolean;
  /** Identifies the reservation that locks this output. Undefined if the output is not reserved. */
  readonly reference: string | undefined;
  /** Present if the owner has frozen the output. */
  readonly isFrozen?: true;
}

export interface Outpoint {
  readonly txid: DisplayTxid;
  readonly outputIndex: number;
}

export const outpointText = ({ txid, outputIndex }: Outpoint): string => `${txid}:${outputIndex}`;

export const outpointsSpentBy = ({ ins }: Transaction): Outpoint[] =>
  ins.map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));

/** The inverse of `outpointText`. */
export const parseOutpoint = (text: string): Outpoint => ({
  txid: text.slice(0, 64),
  outputIndex: Number(text.slice(65)),
});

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

/** Marks a transaction as replaceable by RBF, and says which output pays the higher fee. */
export interface Replaceable {
  /**
   * The index of the output from which an RBF attempt deducts the extra fee, or undefined if there is no such output.
   * Normally the change output pays. If the transaction sends the whole balance (`sendsAll`), the payment output pays.
   */
  readonly feeOutput: number | undefined;
  readonly sendsAll: boolean;
  /** True if the transaction is itself an RBF attempt or a CPFP transaction. */
  readonly isBump?: boolean;
}

export interface HistoryEntry {
  readonly txid: DisplayTxid;
  readonly blockHeight: number | undefined;
  /** The net effect on our balance, including the fee. It is negative for a spend. */
  readonly netSat: Sat;
  readonly feeSat: Sat | undefined;
  /** True if a conflicting transaction, confirmed or not, has replaced this transaction. */
  readonly conflicted: boolean;
}

/** Both filters have an index, so a search reads only what it returns. */
export type HistoryFilter = 'unconfirmed' | { readonly txidPrefix: string };
