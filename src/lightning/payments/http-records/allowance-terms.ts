/**
 * Types and constants for allowances, which reserve part of a daily budget for stream channel payments. This file is
 * shared by the node and by paying clients, including clients in a browser.
 */
import type { Msat } from '../../../../protocols/units.ts';

/** The running totals of a client's payments over a stream channel. */
export interface Standing {
  readonly totalMsat: Msat;
  readonly spentMsat: Msat;
  /** The amount that the server charged without serving a request. */
  readonly unservedMsat: Msat;
}

/**
 * How long an allowance stays valid, counted from the client's first request for it. An allowance reserves part of the
 * daily budget for stream channel payments.
 */
export const ALLOWANCE_MS = 600_000;
