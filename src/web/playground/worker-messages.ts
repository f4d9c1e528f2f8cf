/** Declares what the page and its worker send each other. */
import type { PlaygroundAnswer, PlaygroundRequest, Progress } from '../../devnet/playground/contract.ts';
import type { Situation } from './situation.ts';

export type ToWorker =
  | { readonly type: 'start'; readonly situation: Situation }
  | { readonly type: 'request'; readonly id: number; readonly request: PlaygroundRequest }
  | { readonly type: 'abort'; readonly id: number };

/** The worker posts lists of these. */
export type FromWorker =
  | { readonly type: 'progress'; readonly progress: Progress }
  | { readonly type: 'ready' }
  | { readonly type: 'answer'; readonly id: number; readonly answer: PlaygroundAnswer }
  | { readonly type: 'steps'; readonly steps: readonly unknown[] }
  | { readonly type: 'event' | 'warning' | 'failure'; readonly text: string };
