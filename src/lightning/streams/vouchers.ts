import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { spendableMsat } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';

const hashes = new WeakMap<StreamTerms, VoucherHashes>();

/** Whether the payer of the channel has signed for this total, so that its payee can claim it. */
export function isSigned(terms: StreamTerms, { totalMsat, signature }: Voucher): boolean {
  if (totalMsat > spendableMsat(terms)) return false;
  const known = hashes.get(terms) ?? new VoucherHashes(terms);
  hashes.set(terms, known);
  return secp256k1.verify(signature, known.of(totalMsat), terms.payerKey);
}
