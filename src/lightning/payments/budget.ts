import type { Msat } from '../../../protocols/units.ts';

/**
 * A payment counts against a budget for this time after it has ended, in milliseconds. A payment in flight always
 * counts. So no stretch of this length has more payments than the budget, wherever it begins: a calendar day would
 * allow twice as much around midnight.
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

/** What payments know of a token with limits. */
export interface Spender {
  readonly id: number;
  readonly name: string;
  readonly budget: Budget | undefined;
}

export interface Spenders {
  /** Finds a token by its number. Throws if it has expired or was revoked. */
  valid(id: number): Spender;
}
