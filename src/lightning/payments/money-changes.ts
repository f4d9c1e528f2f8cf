/**
 * Detects the financial changes that a turn made to an invoice or payment, by comparing the new state with the stored
 * state. This way, each change is reported only once, even if a channel reports the same HTLC again after a restart.
 */
import type { Msat } from '../../../protocols/units.ts';
import type { LiveInvoice } from './receiving/live-invoice.ts';
import type { StoredPayment } from './storage/payment-store.ts';

export interface MoneyChange {
  readonly type:
    | `invoice.${'accepted' | 'canceled' | 'expired' | 'paid' | 'reversed'}`
    | `payment.${'succeeded' | 'failed'}`;
  readonly paymentHash: Uint8Array;
  /** The restricted API token that made the payment. */
  readonly tokenId?: number | undefined;
  /** The amount that the invoice received (`invoice.paid`) or lost on chain (`invoice.reversed`). */
  readonly amountMsat?: Msat;
}

/** Called within the database transaction that writes the change. */
export type MoneyListener = (change: MoneyChange) => void;

export function invoiceChange({ saved, state, data }: LiveInvoice['actor']): MoneyChange | undefined {
  const { paymentHash, receivedMsat = 0n } = data;
  const gainMsat = receivedMsat - (saved?.data.receivedMsat ?? 0n);
  if (gainMsat > 0n) return { type: 'invoice.paid', paymentHash, amountMsat: gainMsat };
  if (gainMsat < 0n) return { type: 'invoice.reversed', paymentHash, amountMsat: -gainMsat };
  if (state === saved?.state) return undefined;
  if (state === 'expired') return { type: 'invoice.expired', paymentHash };
  if (state === 'held') return { type: 'invoice.accepted', paymentHash };
  return saved?.state === 'held' ? { type: 'invoice.canceled', paymentHash } : undefined;
}

export function paymentChange(
  { state, data, tokenId }: StoredPayment,
  before: StoredPayment['state'] | undefined,
): MoneyChange | undefined {
  if (state === before || data.purpose !== 'payment' || (state !== 'succeeded' && state !== 'failed')) return undefined;
  return { type: `payment.${state}`, paymentHash: data.paymentHash, tokenId };
}
