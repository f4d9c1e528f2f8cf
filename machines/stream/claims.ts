import type { Claim } from '../onchain/claim.ts';
import { returnScript, scriptHashOutput, streamScript } from './script.ts';
import type { StreamTerms, Voucher } from './terms.ts';
import { CLOSING_SEQUENCE, VoucherHashes } from './voucher-hash.ts';

/**
 * Returns the payee's claim on the funding output. This claim closes the stream channel and collects the total that the
 * payer signed. The on-chain fee comes out of that total. The payee's key is derived from `payeeSalt`.
 */
export function closingClaim(
  terms: StreamTerms,
  { totalMsat, signature: payerSignature }: Voucher,
  payeeSalt: Uint8Array,
): Claim {
  return {
    outpoint: terms.outpoint,
    amountSat: terms.capacitySat,
    witnessScript: streamScript(terms),
    sequence: CLOSING_SEQUENCE,
    lockTime: 0,
    witness: { kind: 'stream_closing', payeeSalt, payerSignature },
    pairedOutput: {
      script: scriptHashOutput(returnScript(terms.refundKey)),
      amountSat: new VoucherHashes(terms).returnSat(totalMsat),
    },
    isContested: true,
    deadline: terms.expiryHeight,
  };
}

/**
 * Returns the claim that refunds the stream channel's whole capacity to the payer. The claim becomes valid at the
 * expiry height, provided that the payee has not closed the channel.
 */
export function refundClaim(terms: StreamTerms): Claim {
  return {
    outpoint: terms.outpoint,
    amountSat: terms.capacitySat,
    witnessScript: streamScript(terms),
    sequence: CLOSING_SEQUENCE,
    lockTime: terms.expiryHeight,
    witness: { kind: 'stream_refund' },
    pairedOutput: undefined,
    isContested: true,
    deadline: undefined,
  };
}

/** Returns the payer's claim on its change output in the payee's closing transaction. */
export function returnClaim(refundKey: Uint8Array, output: Pick<Claim, 'outpoint' | 'amountSat'>): Claim {
  return {
    ...output,
    witnessScript: returnScript(refundKey),
    sequence: 1,
    lockTime: 0,
    witness: { kind: 'stream_return' },
    pairedOutput: undefined,
    isContested: false,
    deadline: undefined,
  };
}
