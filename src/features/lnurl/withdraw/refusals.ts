/** Says why a withdraw link pays nothing. Its holder reads these texts, so none may name our channels or budgets. */
import type { WithdrawLinkState } from '../../../../machines/lnurl/withdraw-link.machine.ts';
import { InvoiceError } from '../../../../protocols/invoice/errors.ts';
import { toMsat, toSatFloor, type Msat } from '../../../../protocols/units.ts';
import { ApiError } from '../../../api/errors.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { PaymentService } from '../../../lightning/payments/payment-service.ts';

const REASONS = {
  paying: 'This link is paying other invoices. Try again in a minute.',
  used: 'This link has been used up.',
  revoked: 'This link was revoked.',
  expired: 'This link has expired.',
  stopped: 'This link no longer works. Ask its issuer for a new one.',
  unverified: 'The issuer of this link is recovering from an outage. Try again later.',
  refunded: 'Another refund of this payment is paid or under way, so this link cannot pay.',
  notPaid: 'The invoice could not be paid. Nothing was used up: try again later, or ask the issuer of this link.',
} as const;

const refused = (message: string): ApiError => new ApiError('refused', 'withdraw_link_refused', message);

export const refusal = (reason: keyof typeof REASONS): ApiError => refused(REASONS[reason]);

export const refusalIn = (state: WithdrawLinkState): ApiError => refusal(state === 'open' ? 'notPaid' : state);

export const unknownLink = (): ApiError => new ApiError('notFound', 'withdraw_link_unknown', 'This link is unknown.');

/** Many wallets make invoices only for whole sat. */
export const minMsatOf = (amountMsat: Msat): Msat => toMsat(toSatFloor(amountMsat)) || amountMsat;

/** Returns the payment hash of an invoice that suits the link (LUD-03, step 4). */
export function readInvoiceFor(
  { amountMsat: maxMsat }: { readonly amountMsat: Msat },
  text: string,
  payments: Pick<PaymentService, 'decode' | 'currency'>,
): Uint8Array {
  try {
    const { amountMsat, currency, paymentHash } = payments.decode(text);
    if (currency !== payments.currency) throw refused('The invoice is for another network.');
    if (amountMsat !== undefined && amountMsat >= minMsatOf(maxMsat) && amountMsat <= maxMsat) return paymentHash;
    const got = amountMsat === undefined ? 'has no amount' : `is for ${formatMsat(amountMsat)}`;
    throw refused(`This link pays ${formatMsat(maxMsat)}, but the invoice ${got}.`);
  } catch (error) {
    throw error instanceof InvoiceError ? refused(`The invoice is invalid: ${error.message}.`) : error;
  }
}
