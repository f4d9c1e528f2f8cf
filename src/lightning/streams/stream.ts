import type { StreamPayeeState } from '../../../machines/stream/stream-payee.machine.ts';
import type { StreamPayeeData } from '../../../machines/stream/stream-payee.ts';
import type { StreamPayerState } from '../../../machines/stream/stream-payer.machine.ts';
import type { StreamPayerData } from '../../../machines/stream/stream-payer.ts';
import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import type { Msat, Sat, Txid } from '../../../protocols/units.ts';

/**
 * The fields that both payer and payee store for a stream channel. A stream channel is a unidirectional (Spilman)
 * channel.
 */
interface CommonStream {
  /** The index from which the payer's keys are derived. Lightning and stream channels share one index sequence. */
  readonly channelIndex: number;
  readonly terms: StreamTerms;
  /** The salt from which the payee derives its key. */
  readonly payeeSalt: Uint8Array;
  readonly createdAtMs: number;
  /**
   * The block height at which we created this record. The funding transaction may have confirmed before this height:
   * see `confirmedHeight`.
   */
  readonly openedAtHeight: number;
  /** The height at which the funding transaction confirmed. */
  readonly confirmedHeight: number | undefined;
  /** The confirmed transaction that spends the funding output, and the amount that it returns to the payer. */
  readonly spend: { readonly txid: Txid; readonly returnedSat: Sat } | undefined;
}

/** A stream channel over which this node pays. */
export interface PayerStream extends CommonStream {
  readonly role: 'payer';
  readonly state: StreamPayerState;
  readonly data: StreamPayerData;
  /** The payee's server URL or node id. */
  readonly payee: string;
  /**
   * The total that we have signed. If the payee is an HTTP server, this node does not sign the payments: client
   * programs do. In that case, we learn the total only when the stream channel closes.
   */
  readonly signedMsat?: Msat;
  /** The funding transaction and its fee. Undefined if the stream channel was restored from a backup. */
  readonly funding: { readonly transaction: Uint8Array; readonly feeSat: Sat } | undefined;
  /**
   * The id of the restricted API token that was used to open the channel, if any. The channel counts against that
   * token's budget.
   */
  readonly tokenId: number | undefined;
  /**
   * The height at which our sweep transaction confirmed. The sweep spends our change output of the payee's closing
   * transaction.
   */
  readonly sweptHeight: number | undefined;
  /** The txid of the transaction that swept our change. Absent in rows written by older versions of Runnel. */
  readonly sweepTxid?: Txid | undefined;
  /**
   * The time at which this node saw the block that spent the funding output. Absent in rows written by older versions
   * of Runnel.
   */
  readonly spentAtMs?: number;
  /**
   * The cost of our refund or sweep transaction. `feeSat` is this channel's share of the fee, and `atMs` is when this
   * node saw the transaction confirm.
   */
  readonly returnFee?: { readonly feeSat: Sat; readonly atMs: number };
}

/** A stream channel over which this node is paid. */
export interface PayeeStream extends CommonStream {
  readonly role: 'payee';
  readonly state: StreamPayeeState;
  readonly data: StreamPayeeData;
  /**
   * The name of the paywall that receives the payments. If a Lightning peer pays us directly, this is the peer's node
   * id.
   */
  readonly shop: string;
  /** The highest signed total that the paywall or the paying peer has reported to us. */
  readonly voucher: Voucher;
  /**
   * The amount by which the paying peer raised its total late, when it was already time to close the stream channel. We
   * try to claim this amount, but the payer's refund may confirm first. We therefore count the amount as received only
   * after our closing transaction confirms.
   */
  readonly lateMsat?: Msat;
  /**
   * The total price of the requests served so far, as reported by the paywall. The payer may have signed a higher
   * total.
   */
  readonly spentMsat?: Msat;
  /**
   * The block height at the time of the latest payment. Until the first payment, this is the height at which we
   * accepted the channel.
   */
  readonly paidAtHeight: number;
  /** Whether the funding transaction ever had enough confirmations for us to accept payments. */
  readonly wasOpen: boolean;
  /** Whether payer and paywall have agreed on a final total, after the payer requested a close. */
  readonly isAgreed: boolean;
}

export type Stream = PayerStream | PayeeStream;

const ENDED: ReadonlySet<Stream['state']> = new Set(['returned', 'refunded', 'abandoned', 'settled', 'void']);

/** Whether the channel is in a final state. */
export const isEnded = ({ state }: Pick<Stream, 'state'>): boolean => ENDED.has(state);
