import type { PaymentPart } from '../../../../machines/payment/payment.ts';
import { sumOf, type Msat } from '../../../../protocols/units.ts';
import type { Finding } from '../../routing/liquidity/findings.ts';
import type { AttemptRecord, PaymentRecord, PaymentsNotice, ProbeAttemptRecord, ProbeRecord } from '../records.ts';
import type { PaymentSearch, StoredPayment } from '../storage/payment-store.ts';

type Stored = Omit<StoredPayment, 'partSecrets'>;

/** Converts a stored payment to the format used in API responses and events. */
export function paymentRecord(payment: Stored): PaymentRecord {
  const { state, data, isKeysend, refundOf, learnt, search } = payment;
  const customRecords = search.details?.customRecords;
  const attempts = data.parts.map((part) => attemptOf(part, search, learnt.get(part.number)));
  return {
    paymentIndex: payment.paymentIndex,
    status: state === 'succeeded' || state === 'failed' ? state : 'inFlight',
    feeMsat: attempts.reduce((sum, { status, route }) => (status === 'failed' ? sum : sum + route.totalFeeMsat), 0n),
    isKeysend,
    isBlinded: search.request.blindedPaths !== undefined,
    refundOf,
    preimage: data.paymentPreimage,
    attempts,
    ...common(payment),
    ...(search.request.circular === true && { isTransfer: true }),
    ...(customRecords && !search.areRecordsErased && { customRecords }),
    ...(search.amp && { isAmp: true }),
    ...((search.guided || (search.amp && state === 'succeeded')) && { amountMsat: deliveredMsat(attempts) }),
  };
}

/** Converts a stored probe to the format used in API responses and events. */
export function probeRecord(probe: Stored): ProbeRecord {
  const { state, data, learnt } = probe;
  return {
    ...common(probe),
    status: state === 'probed' ? 'arrived' : state === 'failed' ? 'failed' : 'inFlight',
    attempts: data.parts.map((part) => probeAttemptOf(part, learnt.get(part.number))),
  };
}

/** Returns the notice to publish when a payment or probe has changed. */
export const noticeOf = (stored: Stored): PaymentsNotice =>
  stored.data.purpose === 'probe'
    ? { type: 'probe', probe: probeRecord(stored) }
    : { type: 'payment', payment: paymentRecord(stored) };

function common({ data, payee, tokenId, invoice, description, createdAtMs, finishedAtMs }: Stored) {
  const { paymentHash, amountMsat, failure } = data;
  return { paymentHash, payee, tokenId, amountMsat, invoice, description, createdAtMs, finishedAtMs, failure };
}

/**
 * Returns what the payee gets from this node, or would have got from the last attempt. The caller's parts need not add
 * up to the total, since other payers may send the rest. The payee of an AMP payment may settle only some of the parts.
 */
function deliveredMsat(attempts: readonly AttemptRecord[]): Msat {
  const standing = attempts.filter(({ status }) => status !== 'failed');
  return sumOf((standing.length > 0 ? standing : attempts.slice(-1)).map(({ route }) => route.amountMsat));
}

function attemptOf(
  { number, route, outcome }: PaymentPart,
  { amp }: PaymentSearch,
  learnt: readonly Finding[] = [],
): AttemptRecord {
  return {
    status: outcome === undefined ? 'inFlight' : outcome.kind === 'succeeded' ? 'succeeded' : 'failed',
    route,
    failure: outcome?.kind === 'failed' ? outcome.failure : undefined,
    learnt,
    ...(amp && { paymentHash: amp.children[number]?.paymentHash }),
  };
}

function probeAttemptOf({ route, htlc, outcome }: PaymentPart, learnt: readonly Finding[] = []): ProbeAttemptRecord {
  const failure = outcome?.kind === 'failed' ? outcome.failure : undefined;
  const ended = failure?.isLocal === true ? 'notSent' : failure === undefined ? 'arrived' : 'stopped';
  return { status: outcome === undefined ? 'inFlight' : ended, route, htlc, failure, learnt };
}
