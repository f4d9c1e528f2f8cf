import type { Budget } from '../../lightning/payments/budgets/budget.ts';
import type { Right } from '../rights.ts';

/** The owner of the node chooses these limits for a new token. */
export interface TokenLimits {
  readonly name: string;
  readonly can: readonly Right[];
  /** Such a token backs macaroons of lnd's API, which alone honours this. Nobody is given its secret. */
  readonly hasFullAccess?: boolean;
  /** The fees count too. Only a token that may pay has a budget. */
  readonly budget: Budget | undefined;
  /** The topics whose mail the token sends and reads. Only a token that may `message` has some. */
  readonly topics?: readonly string[] | undefined;
  readonly expiresAtMs: number | undefined;
}

/** A restricted token. Only its holder has its secret. */
export interface Token extends TokenLimits {
  /** The number by which payments name the token that made them. It is never used again. */
  readonly id: number;
  readonly createdAtMs: number;
  readonly revokedAtMs: number | undefined;
}
