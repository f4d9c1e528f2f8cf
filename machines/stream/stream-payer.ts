import type { Sat } from '../../protocols/units.ts';
import type { Outpoint } from '../onchain/claim.ts';
import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { streamPayerMachine, type StreamPayerState } from './stream-payer.machine.ts';

/** Our change output in the payee's closing transaction. */
export interface ReturnedOutput {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
}

/** The data that the payer's statechart stores in addition to its state. */
export interface StreamPayerData {
  /** The block height at which the funding output was spent. Undefined while the output is unspent. */
  readonly spentHeight: number | undefined;
  /** Our change output in the closing transaction. Undefined unless the payee has closed the channel. */
  readonly returned: ReturnedOutput | undefined;
  /** True once the payee has announced that it will close. A reorg does not reset this. */
  readonly isAnnounced?: true;
}

export type StreamPayerEvent =
  /** The funding transaction was broadcast successfully. */
  | { readonly type: 'published' }
  /** The funding transaction was permanently rejected, and no other node has it. */
  | { readonly type: 'refused' }
  | { readonly type: 'confirmed' }
  /** A reorg has removed the funding transaction from the chain. */
  | { readonly type: 'unconfirmed' }
  /** The channel has expired, so our refund transaction can be included in the next block. */
  | { readonly type: 'expired' }
  /** A reorg has taken the chain back below the expiry. */
  | { readonly type: 'unexpired' }
  /** The payee has announced that it will close, and accepts no more payments. */
  | { readonly type: 'announced' }
  /** The payee's closing transaction has confirmed. */
  | { readonly type: 'closed'; readonly height: number; readonly returned: ReturnedOutput }
  /** Our refund transaction has confirmed. */
  | { readonly type: 'refunded'; readonly height: number }
  /** A reorg has removed the transaction that spent the funding output. */
  | { readonly type: 'unspent' }
  /** The transaction that returned our funds has enough confirmations to be safe from reorgs. */
  | { readonly type: 'buried' };

export type StreamPayerEffect = Unexpected;

export type StreamPayerStep = Stepped<StreamPayerState, StreamPayerData, StreamPayerEffect>;

/** Applies one event to a stream channel, using the payer's statechart. */
export const stepStreamPayer = (
  state: StreamPayerState,
  data: StreamPayerData,
  event: StreamPayerEvent,
): StreamPayerStep => stepOnce(streamPayerMachine, state, data, event);
