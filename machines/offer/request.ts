import { stepOnce, type Stepped, type Unexpected } from '../payment/stepping.ts';
import { requestMachine, type RequestState } from './request.machine.ts';

/** The data that a request's chart stores in addition to its state. */
export interface RequestData {
  /** The text of the other node's `invoice_error`, or why the message could not be sent or its answer not be used. */
  readonly problem: string | undefined;
}

export type RequestEvent =
  | { readonly type: 'start' }
  /** What was asked for has come: a valid invoice, or the payment of our invoice. */
  | { readonly type: 'answered' }
  /** An invoice has come that breaks a rule of BOLT 12, or does not match the request. */
  | { readonly type: 'invalidAnswer'; readonly problem: string }
  | { readonly type: 'invoiceError'; readonly problem: string }
  /** No way leads to the other node. */
  | { readonly type: 'unsendable'; readonly problem: string }
  | { readonly type: 'timeout' }
  /** Whoever asked for the request does not wait for it any more. */
  | { readonly type: 'abandon' };

export type RequestEffect =
  /** The node is to send the message, and to repeat it on other ways until the time is up. */
  | { readonly type: 'send' }
  /** The node is to stop sending, and to tell whoever waits how the request has ended. */
  | { readonly type: 'end' }
  | Unexpected;

/** Applies one event to a request. */
export const stepRequest = (
  state: RequestState,
  data: RequestData,
  event: RequestEvent,
): Stepped<RequestState, RequestData, RequestEffect> => stepOnce(requestMachine, state, data, event);
