import type { Sat } from '../../protocols/units.ts';
import type { Outpoint } from '../onchain/claim.ts';
import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { streamPayerMachine, type StreamPayerState } from './stream-payer.machine.ts';

/** What a closing transaction of the payee has paid back to this node. */
export interface ReturnedOutput {
  readonly outpoint: Outpoint;
  readonly amountSat: Sat;
}

/** The data of the payer's chart beside its state. */
export interface StreamPayerData {
  /** The height of the block with the transaction that spends the channel. Undefined while it is unspent. */
  readonly spentHeight: number | undefined;
  /** Undefined unless the payee has closed. */
  readonly returned: ReturnedOutput | undefined;
  /** True once the payee has said that it closes. No reorg takes that back. */
  readonly isAnnounced?: true;
}

export type StreamPayerEvent =
  /** The chain has taken the funding transaction. */
  | { readonly type: 'published' }
  /** The chain will never take it, and no other node has it. */
  | { readonly type: 'refused' }
  | { readonly type: 'confirmed' }
  /** A reorg has removed the funding transaction from the chain. */
  | { readonly type: 'unconfirmed' }
  /** From the next block on, the refund may be taken. */
  | { readonly type: 'expired' }
  /** A reorg has taken the chain back below the expiry. */
  | { readonly type: 'unexpired' }
  /** The payee says that it closes, and takes no more payments. */
  | { readonly type: 'announced' }
  /** A block has the payee's closing transaction. */
  | { readonly type: 'closed'; readonly height: number; readonly returned: ReturnedOutput }
  /** A block has the refund of this node. */
  | { readonly type: 'refunded'; readonly height: number }
  /** A reorg has removed the transaction that spent the channel. */
  | { readonly type: 'unspent' }
  /** The money that came back is so deep in the chain that no reorg takes it away. */
  | { readonly type: 'buried' };

export type StreamPayerEffect = Unexpected;

export type StreamPayerStep = Stepped<StreamPayerState, StreamPayerData, StreamPayerEffect>;

/** Takes a stream channel through one event of its payer's chart. */
export const stepStreamPayer = (
  state: StreamPayerState,
  data: StreamPayerData,
  event: StreamPayerEvent,
): StreamPayerStep => stepOnce(streamPayerMachine, state, data, event);
