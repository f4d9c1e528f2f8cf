import { compare } from 'uint8arrays/compare';
import { SIGHASH_ALL, toWitnessSignature } from '../../protocols/crypto/witness-signature.ts';
import { fundingScript, p2wsh } from './scripts.ts';

/** The scripts of a funding output. `scriptPubkey` is the P2WSH of `witnessScript`. */
export interface FundingOutput {
  readonly witnessScript: Uint8Array;
  readonly scriptPubkey: Uint8Array;
}

/** A funding public key (33 bytes) and a signature by that key (64 bytes), for spending the funding output. */
export interface FundingSignature {
  readonly fundingPubkey: Uint8Array;
  readonly signature: Uint8Array;
}

/**
 * Returns the funding output for two funding keys, which may be passed in either order (BOLT 3, "Funding Transaction
 * Output").
 */
export function fundingOutput(fundingPubkeyA: Uint8Array, fundingPubkeyB: Uint8Array): FundingOutput {
  const witnessScript = fundingScript(fundingPubkeyA, fundingPubkeyB);
  return { witnessScript, scriptPubkey: p2wsh(witnessScript) };
}

/** Returns the witness that spends the funding output, for either a commitment or a closing transaction. */
export function fundingWitness(a: FundingSignature, b: FundingSignature): Uint8Array[] {
  const ordered = compare(a.fundingPubkey, b.fundingPubkey) < 0 ? [a, b] : [b, a];
  return [
    new Uint8Array(),
    ...ordered.map(({ signature }) => toWitnessSignature(signature, SIGHASH_ALL)),
    fundingScript(a.fundingPubkey, b.fundingPubkey),
  ];
}
