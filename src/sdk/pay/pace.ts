import { maxOf, type Msat } from '../../../protocols/units.ts';
import type { Price } from './offer.ts';

const SECOND_MS = 1_000;

/** Measures what an answer costs in a second, and what the rest of it will cost. */
export class Pace {
  /** What all of the answer costs. Undefined if the server does not say how long it is. */
  readonly totalMsat: Msat | undefined;
  #beganMs = Date.now();
  #fromMsat: Msat = 0n;
  #secondBeforeMsat: Msat = 0n;

  constructor({ headers }: Response, { per, rateMsat }: Price) {
    // Of a compressed answer, these are the bytes that are charged. The reader gets more.
    const length = headers.get('content-length') ?? '';
    this.totalMsat = per === 'byte' && /^\d{1,15}$/.test(length) ? BigInt(length) * rateMsat : undefined;
  }

  /** Returns what more must be paid until the end. Undefined if nobody knows. */
  missingMsat(paidMsat: Msat): Msat | undefined {
    return this.totalMsat === undefined ? undefined : maxOf(this.totalMsat - paidMsat, 0n);
  }

  /** Returns what this second has cost so far, or the one before it if that was more. */
  secondMsat(spentMsat: Msat): Msat {
    const nowMs = Date.now();
    if (nowMs - this.#beganMs >= SECOND_MS) {
      this.#secondBeforeMsat = spentMsat - this.#fromMsat;
      [this.#beganMs, this.#fromMsat] = [nowMs, spentMsat];
    }
    return maxOf(spentMsat - this.#fromMsat, this.#secondBeforeMsat);
  }
}
