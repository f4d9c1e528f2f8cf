import { RunnelError } from '../../../protocols/errors.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/** The fee of a transaction would exceed its budget. The details hold `feeSat` and `budgetSat`. */
export class BudgetExceededError extends RunnelError {
  constructor(feeSat: Sat, budgetSat: Sat) {
    super('fee_budget_exceeded', `a fee of ${feeSat} sat is more than the ${budgetSat} sat that may be paid`, {
      feeSat,
      budgetSat,
    });
  }
}

/** The requested feerate is too low to fee-bump the transaction. The details contain `leastFeeratePerKw`. */
export class FeeTooLowError extends RunnelError {
  constructor(txid: DisplayTxid, leastFeeratePerKw: number) {
    const message = `${txid} pays nearly as much already: expected a feerate of at least ${leastFeeratePerKw} sat/kw`;
    super('fee_too_low', message, { txid, leastFeeratePerKw });
  }
}
