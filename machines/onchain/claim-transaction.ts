import { opcodes, script, Transaction } from 'bitcoinjs-lib';
import { equals } from 'uint8arrays/equals';
import { hash160 } from '../../protocols/crypto/hash.ts';
import {
  SIGHASH_ALL,
  SIGHASH_SINGLE_ANYONECANPAY,
  toWitnessSignature,
} from '../../protocols/crypto/witness-signature.ts';
import type { Sat } from '../../protocols/units.ts';
import { CommitmentError } from '../commitment/errors.ts';
import { scriptCodeOf } from '../commitment/scripts.ts';
import type { Claim, ClaimWitness } from './claim.ts';
import { inputSighashes } from './input-sighashes.ts';

export interface ClaimOutput {
  readonly script: Uint8Array;
  readonly amountSat: Sat;
}

/** The weight of an input without its witness: outpoint, empty script and sequence. */
const INPUT_WEIGHT = 4 * (32 + 4 + 1 + 4);
/** The maximum size of a signature in a witness: a length byte, the low-S DER encoding and the sighash type. */
const SIGNATURE_SIZE = 1 + 72;
const EMPTY_SIZE = 1;
const EMPTY = new Uint8Array();
const ONE = Uint8Array.of(1);

/** The maximum size of each kind of witness, excluding the element count and the witness script. */
const WITNESS_SIZE: Readonly<Record<ClaimWitness['kind'], number>> = {
  delayed: SIGNATURE_SIZE + EMPTY_SIZE,
  to_remote: SIGNATURE_SIZE,
  anchor: SIGNATURE_SIZE,
  shared_anchor: 0,
  htlc_timeout: SIGNATURE_SIZE + EMPTY_SIZE,
  htlc_success: SIGNATURE_SIZE + 1 + 32,
  htlc_transaction: EMPTY_SIZE + 2 * SIGNATURE_SIZE + 1 + 32,
  revoked_delayed: SIGNATURE_SIZE + 1 + 1,
  revoked_htlc: SIGNATURE_SIZE + 1 + 33,
  stream_closing: 2 * SIGNATURE_SIZE + 1 + 1,
  stream_refund: SIGNATURE_SIZE + EMPTY_SIZE,
  stream_return: SIGNATURE_SIZE,
};

/**
 * Returns the weight of a claim's input, assuming the largest possible witness
 * (BOLT 5, "Appendix A: Expected Weights").
 */
export function claimInputWeight({ witness, witnessScript }: Claim): number {
  const withoutPreimage = witness.kind === 'htlc_transaction' && witness.paymentPreimage === undefined;
  const elements = WITNESS_SIZE[witness.kind] - (withoutPreimage ? 32 : 0);
  const last = witnessScript.length === 0 ? 0 : compactSize(witnessScript.length) + witnessScript.length;
  return INPUT_WEIGHT + 1 + elements + last;
}

export function outputWeight(outputScript: Uint8Array): number {
  return 4 * (8 + compactSize(outputScript.length) + outputScript.length);
}

/** Returns the maximum weight of a transaction that spends these claims and pays to these scripts. */
export function claimTransactionWeight(claims: readonly Claim[], scripts: readonly Uint8Array[]): number {
  // The first term covers the version, the lock time, and the input and output counts. The final 2 covers the segwit
  // marker and flag.
  const frame = 4 * (8 + compactSize(claims.length) + compactSize(scripts.length)) + 2;
  const inputs = claims.reduce((sum, claim) => sum + claimInputWeight(claim), 0);
  return frame + inputs + scripts.reduce((sum, outputScript) => sum + outputWeight(outputScript), 0);
}

/**
 * Returns the `pairedOutput` of each claim that has one. A paired output must have the same index as its claim's input,
 * so the claims with a paired output must come first in `claims`.
 */
export function pairedOutputs(claims: readonly Claim[]): ClaimOutput[] {
  const paired = claims.flatMap(({ pairedOutput }) => pairedOutput ?? []);
  if (claims.slice(0, paired.length).some(({ pairedOutput }) => pairedOutput === undefined)) {
    throw new RangeError('expected the claims with a paired output before all others');
  }
  return paired;
}

/**
 * Returns a locktime that satisfies all claims. Throws `RangeError` if an HTLC transaction was signed with a different
 * locktime.
 */
export function claimLockTime(claims: readonly Claim[]): number {
  const lockTime = claims.reduce((highest, claim) => Math.max(highest, claim.lockTime), 0);
  const signed = claims.find((claim) => claim.pairedOutput !== undefined && claim.lockTime !== lockTime);
  if (signed === undefined) return lockTime;
  throw new RangeError(`expected HTLC transactions of lock time ${lockTime} alone, got one of ${signed.lockTime}`);
}

/** Returns the transaction version that the claims need. */
export const claimVersion = (claims: readonly Claim[]): number =>
  Math.max(2, ...claims.map(({ version = 2 }) => version));

/** Returns the unsigned transaction that spends these claims and pays these outputs, in the given order. */
export function claimTransaction(claims: readonly Claim[], outputs: readonly ClaimOutput[]): Transaction {
  const transaction = new Transaction();
  transaction.version = claimVersion(claims);
  transaction.locktime = claimLockTime(claims);
  for (const { outpoint, sequence } of claims) transaction.addInput(outpoint.txid, outpoint.outputIndex, sequence);
  for (const { script: outputScript, amountSat } of outputs) transaction.addOutput(outputScript, amountSat);
  return transaction;
}

/**
 * Returns the hash that we sign for the claim. The transaction must be complete except for its witnesses. The sighash
 * type is always SIGHASH_ALL, since otherwise anyone could add to the transaction
 * (BOLT 5, "Generation of HTLC Transactions"). When signing several claims in one transaction, pass the same
 * `sighashes` to each call.
 *
 * Throws `RangeError` if the input at `inputIndex` does not belong to the claim. Also throws `RangeError` if the
 * output, sequence or lock time of an HTLC transaction differs from what the peer signed.
 */
export function claimSighash(
  transaction: Transaction,
  inputIndex: number,
  claim: Claim,
  sighashes = inputSighashes(transaction),
): Uint8Array {
  expectPlace(transaction, inputIndex, claim);
  return sighashes(inputIndex, scriptCodeOf(claim.witnessScript), claim.amountSat);
}

/**
 * Returns the complete witness of a claim (BOLT 3, "Commitment Transaction Outputs" and "HTLC-Timeout and HTLC-Success
 * Transactions"). `signature` is our 64-byte signature over `claimSighash`.
 *
 * Throws `CommitmentError` with the code `wrong_preimage` if:
 * - a required preimage is missing,
 * - the preimage does not match the hash in the script, or
 * - a preimage is given for an HTLC-timeout transaction.
 */
export function claimWitness({ witness, witnessScript }: Claim, signature: Uint8Array): Uint8Array[] {
  if (witness.kind === 'shared_anchor') return [];
  const ours = toWitnessSignature(signature, SIGHASH_ALL);
  switch (witness.kind) {
    case 'to_remote':
    case 'anchor':
    case 'stream_return':
      return [ours, witnessScript];
    case 'delayed':
    case 'htlc_timeout':
    case 'stream_refund':
      return [ours, EMPTY, witnessScript];
    case 'htlc_success':
      expectPreimage(witnessScript, witness.paymentPreimage);
      return [ours, witness.paymentPreimage, witnessScript];
    case 'htlc_transaction': {
      if (isReceived(witnessScript)) expectPreimage(witnessScript, witness.paymentPreimage);
      else expectNoPreimage(witness.paymentPreimage);
      const theirs = toWitnessSignature(witness.remoteSignature, SIGHASH_SINGLE_ANYONECANPAY);
      return [EMPTY, theirs, ours, witness.paymentPreimage ?? EMPTY, witnessScript];
    }
    case 'revoked_delayed':
      return [ours, ONE, witnessScript];
    case 'revoked_htlc':
      return [ours, witness.revocationPubkey, witnessScript];
    case 'stream_closing':
      return [toWitnessSignature(witness.payerSignature, SIGHASH_SINGLE_ANYONECANPAY), ours, ONE, witnessScript];
  }
}

function expectPlace(transaction: Transaction, inputIndex: number, claim: Claim): void {
  const { outpoint, sequence, pairedOutput, lockTime } = claim;
  const input = transaction.ins[inputIndex];
  const isThere =
    input !== undefined &&
    equals(input.hash, outpoint.txid) &&
    input.index === outpoint.outputIndex &&
    input.sequence === sequence;
  if (!isThere) throw new RangeError(`input ${inputIndex} is not that of the claim`);
  if (pairedOutput === undefined) return;
  const output = transaction.outs[inputIndex];
  const isAsSigned =
    transaction.version === claimVersion([claim]) &&
    transaction.locktime === lockTime &&
    output !== undefined &&
    output.value === pairedOutput.amountSat &&
    equals(output.script, pairedOutput.script);
  if (!isAsSigned)
    throw new RangeError(`output ${inputIndex}, the version or the lock time is not what the peer signed`);
}

function expectPreimage(witnessScript: Uint8Array, paymentPreimage: Uint8Array | undefined): void {
  const hash = paymentHash160(witnessScript);
  if (paymentPreimage?.length === 32 && hash !== undefined && equals(hash160(paymentPreimage), hash)) return;
  throw new CommitmentError('wrong_preimage', 'expected the 32-byte preimage of the payment hash in the script');
}

function expectNoPreimage(paymentPreimage: Uint8Array | undefined): void {
  if (paymentPreimage === undefined) return;
  throw new CommitmentError('wrong_preimage', 'expected no preimage for an HTLC-timeout transaction');
}

/**
 * Returns whether this is the script of a received HTLC, from the viewpoint of the commitment's owner. A received
 * HTLC's script checks the expiry, while an offered HTLC's script does not (BOLT 3, "Received HTLC Outputs").
 */
function isReceived(witnessScript: Uint8Array): boolean {
  return script.decompile(witnessScript)?.includes(opcodes.OP_CHECKLOCKTIMEVERIFY) ?? false;
}

/**
 * Finds the payment hash in an HTLC script, between OP_HASH160 and OP_EQUALVERIFY. The script also contains the hash of
 * the revocation key, but the search skips that hash because it is followed by OP_EQUAL.
 */
function paymentHash160(witnessScript: Uint8Array): Uint8Array | undefined {
  const chunks = script.decompile(witnessScript) ?? [];
  const at = chunks.findIndex((chunk, i) => chunk === opcodes.OP_HASH160 && chunks[i + 2] === opcodes.OP_EQUALVERIFY);
  const hash = chunks[at + 1];
  return at < 0 || typeof hash === 'number' ? undefined : hash;
}

/** Returns the number of bytes that `value` takes in Bitcoin's CompactSize encoding. */
function compactSize(value: number): number {
  return value < 0xfd ? 1 : 3;
}
