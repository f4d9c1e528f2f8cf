/** Reads what an app asks to pay, and words how the payment ended. */
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { decodeInvoice } from '../../../protocols/invoice/decode.ts';
import { minOf, type Msat } from '../../../protocols/units.ts';
import { paymentView } from '../../api/answers/payments/payment-views.ts';
import { isAllowed } from '../../api/rights.ts';
import type { Token } from '../../api/tokens/token.ts';
import type { PaymentRecord } from '../../lightning/payments/records.ts';
import { defaultMaxFeeMsat } from '../../lightning/payments/sending/fee-limit.ts';
import { NwcError } from './errors.ts';
import type { Call } from './methods.ts';
import * as schemas from './params.ts';
import type { Wallet } from './wallet.ts';

/** No attempt begins later. Alby's apps wait 60 seconds for an answer. */
const timeoutSeconds = 50;

/** The payment hash is known before the payment begins. So it is stored first, and finds the payment after a crash. */
export interface PayOrder {
  readonly paymentHash: string;
  readonly metadata: string | undefined;
  /** Tells whether a payment with this hash is the one that the app asks for. */
  isSame(payment: PaymentRecord): boolean;
  /** Resolves once the payment is on disk. */
  begin(): Promise<unknown>;
}

/** An app cannot lower the limit of the fee. The usual limit would keep it from spending the end of its budget. */
function feeLimitMsat({ wallet, token }: Call, amountMsat: Msat): Msat {
  const roomMsat = wallet.budgetLeftMsat(token) - amountMsat;
  return roomMsat < 0n ? 0n : minOf(roomMsat, defaultMaxFeeMsat(amountMsat));
}

export function invoiceOrder(call: Call): PayOrder {
  const { invoice, amount, metadata } = schemas.payInvoice.parse(call.params);
  const { paymentHash, amountMsat = amount ?? 0n } = decodeInvoice(invoice);
  const input = { invoice, amountMsat: amount, maxFeeMsat: feeLimitMsat(call, amountMsat), timeoutSeconds };
  return {
    paymentHash: hexOf(paymentHash),
    metadata,
    isSame: (payment) => payment.invoice?.toLowerCase() === invoice.toLowerCase() && payment.amountMsat === amountMsat,
    begin: () => call.wallet.change(call.token, 'pay', input),
  };
}

export function keysendOrder(call: Call): PayOrder {
  const { pubkey: nodeId, amount: amountMsat, ...asked } = schemas.payKeysend.parse(call.params);
  const preimage = asked.preimage ?? hexOf(call.wallet.node.options.randomBytes(32));
  const records = asked.tlv_records?.map(({ type, value }) => `${type}=${value}`);
  const input = { nodeId, amountMsat, preimage, records, maxFeeMsat: feeLimitMsat(call, amountMsat), timeoutSeconds };
  return {
    paymentHash: hexOf(sha256(bytesOf(preimage))),
    metadata: asked.metadata,
    isSame: (payment) => payment.isKeysend && payment.payee === nodeId && payment.amountMsat === amountMsat,
    begin: () => call.wallet.change(call.token, 'keysend', input),
  };
}

/** Returns the result or error of a payment, and undefined while it is in flight: apps take any error for a failure. */
export function outcomeOf(wallet: Wallet, token: Token, paymentHash: string): object | undefined {
  const payment = wallet.payment(paymentHash);
  if (payment === undefined) return new NwcError('PAYMENT_FAILED', 'the node stopped before the payment began');
  const { status, tokenId, preimage, feeMsat, amountMsat, attempts, failure } = payment;
  if (status === 'inFlight') return undefined;
  if (status === 'succeeded') {
    if (tokenId !== token.id) return new NwcError('OTHER', 'the node has paid this before, not for this connection');
    return { preimage: preimage && hexOf(preimage), fees_paid: Number(feeMsat), payment_hash: paymentHash };
  }
  if (payment.payee === wallet.node.nodeId) return new NwcError('PAYMENT_FAILED', 'the node cannot pay itself');
  if (attempts.length === 0 && amountMsat > wallet.spendableMsat())
    return new NwcError('INSUFFICIENT_BALANCE', "the node's channels cannot send this much");
  // The full text names the node's peers and what its channels hold.
  const cause = isAllowed(token, ['read'])
    ? paymentView(payment, wallet.node).failure?.message
    : failure?.code.replaceAll('_', ' ');
  return new NwcError('PAYMENT_FAILED', `the payment failed: ${cause}`);
}
