import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { spendableMsat } from '../../../machines/stream/terms.ts';
import { VoucherHashes } from '../../../machines/stream/voucher-hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';

const hashes = new WeakMap<StreamTerms, VoucherHashes>();

/**
 * Returns whether the voucher has a valid signature by the channel's payer. The payee needs that signature to claim the
 * total.
 */
export function isSigned(terms: StreamTerms, { totalMsat, signature }: Voucher): boolean {
  if (totalMsat > spendableMsat(terms)) return false;
  const known = hashes.get(terms) ?? new VoucherHashes(terms);
  hashes.set(terms, known);
  return secp256k1.verify(signature, known.of(totalMsat), terms.payerKey);
}
