import type { Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { sha256 } from '../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import {
  SIGHASH_ALL,
  SIGHASH_SINGLE_ANYONECANPAY,
  toWitnessSignature,
} from '../../protocols/crypto/witness-signature.ts';
import { type BuiltCommitment, commitmentFundingScript, type HtlcOutput } from './commitment-transaction.ts';
import { CommitmentError } from './errors.ts';
import { FORMATS } from './formats.ts';
import { fundingWitness } from './funding.ts';
import type { CommitmentFormat } from './spec.ts';
import { witnessSighash } from './transaction-hash.ts';

/** Returns the hash that both funding keys sign for a commitment transaction. */
export function commitmentSighash(built: BuiltCommitment): Uint8Array {
  const { parameters, transaction } = built;
  return witnessSighash(transaction, commitmentFundingScript(parameters), parameters.fundingSatoshis, SIGHASH_ALL);
}

/**
 * Returns the sighash of the HTLC transaction for `built.htlcs[index]`. The sighash depends on `signer`:
 * - `remote`: the hash for the `htlc_signature` in `commitment_signed`.
 * - `local`: the hash that the commitment's owner signs with SIGHASH_ALL. This hash is valid only if the owner adds no
 *   inputs or outputs.
 */
export function htlcSighash(built: BuiltCommitment, index: number, signer: 'local' | 'remote'): Uint8Array {
  const { transaction, witnessScript, amountSat } = htlcAt(built, index);
  const sighashType = signer === 'local' ? SIGHASH_ALL : remoteHtlcSighashType(built.parameters.format);
  return witnessSighash(transaction, witnessScript, amountSat, sighashType);
}

/**
 * Returns the sighash type of the `htlc_signature`s. Formats with anchors use SIGHASH_SINGLE|SIGHASH_ANYONECANPAY, so
 * that the commitment's owner can add inputs and outputs to pay the fee.
 */
export function remoteHtlcSighashType(format: CommitmentFormat): number {
  return FORMATS[format].anchors === 'none' ? SIGHASH_ALL : SIGHASH_SINGLE_ANYONECANPAY;
}

/**
 * Verifies the signatures in a `commitment_signed` against `built`, which is the recipient's commitment
 * (BOLT 2, "Committing Updates So Far: commitment_signed"). `signature` must be made with the remote funding key.
 * `htlcSignatures` must be made with the remote HTLC key, and follow the order of `built.htlcs`.
 *
 * Returns undefined if all signatures are valid. Otherwise returns an error with one of these codes:
 * - `wrong_htlc_signature_count`
 * - `invalid_commitment_signature`
 * - `invalid_htlc_signature` (the error's details identify the HTLC)
 */
export function verifyCommitmentSignatures(
  built: BuiltCommitment,
  signature: Uint8Array,
  htlcSignatures: readonly Uint8Array[],
): CommitmentError | undefined {
  const { commitmentNumber, htlcs, parameters, keys } = built;
  if (htlcSignatures.length !== htlcs.length) {
    return new CommitmentError(
      'wrong_htlc_signature_count',
      `expected ${htlcs.length} HTLC signatures for commitment ${commitmentNumber}, got ${htlcSignatures.length}`,
      { commitmentNumber, expected: htlcs.length, received: htlcSignatures.length },
    );
  }
  if (!secp256k1.verify(signature, commitmentSighash(built), parameters.remoteFundingPubkey)) {
    return new CommitmentError(
      'invalid_commitment_signature',
      `the signature of commitment ${commitmentNumber} is not valid`,
      { commitmentNumber },
    );
  }
  for (const [index, htlcSignature] of htlcSignatures.entries()) {
    if (secp256k1.verify(htlcSignature, htlcSighash(built, index, 'remote'), keys.remoteHtlcPubkey)) continue;
    const { direction, id } = htlcAt(built, index).htlc;
    return new CommitmentError(
      'invalid_htlc_signature',
      `HTLC signature ${index} of commitment ${commitmentNumber} is not valid: that of the ${direction} HTLC ${id}`,
      { commitmentNumber, index, direction, id },
    );
  }
  return undefined;
}

/**
 * Adds the witness, so that the commitment transaction can be broadcast. Both signatures must be in the 64-byte compact
 * format.
 */
export function completeCommitment(
  built: BuiltCommitment,
  localSignature: Uint8Array,
  remoteSignature: Uint8Array,
): Transaction {
  const { localFundingPubkey, remoteFundingPubkey } = built.parameters;
  return withWitness(
    built.transaction,
    fundingWitness(
      { fundingPubkey: localFundingPubkey, signature: localSignature },
      { fundingPubkey: remoteFundingPubkey, signature: remoteSignature },
    ),
  );
}

/**
 * Returns the witness for the HTLC input of an HTLC transaction. The caller may first add other inputs to the
 * transaction. `localSignature` must be a SIGHASH_ALL signature over the final transaction.
 *
 * Pass `paymentPreimage` only for a received HTLC (HTLC-success). Throws `CommitmentError` with the code
 * `wrong_preimage` if a received HTLC has a missing or wrong preimage, or if a preimage is passed for an offered HTLC.
 */
export function htlcWitness(
  format: CommitmentFormat,
  { htlc, witnessScript }: HtlcOutput,
  localSignature: Uint8Array,
  remoteSignature: Uint8Array,
  paymentPreimage?: Uint8Array,
): Uint8Array[] {
  const fits =
    htlc.direction === 'offered'
      ? paymentPreimage === undefined
      : paymentPreimage?.length === 32 && equals(sha256(paymentPreimage), htlc.paymentHash);
  if (!fits) {
    throw new CommitmentError(
      'wrong_preimage',
      htlc.direction === 'offered'
        ? `expected no preimage for the HTLC-timeout transaction of HTLC ${htlc.id}`
        : `expected the 32-byte preimage of the payment hash of HTLC ${htlc.id}`,
      { direction: htlc.direction, id: htlc.id },
    );
  }
  const empty = new Uint8Array();
  return [
    empty,
    toWitnessSignature(remoteSignature, remoteHtlcSighashType(format)),
    toWitnessSignature(localSignature, SIGHASH_ALL),
    paymentPreimage ?? empty,
    witnessScript,
  ];
}

function withWitness(unsigned: Transaction, witness: Uint8Array[]): Transaction {
  const transaction = unsigned.clone();
  transaction.setWitness(0, witness);
  return transaction;
}

function htlcAt({ htlcs }: BuiltCommitment, index: number): HtlcOutput {
  const output = htlcs[index];
  if (output === undefined) throw new RangeError(`expected an HTLC index below ${htlcs.length}, got ${index}`);
  return output;
}
