import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { streamPayeeMachine, type StreamPayeeState } from './stream-payee.machine.ts';

/**
 * Why the payee closes the channel:
 *
 * - `asked`: the payer or the node's owner requested the close
 * - `idle`: no payment has arrived for a long time
 * - `usedUp`: the channel's capacity is exhausted
 * - `expiring`: the channel is about to expire
 */
export type ClosingReason = 'asked' | 'idle' | 'usedUp' | 'expiring';

/** The data that the payee's statechart stores in addition to its state. */
export interface StreamPayeeData {
  /** Undefined while the channel is open. */
  readonly reason: ClosingReason | undefined;
  /** The block height at which the funding output was spent. Undefined while the output is unspent. */
  readonly spentHeight: number | undefined;
}

export type StreamPayeeEvent =
  | { readonly type: 'confirmed' }
  /** A reorg has removed the funding transaction from the chain. */
  | { readonly type: 'unconfirmed' }
  /** The funding transaction did not confirm in time, or its inputs were double-spent. */
  | { readonly type: 'timedOut' }
  | { readonly type: 'close'; readonly reason: ClosingReason }
  /** Our closing transaction has confirmed. */
  | { readonly type: 'closed'; readonly height: number }
  /** The payer's refund transaction has confirmed. */
  | { readonly type: 'refunded'; readonly height: number }
  /** A reorg has removed the transaction that spent the funding output. */
  | { readonly type: 'unspent' }
  /** The spend of the funding output has enough confirmations to be safe from reorgs. */
  | { readonly type: 'buried' };

export type StreamPayeeEffect =
  /**
   * The payer's refund confirmed before we could close the stream channel, so we have lost our earnings in the channel.
   */
  | { readonly type: 'lost' }
  /** A reorg removed the payer's refund, so we can try again to close the channel. */
  | { readonly type: 'regained' }
  | Unexpected;

export type StreamPayeeStep = Stepped<StreamPayeeState, StreamPayeeData, StreamPayeeEffect>;

/** Applies one event to a stream channel, using the payee's statechart. */
export const stepStreamPayee = (
  state: StreamPayeeState,
  data: StreamPayeeData,
  event: StreamPayeeEvent,
): StreamPayeeStep => stepOnce(streamPayeeMachine, state, data, event);
