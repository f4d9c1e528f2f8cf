import { RunnelError } from '../../../protocols/errors.ts';

/**
 * A stream channel, or a payment through one, is refused for one of these reasons.
 *
 * - `stream_unknown`: this node has no such channel
 * - `stream_terms`: this node takes or opens no channel with these terms
 * - `stream_signature`: the signature is not the payer's over this total
 * - `stream_unfunded`: no block and no mempool has the output that holds the money, or something has spent it
 * - `stream_limit`: this node has as many channels as it takes
 * - `chain_moving`: a new block is being processed; the same call works a moment later
 *
 * And these concern a node that is paid over its connection:
 *
 * - `stream_waiting`: the peer does not take payments yet
 * - `stream_closing`: the channel ends, and pays for nothing more
 * - `stream_exhausted`: the channel has less money than was to be paid
 * - `stream_busy`: too many payments wait for the peer's answer
 * - `stream_refused`: the peer refuses, and says why
 * - `stream_no_answer`: the peer did not answer a question in time
 * - `stream_unanswered`: the peer has not answered a payment in time, but can take it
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
