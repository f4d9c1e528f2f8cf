import { RunnelError } from '../../protocols/errors.ts';

/**
 * A peer broke a rule. `answer` is what the BOLT demands. Where the BOLT leaves the choice, this node sends a `warning`
 * and closes the connection instead of failing the channel: a reconnection can mend the fault, a forced close cannot.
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

/** A rule that is kept gives undefined. */
export type Verdict = ChannelViolation | undefined;

/** Returns the first rule that is broken. Each rule is a function, so that a later one can rely on the earlier ones. */
export function firstViolation(...rules: readonly (() => Verdict)[]): Verdict {
  for (const rule of rules) {
    const violation = rule();
    if (violation !== undefined) return violation;
  }
  return undefined;
}

/** Makes a rule of a condition that must hold, and says what was expected and what came. */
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

/** Turns the typed error of a check into a violation. Any other error is a fault of ours and is thrown on. */
export function refused(answer: 'warning' | 'error', check: () => unknown): Verdict {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    return new ChannelViolation(error.code, error.message, answer, error.details);
  }
}
