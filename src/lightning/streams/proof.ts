/**
 * Exports a proof of the total paid over a stream channel. The proof needs no payment history, because the payer's
 * latest signature covers the whole total.
 */
import type { StreamTerms, Voucher } from '../../../machines/stream/terms.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { outpointKey } from '../../bitcoin/sweep/sweep.ts';

export const PROOF_FORMAT = 'runnel-stream-proof';

export function formatStreamProof(network: string, terms: StreamTerms, { totalMsat, signature }: Voucher): string {
  const proof = {
    format: PROOF_FORMAT,
    version: 1,
    network,
    channel: outpointKey(terms.outpoint),
    capacitySat: String(terms.capacitySat),
    expiryHeight: terms.expiryHeight,
    payeeKey: hexOf(terms.payeeKey),
    payerKey: hexOf(terms.payerKey),
    refundKey: hexOf(terms.refundKey),
    totalMsat: String(totalMsat),
    signature: hexOf(signature),
  };
  return `${JSON.stringify(proof, undefined, 2)}\n`;
}
