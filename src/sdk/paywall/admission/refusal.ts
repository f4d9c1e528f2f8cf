import type { ProblemName } from '../../../../protocols/http402/problems.ts';
import type { CreditAccount } from '../credit/credit-account.ts';

export interface RefusalOptions {
  /** The credit that the next payment tops up, so that its rest is not lost. */
  readonly account?: CreditAccount;
  /** What else the body of the answer says. */
  readonly more?: object;
  /** The client may succeed with the same credential after this time. */
  readonly retrySeconds?: number;
}

/** Thrown when a request is not served until its client pays. The answer is a 402 that names the problem. */
export class Refusal extends Error {
  readonly problem: ProblemName;
  readonly options: RefusalOptions;

  constructor(problem: ProblemName, detail: string, options: RefusalOptions = {}) {
    super(detail);
    this.problem = problem;
    this.options = options;
  }
}
