import type { Msat } from '../../../../protocols/units.ts';
import type { RandomBytes } from '../../../common/runtime/clock.ts';
import { PaymentError } from '../errors.ts';
import {
  planInvoice,
  planWithoutInvoice,
  type Moment,
  type Payer,
  type PaymentLimits,
  type PaymentPlan,
} from './payment-request.ts';

/** A request for a probe. A probe costs nothing, and tests whether a payment would reach the payee. */
export interface ProbeRequest extends Omit<PaymentLimits, 'maxParts'> {
  /** A node id in hex, or a BOLT 11 invoice. */
  readonly target: string;
  /** The amount to probe with. Required unless `target` is an invoice with an amount. */
  readonly amountMsat?: Msat;
}

const DEFAULT_MAX_ATTEMPTS = 10;
const NODE_ID = /^[0-9a-f]{66}$/;
/** Matches a BOLT 12 offer or invoice. We refuse to probe these, because they are always paid over blinded paths. */
const BOLT12 = /^ln[io]1/i;

/**
 * Plans a single-part probe. The payment hash and secret are random even if the target is an invoice. If we used the
 * invoice's real hash and secret, the payee would settle the HTLC. Throws `InvoiceError`, `PaymentError` or
 * `RoutingError`.
 */
export function planProbe(request: ProbeRequest, payer: Payer, randomBytes: RandomBytes, moment: Moment): PaymentPlan {
  const paymentHash = randomBytes(32);
  const details = { paymentSecret: randomBytes(32) };
  const { target, amountMsat, ...given } = request;
  const limits = { maxAttempts: DEFAULT_MAX_ATTEMPTS, ...given };
  if (BOLT12.test(target)) throw blinded();
  if (!NODE_ID.test(target)) {
    const asked = planInvoice(
      { ...limits, isProbe: true, invoice: target, ...(amountMsat !== undefined && { amountMsat }) },
      payer,
      moment,
    );
    if (asked.search.request.blindedPaths !== undefined) throw blinded();
    return { ...asked, purpose: 'probe', paymentHash, search: { ...asked.search, maxParts: 1, details } };
  }
  if (amountMsat === undefined) throw new PaymentError('amount_missing', 'expected an amount to test');
  return {
    ...planWithoutInvoice({ ...limits, nodeId: target, amountMsat }, paymentHash, details, moment),
    purpose: 'probe',
    isKeysend: false,
  };
}

const blinded = (): PaymentError =>
  new PaymentError(
    'probe_blinded',
    'the payee is behind blinded paths, where a successful probe cannot be distinguished from a failure',
  );
