/** Types and constants for allowances. Both the node and paying clients use them, including clients in a browser. */
import type { Msat } from '../../../../protocols/units.ts';

/** A client's running totals in a stream channel. */
export interface Standing {
  readonly totalMsat: Msat;
  readonly spentMsat: Msat;
  /** The amount that the server charged without serving a request. */
  readonly unservedMsat: Msat;
}

/** An allowance is valid for this long after the client first requested it. */
export const ALLOWANCE_MS = 600_000;
