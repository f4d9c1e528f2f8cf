import { RunnelError } from '../../../protocols/errors.ts';

/**
 * A stream channel, or a payment through one, is refused for one of these reasons.
 *
 * - `stream_unknown`: this node has no such channel
 * - `stream_terms`: this node does not accept or open a channel with these terms
 * - `stream_signature`: the signature is not the payer's over this total
 * - `stream_unfunded`: the funding output is spent, or is in neither the chain nor the mempool
 * - `stream_limit`: this node has reached its maximum number of stream channels
 * - `chain_moving`: a new block is being processed; the same call works a moment later
 *
 * These codes apply to payments to a Lightning peer:
 *
 * - `stream_waiting`: the peer does not accept payments yet
 * - `stream_closing`: the channel is closing and accepts no more payments
 * - `stream_exhausted`: the remaining balance is too low
 * - `stream_busy`: too many payments wait for the peer's acknowledgment
 * - `stream_refused`: the peer refuses, and says why
 * - `stream_no_answer`: the peer did not respond to a request in time
 * - `stream_unanswered`: the peer has not acknowledged a payment in time, but can still claim it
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
