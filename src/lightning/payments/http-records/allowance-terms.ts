/** What a payer and its node both know of allowances. A page that pays loads this too. */
import type { Msat } from '../../../../protocols/units.ts';

/** How far a program has come in a stream channel. */
export interface Standing {
  readonly totalMsat: Msat;
  readonly spentMsat: Msat;
  /** What the server has taken without serving anything for it. */
  readonly unservedMsat: Msat;
}

/** A program may sign from an allowance for this long after it has first asked for it. */
export const ALLOWANCE_MS = 600_000;
