/** Defines what an app and its node's thread tell each other. Inputs, outputs and events are the JSON of the API. */
import type { ErrorBody, ErrorKind } from '../../api/errors.ts';
import type { MethodName } from '../../features/all/contract.ts';
import type { RateAnswer } from '../../lightning/rates/rate.ts';
import type { ThreadOptions } from './options.ts';

export interface ThreadData {
  readonly options: ThreadOptions;
  /** False if nobody reads the log, so that its lines need not be sent. */
  readonly hasLog: boolean;
  /** The number of the app's functions that give exchange rates. */
  readonly rateFunctions: number;
}

/** Answers `askRate`. A text says why the app's function has failed. */
export interface RateReply {
  readonly type: 'rate';
  readonly id: number;
  readonly answer: RateAnswer | string;
}

export type Request =
  | { readonly type: 'call'; readonly method: MethodName; readonly input: string }
  /** `query` selects events, as in the URL of the stream. Each event then has the id of this request. */
  | { readonly type: 'subscribe'; readonly query: string }
  | { readonly type: 'seedWords' };

export type ToThread =
  | (Request & { readonly id: number })
  /** Nobody waits for the answer or the events of this request any more. */
  | { readonly type: 'cancel'; readonly id: number }
  | RateReply
  | { readonly type: 'stop' };

/** An error as plain data, since a copy between threads loses its class and its fields. */
export interface Failure extends ErrorBody {
  readonly kind: ErrorKind;
}

export type ToApp =
  /** The node answers requests from now on. */
  | { readonly type: 'serving' }
  /** The node has caught up with its chain, and takes part in its networks. */
  | { readonly type: 'up' }
  | { readonly type: 'answer'; readonly id: number; readonly json: string }
  | { readonly type: 'refusal'; readonly id: number; readonly failure: Failure }
  | { readonly type: 'event'; readonly id: number; readonly json: string }
  | { readonly type: 'askRate'; readonly id: number; readonly index: number; readonly currency: string }
  | { readonly type: 'log'; readonly line: string }
  /** The thread ends next. After an orderly stop there is no failure. */
  | { readonly type: 'ended'; readonly failure: Failure | undefined };
