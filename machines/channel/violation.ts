import { RunnelError } from '../../protocols/errors.ts';

/**
 * A protocol violation by the peer. `answer` is the response that the BOLT requires. Where the BOLT leaves a choice, we
 * send a `warning` and disconnect rather than fail the channel, since reconnecting may fix the problem and a force
 * close is irreversible.
 */
export class ChannelViolation extends RunnelError {
  readonly answer: 'warning' | 'error';

  constructor(
    code: string,
    message: string,
    answer: 'warning' | 'error' = 'warning',
    details: Readonly<Record<string, unknown>> = {},
  ) {
    super(code, message, details);
    this.answer = answer;
  }
}

/** The result of checking a rule: a violation, or undefined if the rule is satisfied. */
export type Verdict = ChannelViolation | undefined;

/** Returns the first rule that is broken. Each rule is a function, so that a later one can rely on the earlier ones. */
export function firstViolation(...rules: readonly (() => Verdict)[]): Verdict {
  for (const rule of rules) {
    const violation = rule();
    if (violation !== undefined) return violation;
  }
  return undefined;
}

/** Returns a violation with the message "expected …, got …" unless the condition holds. */
export function must(
  holds: boolean,
  code: string,
  expected: string,
  got: bigint | number | string,
  answer: 'warning' | 'error' = 'warning',
): Verdict {
  return holds
    ? undefined
    : new ChannelViolation(code, `expected ${expected}, got ${got}`, answer, { expected, got: String(got) });
}

/** Runs a check, and converts a `RunnelError` into a violation. Any other error is a bug and is rethrown. */
export function refused(answer: 'warning' | 'error', check: () => unknown): Verdict {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    return new ChannelViolation(error.code, error.message, answer, error.details);
  }
}
