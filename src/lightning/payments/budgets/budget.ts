import type { Msat } from '../../../../protocols/units.ts';

/**
 * How long a completed payment counts against a budget, in milliseconds. A payment in flight always counts.
 *
 * Each period is a sliding window. If we used calendar days instead, an API token could spend its whole budget just
 * before midnight, and again just after midnight.
 */
export const periodsMs = {
  hour: 3_600_000,
  day: 86_400_000,
  week: 7 * 86_400_000,
  month: 30 * 86_400_000,
  total: Infinity,
} as const;

export type Period = keyof typeof periodsMs;

export interface Budget {
  readonly amountMsat: Msat;
  readonly per: Period;
}

/** The information that we need to enforce the budget of a restricted API token. */
export interface Spender {
  readonly id: number;
  readonly name: string;
  readonly budget: Budget | undefined;
}

export interface Spenders {
  /** Returns the API token with this `id`. Throws if the token has expired or was revoked. */
  valid(id: number): Spender;
}
