/** Makes the planned payments, one after the other, and reports the result of each. */
import type { Msat } from '../../../protocols/units.ts';
import { ApiError } from '../../api/errors.ts';
import type { Output } from '../../sdk/client/client.ts';
import type { Cluster } from './cluster.ts';
import type { NodeProcess } from './node-process.ts';
import type { PlannedPayment } from './payment-plan.ts';

type Payment = Output<'payment'>;
/** The part of a node that a payer or payee needs. */
type Party = Pick<NodeProcess, 'name' | 'id' | 'client'>;
type Hop = Payment['attempts'][number]['route']['hops'][number];

export interface PaymentOutcome {
  readonly from: string;
  readonly to: string;
  readonly kind: PlannedPayment['kind'];
  readonly amountMsat: Msat;
  readonly status: Payment['status'];
  /** The fee that the payer reports. */
  readonly feeMsat: Msat;
  /** The hops of each part that succeeded. Most payments have one part. */
  readonly parts: readonly (readonly Hop[])[];
  readonly elapsedMs: number;
  /** The reason why the payment failed. */
  readonly failure?: string;
  /** The code of that reason, such as `no_route`. */
  readonly reason?: string;
  /** The amount in msat that the payee reports, or undefined if the payee knows nothing of the payment. */
  readonly receivedMsat?: Msat;
}

export async function makePayments(
  { nodes }: Cluster,
  plan: readonly PlannedPayment[],
  onOutcome: (outcome: PaymentOutcome) => void,
): Promise<PaymentOutcome[]> {
  const outcomes: PaymentOutcome[] = [];
  for (const planned of plan) {
    const [from, to] = [nodes[planned.from], nodes[planned.to]];
    if (from === undefined || to === undefined) throw new RangeError(`no nodes ${planned.from} and ${planned.to}`);
    const outcome = await makePayment(from, to, planned);
    outcomes.push(outcome);
    onOutcome(outcome);
  }
  return outcomes;
}

/**
 * Makes a payment. If a node answers with an error or not at all, the payment counts as failed, and nothing is thrown.
 */
export async function makePayment(
  from: Party,
  to: Party,
  {
    kind,
    amountMsat,
    maxFeeMsat,
    invoice,
  }: Pick<PlannedPayment, 'kind' | 'amountMsat' | 'maxFeeMsat'> & { readonly invoice?: string },
  timeoutSeconds?: number,
): Promise<PaymentOutcome> {
  const about = { from: from.name, to: to.name, kind, amountMsat };
  const started = performance.now();
  const elapsed = (): number => Math.round(performance.now() - started);
  try {
    const payment =
      kind === 'keysend'
        ? await from.client.keysend({ nodeId: to.id, amountMsat, maxFeeMsat, timeoutSeconds })
        : await from.client.pay({
            invoice: invoice ?? (await invoiceFor(from, to, amountMsat)),
            maxFeeMsat,
            timeoutSeconds,
          });
    const elapsedMs = elapsed();
    const { status, feeMsat, attempts, failure, paymentHash } = payment;
    const parts = attempts.filter((attempt) => attempt.status === 'succeeded').map(({ route }) => route.hops);
    const receivedMsat = await receivedBy(to, paymentHash);
    return {
      ...about,
      status,
      feeMsat,
      parts,
      elapsedMs,
      ...(failure === undefined ? {} : { failure: failure.message, reason: failure.code }),
      ...(receivedMsat === undefined ? {} : { receivedMsat }),
    };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return {
      ...about,
      status: 'failed',
      feeMsat: 0n,
      parts: [],
      elapsedMs: elapsed(),
      failure: error.message,
      reason: error.code,
    };
  }
}

/** Returns what the payee says it has received, or undefined if it says nothing of that. */
export async function receivedBy({ client }: Party, paymentHash: string): Promise<bigint | undefined> {
  try {
    const { invoices } = await client.invoices({ paymentHash });
    return invoices.find((invoice) => invoice.status === 'paid')?.receivedMsat;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return undefined;
  }
}

async function invoiceFor(from: Party, to: Party, amountMsat: Msat): Promise<string> {
  const { invoice } = await to.client.invoice({ amountMsat, description: `from ${from.name}` });
  if (invoice === undefined) throw new TypeError(`${to.name} made an invoice without its text`);
  return invoice;
}
