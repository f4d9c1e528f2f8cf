import { equals } from 'uint8arrays';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { incomeMsatOf } from '../../../common/paid-amount.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { costOf } from '../budgets/budgets.ts';
import { PaymentError } from '../errors.ts';
import { statusOf } from '../receiving/invoice-record.ts';
import { hashKey, type InvoiceStore, type StoredInvoice } from '../storage/invoice-store.ts';
import type { PaymentStore } from '../storage/payment-store.ts';
import { defaultMaxFeeMsat } from './fee-limit.ts';
import type { LivePayment } from './live-payment.ts';
import { planInvoice, type Moment, type Payer, type PaymentLimits, type PaymentPlan } from './payment-request.ts';
import type { PaymentRouter } from './search-routes.ts';

export interface RefundRequest extends PaymentLimits {
  /** The payment hash of the invoice to refund. */
  readonly paymentHash: Uint8Array;
  /** The invoice to which we send the refund. The original payer creates this invoice. */
  readonly invoice: string;
  /** The most that the refund may cost us, including fees. Defaults to the amount that has not been refunded yet. */
  readonly amountMsat?: Msat;
}

export interface RefundsOptions {
  readonly payer: Payer;
  readonly invoices: Pick<InvoiceStore, 'get' | 'archived' | 'transfers'>;
  readonly payments: Pick<PaymentStore, 'get' | 'refundedMsat' | 'damagedMsat'>;
  /** Returns all payments that are in flight or that ended in the current turn. */
  readonly live: () => Iterable<LivePayment>;
  /** Returns the fee that an LSP deducted when the invoice was paid. */
  readonly liquidityFeeMsat: (paymentHash: Uint8Array) => Msat;
  readonly router: Pick<PaymentRouter, 'findParts'>;
  readonly clock: Clock;
}

/** How long a refund waits for the HTLCs of the original payment to be irrevocably settled. */
const SETTLING_MS = 10_000;

/** Plans refunds. The total cost of an invoice's refunds, including fees, never exceeds what the payer paid us. */
export class Refunds {
  readonly #options: RefundsOptions;
  readonly #settled: SettledInvoices;

  constructor(options: RefundsOptions) {
    this.#options = options;
    this.#settled = new SettledInvoices(options.clock);
  }

  /** Waits up to `SETTLING_MS` for the invoice's HTLCs to be irrevocably settled. */
  settled(paymentHash: Uint8Array): Promise<void> {
    return this.#settled.next(paymentHash, SETTLING_MS);
  }

  /** Wakes the refunds that wait for this invoice. */
  invoiceSettled(paymentHash: Uint8Array): void {
    this.#settled.settled(paymentHash);
  }

  /**
   * Plans a refund. The caller must start the planned payment in the same turn.
   *
   * Returns undefined if this refund is already in flight or has succeeded, so a repeated request never pays twice.
   * Throws `InvoiceError`, `PaymentError` or `RoutingError`.
   */
  plan(request: RefundRequest, tokenId: number | undefined, moment: Moment): PaymentPlan | undefined {
    const { paymentHash } = request;
    const invoice = this.#invoiceOf(paymentHash, tokenId);
    const returned = decodeInvoice(request.invoice);
    if (this.#isBegun(returned.paymentHash, paymentHash)) return undefined;
    const liquidityFeeMsat = this.#options.liquidityFeeMsat(paymentHash);
    const leftMsat = this.#leftMsat(paymentHash, invoice);
    const takenMsat = request.amountMsat ?? leftMsat;
    const neededMsat = returned.amountMsat ?? takenMsat;
    if (leftMsat < 1n || takenMsat > leftMsat || neededMsat > takenMsat)
      throw exceeds(neededMsat > takenMsat ? neededMsat : takenMsat, takenMsat < leftMsat ? takenMsat : leftMsat);
    const limited = (amountMsat: Msat, maxFeeMsat: Msat): PaymentPlan => ({
      ...planInvoice({ ...request, amountMsat, maxFeeMsat }, this.#options.payer, moment),
      refundOf: paymentHash,
    });
    if (returned.amountMsat === undefined) {
      const all = this.#planAll(takenMsat, request.maxFeeMsat, limited);
      // A full refund includes the LSP's fee, which the LSP deducted from the original payment. Since we never received
      // that part of the payment, our node may lack the funds for a full refund, especially if the node is new. If we
      // find no route for the full amount, we therefore refund everything except the LSP's fee. The fee can be refunded
      // later.
      const mayLeaveFee = request.amountMsat === undefined && liquidityFeeMsat > 0n && liquidityFeeMsat < leftMsat;
      if (!mayLeaveFee || this.#feeOf(all) !== undefined) return all;
      return this.#planAll(leftMsat - liquidityFeeMsat, request.maxFeeMsat, limited);
    }
    const { maxFeeMsat = defaultMaxFeeMsat(neededMsat) } = request;
    return limited(neededMsat, min(maxFeeMsat, takenMsat - neededMsat));
  }

  /** Returns `wantedMsat`, or all that may still be refunded. Throws `PaymentError` if less is left. */
  refundableMsat(paymentHash: Uint8Array, wantedMsat: Msat | undefined, tokenId: number | undefined): Msat {
    const leftMsat = this.#leftMsat(paymentHash, this.#invoiceOf(paymentHash, tokenId));
    const takenMsat = wantedMsat ?? leftMsat;
    if (leftMsat < 1n || takenMsat > leftMsat) throw exceeds(takenMsat, leftMsat);
    return takenMsat;
  }

  #leftMsat(paymentHash: Uint8Array, { data: { receivedMsat } }: StoredInvoice): Msat {
    const liquidityFeeMsat = this.#options.liquidityFeeMsat(paymentHash);
    const transferredMsat = this.#options.invoices.transfers.transferredMsat(paymentHash);
    return (incomeMsatOf({ receivedMsat, liquidityFeeMsat, transferredMsat }) ?? 0n) - this.#refundedMsat(paymentHash);
  }

  /**
   * Plans a refund that costs us at most `takenMsat`, including routing fees. If there is a route without fees, the
   * recipient gets all of `takenMsat`.
   *
   * Otherwise we deduct the best route's fee from the refund. We also deduct a margin of up to 1 % of `takenMsat`, so
   * that retries can use more expensive routes. The deduction is fixed in advance, since all attempts must deliver the
   * same amount.
   */
  #planAll(
    takenMsat: Msat,
    maxFeeMsat: Msat = defaultMaxFeeMsat(takenMsat),
    limited: (amountMsat: Msat, maxFeeMsat: Msat) => PaymentPlan,
  ): PaymentPlan {
    const withoutFee = limited(takenMsat, 0n);
    // The routing fee is deducted from the refund. Cap the fee so that the recipient gets at least 1 msat.
    const limitMsat = min(maxFeeMsat, takenMsat - 1n);
    if (limitMsat < 1n || this.#feeOf(withoutFee) !== undefined) return withoutFee;
    const feeMsat = this.#feeOf(limited(takenMsat, limitMsat)) ?? limitMsat;
    const reservedMsat = min(limitMsat, feeMsat + min(feeMsat, takenMsat / 100n));
    return limited(takenMsat - reservedMsat, reservedMsat);
  }

  #feeOf({ search }: PaymentPlan): Msat | undefined {
    const result = this.#options.router.findParts(search.request, search.maxParts);
    return result.found ? result.totalFeeMsat : undefined;
  }

  /**
   * Returns the invoice to refund. Throws `PaymentError` if the invoice is not irrevocably settled, or if the caller's
   * API token is not allowed to refund the invoice.
   */
  #invoiceOf(paymentHash: Uint8Array, tokenId: number | undefined): StoredInvoice {
    const invoice = this.#options.invoices.get(paymentHash);
    const key = hashKey(paymentHash);
    if (invoice === undefined || (tokenId !== undefined && invoice.tokenId !== tokenId)) {
      const what = tokenId === undefined ? 'no invoice has' : 'this token made no invoice with';
      const archived =
        invoice === undefined
          ? this.#options.invoices.archived.errorFor(['invoice'], key, tokenId === undefined)
          : undefined;
      throw archived ?? new PaymentError('invoice_unknown', `${what} the payment hash ${key}`, { paymentHash: key });
    }
    if (invoice.state === 'paid') return invoice;
    if (invoice.state === 'settling') {
      const message = "the invoice's HTLCs are not irrevocably settled yet";
      throw new PaymentError('invoice_settling', message, { paymentHash: key });
    }
    const status = statusOf(invoice);
    const message = `expected a paid invoice, and this one is ${status}: there is nothing to refund`;
    throw new PaymentError('invoice_not_paid', message, { paymentHash: key, status });
  }

  /**
   * Returns whether this refund is already in flight or has succeeded. `invoiceHash` is the payment hash of our
   * original invoice. `returnHash` is the payment hash of the payer's invoice, to which we send the refund.
   */
  #isBegun(returnHash: Uint8Array, invoiceHash: Uint8Array): boolean {
    const { invoices, payments, live } = this.#options;
    const paymentHash = hashKey(returnHash);
    if (invoices.get(returnHash) !== undefined) {
      const message = "expected an invoice from the payer, got one of this node's own invoices";
      throw new PaymentError('return_invoice_own', message, { paymentHash });
    }
    const stored = payments.get(returnHash);
    const begun =
      [...live()].find(({ key }) => key === paymentHash) ?? (stored?.state === 'failed' ? undefined : stored);
    if (begun === undefined) return false;
    if (begun.refundOf !== undefined && equals(begun.refundOf, invoiceHash)) return true;
    const message = "this node has already used the payer's invoice for another payment: ask for a new invoice";
    throw new PaymentError('return_invoice_used', message, { paymentHash });
  }

  #refundedMsat(invoiceHash: Uint8Array): Msat {
    const { payments } = this.#options;
    let refundedMsat = payments.refundedMsat(invoiceHash, 'ended') + payments.damagedMsat({ refundOf: invoiceHash });
    for (const payment of this.#options.live()) {
      const { state, data } = payment.actor;
      if (payment.refundOf !== undefined && equals(payment.refundOf, invoiceHash))
        refundedMsat += costOf({ ...payment, state, data });
    }
    return refundedMsat;
  }
}

const min = (a: Msat, b: Msat): Msat => (a < b ? a : b);

function exceeds(neededMsat: Msat, leftMsat: Msat): PaymentError {
  const message =
    leftMsat < 1n
      ? 'the invoice is already fully refunded'
      : `expected a refund of at most ${formatMsat(leftMsat)} including fees, got ${formatMsat(neededMsat)}`;
  return new PaymentError('refund_exceeds', message, { neededMsat, leftMsat });
}

/**
 * Lets callers wait until an invoice's HTLCs are irrevocably settled. That happens shortly after the invoice's status
 * becomes `paid`.
 */
class SettledInvoices {
  readonly #clock: Clock;
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves once the invoice's HTLCs are irrevocably resolved, or after `timeoutMs`. */
  next(paymentHash: Uint8Array, timeoutMs: number): Promise<void> {
    const key = hashKey(paymentHash);
    const waiting = this.#waiting.get(key) ?? new Set();
    this.#waiting.set(key, waiting);
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        waiting.delete(wake);
        if (waiting.size === 0) this.#waiting.delete(key);
        resolve();
      };
      const cancel = this.#clock.setTimer(timeoutMs, wake);
      waiting.add(wake);
    });
  }

  settled(paymentHash: Uint8Array): void {
    for (const wake of this.#waiting.get(hashKey(paymentHash)) ?? []) wake();
  }
}
