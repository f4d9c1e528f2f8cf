import { RunnelError } from '../../protocols/errors.ts';
import { peerText, type Fixed, type PeerText, type Value } from '../../protocols/wire/peer-text.ts';

/**
 * A protocol violation by the peer. `answer` says whether we respond with `warning` or `error`, as the BOLTs require.
 * Where the BOLTs leave a choice, we send a `warning` and disconnect instead of failing the channel. Reconnecting may
 * fix the problem, whereas a force close is irreversible.
 */
export class ChannelViolation extends RunnelError {
  readonly answer: 'warning' | 'error';
  readonly peerText: PeerText;

  /** `message` is for the owner, and may say more than `text`. */
  constructor(
    code: string,
    text: PeerText,
    answer: 'warning' | 'error' = 'warning',
    details: Readonly<Record<string, unknown>> = {},
    message: string = text,
  ) {
    super(code, message, details);
    this.answer = answer;
    this.peerText = text;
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
export function must<Expected extends Value, Got extends Value>(
  holds: boolean,
  code: string,
  expected: Expected & Fixed<Expected>,
  got: Got & Fixed<Got>,
  answer: 'warning' | 'error' = 'warning',
): Verdict {
  if (holds) return undefined;
  const shown = { expected: peerText<[Expected]>`${expected}`, got: peerText<[Got]>`${got}` };
  return new ChannelViolation(code, peerText`expected ${shown.expected}, got ${shown.got}`, answer, shown);
}

/** Runs a check, and converts a `RunnelError` into a violation. Any other error is a bug and is rethrown. */
export function refused(answer: 'warning' | 'error', text: PeerText, check: () => unknown): Verdict {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!(error instanceof RunnelError)) throw error;
    return new ChannelViolation(error.code, text, answer, error.details, error.message);
  }
}
