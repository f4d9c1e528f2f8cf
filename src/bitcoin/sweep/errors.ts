import { RunnelError } from '../../../protocols/errors.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { minPerVbyte } from '../../common/feerates.ts';

/** The fee of a transaction would exceed its budget. The details hold `feeSat` and `budgetSat`. */
export class BudgetExceededError extends RunnelError {
  readonly #feeSat: Sat;
  readonly #budgetSat: Sat;

  constructor(feeSat: Sat, budgetSat: Sat) {
    super('fee_budget_exceeded', `a fee of ${formatSat(feeSat)} exceeds the budget of ${formatSat(budgetSat)}`, {
      feeSat,
      budgetSat,
    });
    this.#feeSat = feeSat;
    this.#budgetSat = budgetSat;
  }

  /** Returns the feerate at which the same transaction stays within the budget, with a margin for rounding. */
  fittingPerKw(triedPerKw: number): number {
    return Number((BigInt(triedPerKw) * (this.#budgetSat - 3n)) / this.#feeSat);
  }
}

/** The requested feerate is too low to fee-bump the transaction. The details contain `leastFeeratePerKw`. */
export class FeeTooLowError extends RunnelError {
  constructor(txid: DisplayTxid, leastFeeratePerKw: number) {
    const message = `${txid} cannot be fee-bumped at this feerate: expected a feerate of at least ${minPerVbyte(leastFeeratePerKw)}`;
    super('fee_too_low', message, { txid, leastFeeratePerKw });
  }
}
