/** Binds the idempotency key of a payment to the terms of its call. */
import { fromString } from 'uint8arrays';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import type { Msat } from '../../../../protocols/units.ts';
import { firstWayOf } from '../../../common/input/payment-code.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import type { IdempotencyKey } from '../../../lightning/payments/sending/idempotency-keys.ts';
import type { Input } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';

/** The limits and the route are no terms of a key: a payer may change them when it tries again. */
export function keyOf(
  key: string,
  { invoice, amountMsat, quantity = 1, payerNote }: Input<'pay'>,
  tokenId?: number,
): IdempotencyKey {
  // A URI counts as its first way.
  const terms = JSON.stringify([firstWayOf(invoice), amountMsat?.toString(), quantity, payerNote]);
  return { key, tokenId, terms: sha256(fromString(terms)) };
}

/** Starts a payment unless its key has one already. This comes first, since the channels that the call names may be gone. */
export const once = async (
  { payments }: Pick<ApiNode, 'payments'>,
  key: IdempotencyKey | undefined,
  start: () => Promise<PaymentRecord>,
): Promise<PaymentRecord> => (key && payments.paymentOfKey(key)) ?? start();

/** Returns the key of a call without an invoice. `target` has the words that say whom and what the call pays. */
export const keyFor = (
  key: string | undefined,
  target: readonly (string | undefined)[],
  amountMsat: Msat | undefined,
  tokenId: number | undefined,
): IdempotencyKey | undefined =>
  key === undefined ? undefined : keyOf(key, { invoice: target.join(), amountMsat }, tokenId);
