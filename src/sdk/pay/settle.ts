import type { Msat } from '../../../protocols/units.ts';
import { foregroundClock } from '../../common/runtime/clock.ts';
import { backoff, sleep } from '../../common/runtime/tasks.ts';
import type { Place } from './credentials.ts';
import { PayError, type PayErrorCode } from './errors.ts';
import type { NodePayment, PayInput } from './node.ts';
import type { Keys } from './offer.ts';
import { writeChallenge } from './stored-challenge.ts';
import type { Terms } from './terms.ts';

/** A payment that is to be made, or may be in flight already. */
export interface Order extends Place {
  /** Undefined for a payment that another program began. It is only waited for. */
  readonly invoice: string | undefined;
  readonly paymentHash: string;
  readonly amountMsat: Msat;
  readonly creditId: string;
  readonly keys: Keys;
}

export interface Settled {
  readonly preimage: string;
  readonly feeMsat: Msat;
}

const FIRST_WAIT_MS = 50;
const LONGEST_WAIT_MS = 2_000;

/**
 * Has the node pay an invoice once, whatever is lost on the way, and resolves once that has succeeded. A node pays a
 * payment hash only once, so the same call may be repeated. Rejects with `PayError`: `payment_unknown` means that the
 * payment may still succeed, so no other one must take its place. Every other code means that nothing was paid. Of a
 * doubtful payment the node is first asked how it is.
 */
export async function settle(order: Order, isDoubtful: boolean, terms: Terms): Promise<Settled> {
  const { invoice, paymentHash } = order;
  const endsAtMs = Date.now() + terms.timeoutMs;
  let hasBegun = isDoubtful;
  let lastError: unknown;
  for (let waitMs = FIRST_WAIT_MS; Date.now() < endsAtMs; waitMs = backoff(waitMs, LONGEST_WAIT_MS)) {
    const leftMs = endsAtMs - Date.now();
    const signal = AbortSignal.timeout(leftMs);
    try {
      const payment = await (hasBegun || invoice === undefined
        ? terms.node.payment({ paymentHash }, signal)
        : terms.node.pay({ invoice, ...termsFor(order, terms, leftMs) }, signal));
      if (payment.status !== 'inFlight') return settledOf(payment);
      hasBegun = true;
    } catch (error) {
      if (error instanceof PayError) throw error;
      lastError = error;
      // The node does not know the payment, so the call that was to begin it never arrived.
      if (hasBegun && invoice !== undefined && kindOf(error) === 'notFound') hasBegun = false;
      // A node that refuses to show a payment, as to a token that has expired, may still have made it.
      else if (hasBegun && invoice !== undefined && isRefusal(error)) break;
      else if (isRefusal(error)) throw refusedBy(error);
      else hasBegun = true;
    }
    await sleep(foregroundClock, Math.min(waitMs, leftMs));
  }
  throw new PayError('payment_unknown', `the payment ${paymentHash} is still in flight`, {
    hint:
      `try again: the payer first checks this payment with the node. \`runnel payment ${paymentHash}\` shows its ` +
      'status',
    payment: order,
    cause: lastError,
  });
}

function termsFor({ url, request, creditId, keys }: Order, terms: Terms, leftMs: number): Omit<PayInput, 'invoice'> {
  const { day, maxFeeMsat } = terms;
  return {
    // The node answers before this payer stops listening.
    timeoutSeconds: Math.max(1, Math.floor(leftMs / 2_000)),
    ...(maxFeeMsat !== undefined && { maxFeeMsat }),
    purchase: {
      url,
      challenge: writeChallenge({ creditId, keys, method: request?.method }),
      ...day.limitsFor(new URL(url).host),
    },
  };
}

function settledOf({ status, preimage, feeMsat, failure }: NodePayment): Settled {
  if (status === 'succeeded' && preimage !== undefined) return { preimage, feeMsat };
  const why = failure === undefined ? 'it gave no reason' : failure.message;
  throw new PayError('payment_failed', `the node could not pay: ${why}`, {
    hint: '`runnel payments --status failed` shows what was tried',
    details: { code: failure?.code },
  });
}

/** The errors of a client have these, also if the client comes from another copy of this package. */
const kindOf = (error: unknown): unknown => (error as { readonly kind?: unknown }).kind;
const codeOf = (error: unknown): unknown => (error as { readonly code?: unknown }).code;

/** Tells whether the node refused before anything was sent. After any other error a payment may be in flight. */
function isRefusal(error: unknown): boolean {
  const kind = kindOf(error);
  if (codeOf(error) === 'untrusted') return true;
  return (
    typeof kind === 'string' && !['unavailable', 'internal'].includes(kind) && codeOf(error) !== 'payment_in_flight'
  );
}

const refusals: Readonly<Record<string, PayErrorCode>> = {
  budget_exceeded: 'budget_exceeded',
  invoice_expired: 'challenge_unusable',
  invoice_wrong_network: 'challenge_unusable',
  paths_unusable: 'challenge_unusable',
};

/** Says why the node refused a call that was to lead to a payment. */
export function refusedBy(error: unknown): PayError {
  const { message, hint } = error as { readonly message: string; readonly hint?: string };
  const code = codeOf(error);
  return new PayError(refusals[String(code)] ?? 'payment_failed', `the node did not pay: ${message}`, {
    // The node speaks of its own verbs.
    hint:
      hint?.replace('--max-fee', '`budget.maxFeeSat`') ??
      "`runnel token show` shows what the token may do, and `runnel overview` shows the node's status",
    details: { code },
    cause: error,
  });
}
