import { concat } from 'uint8arrays/concat';
import type { Voucher } from '../../../machines/stream/terms.ts';
import { StreamError } from './errors.ts';

/** A payment as bytes: its kind, the total in msat (8 bytes, the highest first), and the signature (64 bytes). */
export const PAYMENT_LENGTH = 73;

const KINDS = ['payment', 'close'] as const;
export type PaymentKind = (typeof KINDS)[number];

export function writePayment(kind: PaymentKind, { totalMsat, signature }: Voucher): Uint8Array {
  const total = new Uint8Array(8);
  new DataView(total.buffer).setBigUint64(0, totalMsat);
  return concat([Uint8Array.of(KINDS.indexOf(kind)), total, signature]);
}

/** Throws `StreamError` `payment_malformed`. */
export function readPayment(bytes: Uint8Array): Voucher & { readonly kind: PaymentKind } {
  const kind = KINDS[bytes[0] ?? KINDS.length];
  if (bytes.length !== PAYMENT_LENGTH || kind === undefined) {
    throw new StreamError('payment_malformed', `expected a payment of ${PAYMENT_LENGTH} bytes, got ${bytes.length}`);
  }
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  return { kind, totalMsat: view.getBigUint64(1), signature: bytes.slice(9) };
}
