import { problemAnswer, type Answer } from '../admission/answer.ts';
import type { PauseNotice } from '../admission/holder.ts';
import type { Meter } from './visit.ts';

/** The receipt for the headers of an answer, or the answer to send instead. */
export type Begun = { readonly receipt: string | undefined } | { readonly answer: Answer };

/** A request that is served, as those see it who send the answer. */
export abstract class Served {
  abstract readonly meter: Meter;
  /** True if the body costs something too: then `pass` and `finish` must be called. */
  abstract readonly isMetered: boolean;
  /** True if a whole answer is kept, so that it is worth the time to gather it. */
  abstract readonly isKept: boolean;

  /**
   * To be called before a good answer leaves. Resolves once the cost is on disk, or cannot be written. `wholeAnswer`
   * returns the answer if it has ended.
   */
  abstract begin(wholeAnswer: () => Answer | undefined, status?: number): Promise<Begun>;

  /** To be called before bytes of a metered body leave: see `Visit.pass`. */
  abstract pass(bytes: number, onPause: (notice: PauseNotice) => void): number | Promise<number>;

  /**
   * To be called when the whole body is there, or the client has gone. Resolves once all it cost is on disk, with false
   * if the disk refuses.
   */
  abstract finish(): Promise<boolean>;

  /** To be called when the handler failed. Nothing is charged. */
  abstract cancel(): void;
}

export const outOfOrder = problemAnswer(
  503,
  { title: 'Out of order', detail: 'This server cannot record payments, so it sells nothing.' },
  { 'retry-after': '60' },
);
