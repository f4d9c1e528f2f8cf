/** Shows a payment that has ended as it was a moment before its end. */
import type { z } from 'zod';
import type { payment } from '../../../api/contract/payments.ts';

export type PaymentJson = z.input<typeof payment>;

/**
 * Returns the answer that the node gives if the call's time is up before the last attempt ends. Returns undefined if
 * the payment was never in flight during the call.
 */
export function beforeItsEnd(ended: PaymentJson): PaymentJson | undefined {
  const last = ended.attempts.at(-1);
  if (last === undefined || ended.status === 'inFlight' || ended.alreadyPaid === true) return undefined;
  const attempts = ended.attempts.map((attempt) =>
    attempt === last || attempt.status === 'succeeded'
      ? { status: 'inFlight' as const, route: attempt.route, learnt: [] }
      : attempt,
  );
  const feeMsat = attempts.reduce(
    (sum, { status, route }) => (status === 'inFlight' ? sum + BigInt(route.feeMsat) : sum),
    0n,
  );
  const known = Object.entries(ended).filter(([field]) => !KNOWN_AT_THE_END.has(field));
  return { ...(Object.fromEntries(known) as PaymentJson), status: 'inFlight', feeMsat: String(feeMsat), attempts };
}

const KNOWN_AT_THE_END = new Set(['preimage', 'failure', 'finishedAt', 'finishedAtIso']);
