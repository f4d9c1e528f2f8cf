import type { Msat } from '../../protocols/units.ts';
import type { Right } from '../api/rights.ts';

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

/** The owner of the node chooses these limits for a new token. */
export interface TokenLimits {
  readonly name: string;
  readonly can: readonly Right[];
  /** The fees count too. Only a token that may pay has a budget. */
  readonly budget: Budget | undefined;
  /** The topics whose mail the token sends and reads. Only a token that may `message` has some. */
  readonly topics?: readonly string[] | undefined;
  readonly expiresAtMs: number | undefined;
}

/** A token with limits. Only its holder has its secret. */
export interface Token extends TokenLimits {
  /** The number by which payments name the token that made them. It is never used again. */
  readonly id: number;
  readonly createdAtMs: number;
  readonly revokedAtMs: number | undefined;
}
