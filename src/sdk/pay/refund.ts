import type { Receipt } from '../../../protocols/http402/payment-scheme.ts';
import { sumOf, type Msat } from '../../../protocols/units.ts';
import { paidMsatOf, type ReceivedAmounts } from '../../common/paid-amount.ts';
import { closeCredit, showPayment } from './credentials.ts';
import type { Credit, Purchase } from './credit.ts';
import { PayError } from './errors.ts';
import type { Terms } from './terms.ts';

/** The minimum amount that servers refund. */
const LEAST_MSAT = 1_000n;
/** For this long after a payment, we assume that the route is still behind the paywall. */
const SAME_ROUTE_MS = 60_000;

export interface Refunded {
  /** What the server paid back. */
  readonly refundedMsat: Msat;
  /** The fee that an LSP deducted from the refund, for a channel that the payer's node had to buy. */
  readonly liquidityFeeMsat?: Msat;
}

export function refundedBy(invoices: readonly ReceivedAmounts[]): Refunded {
  const refundedMsat = sumOf(invoices.map((invoice) => paidMsatOf(invoice) ?? 0n));
  const liquidityFeeMsat = sumOf(invoices.map((invoice) => invoice.liquidityFeeMsat ?? 0n));
  return liquidityFeeMsat === 0n ? { refundedMsat } : { refundedMsat, liquidityFeeMsat };
}

/**
 * Closes a credit, and resolves with the invoices that were paid. The server pays what is left to invoices of the
 * payer's node, less the routing fees. It may need one for each payment that made the credit. Less than a satoshi stays
 * there, and is given up if more came back.
 */
export async function refundCredit(credit: Credit, host: string, terms: Terms): Promise<ReceivedAmounts[]> {
  const paid: ReceivedAmounts[] = [];
  for (let leftMsat = credit.leftMsat; leftMsat >= LEAST_MSAT;) {
    const { invoice, paymentHash } = await makeInvoice(host, terms);
    const { refundStatus, leftMsat: restMsat = '0' } = await close(credit, invoice, terms).catch((error: unknown) => {
      throw failed(host, (error as Error).message, error);
    });
    if (refundStatus === 'failed') throw failed(host, 'its payment failed');
    if (refundStatus === undefined) throw failed(host, 'its payment is still in flight');
    if (refundStatus === 'skipped') break;
    // The node knows what arrived. The server only says what it sent.
    const { invoices } = await terms.node.invoices({ paymentHash });
    const [arrived = {}] = invoices;
    if (!paidMsatOf(arrived)) throw failed(host, 'it claims to have paid, but nothing arrived');
    paid.push(arrived);
    leftMsat = BigInt(restMsat);
  }
  if (paid.length > 0) for (const purchase of credit.purchases) purchase.isClosed = true;
  return paid;
}

async function close(credit: Credit, invoice: string, terms: Terms): Promise<Receipt> {
  // The server may not have seen a payment yet that no request has used. It must, before it pays back the rest.
  for (const purchase of credit.purchases) if (purchase.requests === 0) await showPayment(harmless(purchase), terms);
  return closeCredit(harmless(credit.nextPurchase()), invoice, terms);
}

/**
 * Takes the body out of the request that an older purchase was made for. The route may be free by now, and its handler
 * would take a copy for a new order.
 */
function harmless(purchase: Purchase): Purchase {
  const { request, paidAtMs = 0 } = purchase;
  if (request === undefined || Date.now() - paidAtMs < SAME_ROUTE_MS) return purchase;
  return { ...purchase, request: { ...request, init: { ...request.init, body: null } } };
}

const failed = (host: string, why: string, cause?: unknown): PayError =>
  new PayError('refund_failed', `${host} did not refund the remaining credit: ${why}`, {
    hint: 'try again later. `runnel invoices --status paid` shows the refunds received',
    cause,
  });

async function makeInvoice(
  host: string,
  { node }: Terms,
): Promise<{ readonly invoice: string; readonly paymentHash: string }> {
  try {
    const { invoice, paymentHash } = await node.invoice({ description: `Refund of ${host}`, temporary: true });
    if (invoice !== undefined) return { invoice, paymentHash };
    throw new Error('it made none');
  } catch (cause) {
    throw new PayError(
      'refund_failed',
      `the node could not create an invoice for the refund: ${(cause as Error).message}`,
      {
        hint:
          'credit belongs to the token that paid for it, and a refund requires a token with `--can pay,invoice`. ' +
          "The node's own token, in the file api-token, can request a refund of any credit",
        cause,
      },
    );
  }
}
