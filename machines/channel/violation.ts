import { RunnelError } from '../../protocols/errors.ts';

/**
 * A protocol violation by the peer. `answer` says whether we respond with `warning` or `error`, as the BOLTs require.
 * Where the BOLTs leave a choice, we send a `warning` and disconnect instead of failing the channel. Reconnecting may
 * fix the problem, whereas a force close is irreversible.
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

/**
 * Runs the rules in order, and stops at the first violation. Each rule can therefore assume that all earlier rules have
 * passed.
 */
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
