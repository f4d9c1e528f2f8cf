import type { StreamPayeeState } from '../../../machines/stream/stream-payee.machine.ts';
import type { StreamPayeeData } from '../../../machines/stream/stream-payee.ts';
import type { StreamPayerState } from '../../../machines/stream/stream-payer.machine.ts';
import type { StreamPayerData } from '../../../machines/stream/stream-payer.ts';
import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import type { Msat, Sat, Txid } from '../../../protocols/units.ts';

/** Payer and payee both keep these facts of a stream channel. */
interface CommonStream {
  /** Names the payer's keys. It is taken from the same row of numbers as the indexes of other channels. */
  readonly channelIndex: number;
  readonly terms: StreamTerms;
  /** The payee finds its key by this salt. */
  readonly payeeSalt: Uint8Array;
  readonly createdAtMs: number;
  /** No block up to this height holds the funding transaction, unless `confirmedHeight` says so. */
  readonly openedAtHeight: number;
  /** The height of the block that holds the funding transaction. */
  readonly confirmedHeight: number | undefined;
  /** The transaction in a block that spends the channel, and what it gives back to the payer. */
  readonly spend: { readonly txid: Txid; readonly returnedSat: Sat } | undefined;
}

/** A stream channel over which this node pays. */
export interface PayerStream extends CommonStream {
  readonly role: 'payer';
  readonly state: StreamPayerState;
  readonly data: StreamPayerData;
  /** The address of the server that is paid, or the id of the node. */
  readonly payee: string;
  /** The total that this node has signed for a node. Programs sign what servers get: that is known once they close. */
  readonly signedMsat?: Msat;
  /** Undefined if the channel comes from a backup. */
  readonly funding: { readonly transaction: Uint8Array; readonly feeSat: Sat } | undefined;
  /** The token with limits that locked the coins. */
  readonly tokenId: number | undefined;
  /** The height of the block in which this node took what the payee's closing transaction has paid back. */
  readonly sweptHeight: number | undefined;
  /** The transaction that took it. Rows of earlier versions lack this. */
  readonly sweepTxid?: Txid | undefined;
  /** When this node saw the block that spends the channel. Rows of earlier versions lack this. */
  readonly spentAtMs?: number;
  /** The channel's share of the fee of its refund or sweep, and when this node saw the block with that transaction. */
  readonly returnFee?: { readonly feeSat: Sat; readonly atMs: number };
}

/** A stream channel over which this node is paid. */
export interface PayeeStream extends CommonStream {
  readonly role: 'payee';
  readonly state: StreamPayeeState;
  readonly data: StreamPayeeData;
  /** The shop that is paid for, or the id of the node that pays. */
  readonly shop: string;
  /** The highest total that the payer has signed, as far as the paywall or the paying node has told it. */
  readonly voucher: Voucher;
  /**
   * The part of the total that a peer showed when the closing was already due. The node tries to take it, but the payer
   * may be faster. So it counts as paid only once a block has the closing.
   */
  readonly lateMsat?: Msat;
  /** What the paywall has served for, as far as it has reported. The payer may have signed for more. */
  readonly spentMsat?: Msat;
  /** The chain's height when the total last grew. */
  readonly paidAtHeight: number;
  /** Whether the funding was ever deep enough for the channel to pay. */
  readonly wasOpen: boolean;
  /** Whether payer and paywall have agreed on the total, at the payer's wish to close. */
  readonly isAgreed: boolean;
}

export type Stream = PayerStream | PayeeStream;

const ENDED: ReadonlySet<Stream['state']> = new Set(['returned', 'refunded', 'abandoned', 'settled', 'void']);

/** Whether nothing can happen to the channel any more. */
export const isEnded = ({ state }: Pick<Stream, 'state'>): boolean => ENDED.has(state);
