import { RunnelError } from '../../../protocols/errors.ts';
import type { PeerText } from '../../../protocols/wire/peer-text.ts';

/**
 * The reasons why a stream channel or a payment can be refused:
 *
 * - `stream_unknown`: this node has no such channel
 * - `stream_terms`: the channel's terms are not acceptable to this node
 * - `stream_signature`: the payer's signature is not valid for this total
 * - `stream_unfunded`: the funding output is spent, or is in neither the chain nor the mempool
 * - `stream_limit`: this node has reached its maximum number of stream channels
 * - `chain_moving`: the node is processing a new block, so retry the call in a moment
 *
 * These codes apply to payments to a Lightning peer:
 *
 * - `stream_waiting`: the peer does not accept payments yet
 * - `stream_closing`: the channel is closing and accepts no more payments
 * - `stream_exhausted`: the remaining balance is too low
 * - `stream_busy`: too many payments are waiting for the peer's acknowledgment
 * - `stream_refused`: the peer refused, and the error message includes the peer's reason
 * - `stream_no_answer`: the peer did not respond to a request in time
 * - `stream_unanswered`: the peer did not acknowledge a payment in time, but can still claim the payment
 */
export type StreamErrorCode =
  | 'stream_unknown'
  | 'stream_terms'
  | 'stream_signature'
  | 'stream_unfunded'
  | 'stream_limit'
  | 'chain_moving'
  | 'stream_waiting'
  | 'stream_closing'
  | 'stream_exhausted'
  | 'stream_busy'
  | 'stream_refused'
  | 'stream_no_answer'
  | 'stream_unanswered';

export class StreamError extends RunnelError {
  declare readonly code: StreamErrorCode;

  constructor(code: StreamErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}

/** The payee refuses a stream channel, for a reason that the payer may read. */
export class StreamRefusal extends StreamError {
  readonly peerText: PeerText;

  constructor(code: StreamErrorCode, text: PeerText) {
    super(code, text);
    this.peerText = text;
  }
}
