/** The identifiers under which we store AMP invoices and their receipts. */
import { concat, equals, fromString } from 'uint8arrays';
import { sha256 } from '../../../../protocols/crypto/hash.ts';

/** The tag makes the input longer than a preimage, so no HTLC with such a hash can ever be fulfilled. */
const tagged = (tag: string, bytes: Uint8Array): Uint8Array => sha256(concat([fromString(`runnel/amp/${tag}`), bytes]));

/**
 * Returns the payment hash of a set's receipt. The set id itself would be unsafe, because the payer chooses it. With the
 * hash of an expired order as the set id, a payment of 1 msat would report that order as paid.
 */
export const ampReceiptHash = (setId: Uint8Array): Uint8Array => tagged('set', setId);

/** Returns the payment hash of an AMP invoice. Its HTLCs name it only by its payment secret. */
export const ampInvoiceHash = (paymentSecret: Uint8Array): Uint8Array => tagged('invoice', paymentSecret);

const RANDOM_BYTES = 16;

/**
 * Returns a payment secret whose second half derives from its first. We can therefore refuse a late payment of an AMP
 * invoice even after the invoice has left the database, and do not mistake that payment for a spontaneous one.
 */
export function ampInvoiceSecret(random: Uint8Array): Uint8Array {
  const start = random.subarray(0, RANDOM_BYTES);
  return concat([start, tagged('secret', start).subarray(RANDOM_BYTES)]);
}

export const isAmpInvoiceSecret = (secret: Uint8Array): boolean => equals(secret, ampInvoiceSecret(secret));
