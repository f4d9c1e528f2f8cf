/** Taproot spends by the key path (BIP 341). Spends by a script path (BIP 342) are not implemented. */
import { Transaction, type TxInput } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { fromString } from 'uint8arrays/from-string';
import { uint64 } from '../../../machines/commitment/transaction-hash.ts';
import { outpoint, uint32, withLength } from '../../../machines/onchain/input-sighashes.ts';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { taggedHash } from '../../../protocols/offer/merkle.ts';
import type { Sat } from '../../../protocols/units.ts';
import type { ScriptError } from './errors.ts';

const { SIGHASH_DEFAULT, SIGHASH_ALL, SIGHASH_NONE, SIGHASH_SINGLE, SIGHASH_ANYONECANPAY } = Transaction;
const HASH_TYPES: ReadonlySet<number> = new Set([
  SIGHASH_DEFAULT,
  ...[SIGHASH_ALL, SIGHASH_NONE, SIGHASH_SINGLE].flatMap((type) => [type, type | SIGHASH_ANYONECANPAY]),
]);
const SIGNATURE_BYTES = 64;
const ANNEX_TAG = 0x50;
const EPOCH = 0;
const EVEN_Y = 2;

const tapSighash = taggedHash(fromString('TapSighash'));

export interface SpentOutput {
  readonly script: Uint8Array;
  readonly amountSat: Sat;
}

/**
 * Returns the hash that an input's key-path signature covers. Returns undefined for an unknown `hashType`, and for
 * SIGHASH_SINGLE without an output at the input's index. Throws `RangeError` if there is no such input.
 */
export type KeyPathSighashes = (inputIndex: number, hashType: number, annex?: Uint8Array) => Uint8Array | undefined;

/**
 * Precomputes the parts of the sighash that all inputs share (BIP 341, "Common signature message"). `spent[i]` is the
 * output that input i spends. After this call, only the transaction's witnesses may change.
 *
 * We avoid bitcoinjs-lib's `hashForWitnessV1` because it hashes the whole transaction again for each input.
 */
export function keyPathSighashes(
  { version, ins, outs, locktime }: Transaction,
  spent: readonly SpentOutput[],
): KeyPathSighashes {
  if (spent.length !== ins.length) throw new RangeError(`expected ${ins.length} spent outputs, got ${spent.length}`);
  const outputs = outs.map(({ value, script }) => concat([uint64(value), ...withLength(script)]));
  const allOutputs = sha256(concat(outputs));
  const allInputs = [
    ins.flatMap(outpoint),
    spent.map(({ amountSat }) => uint64(amountSat)),
    spent.flatMap(({ script }) => withLength(script)),
    ins.map(({ sequence }) => uint32(sequence)),
  ].map((parts) => sha256(concat(parts)));

  return (inputIndex, hashType, annex) => {
    const [input, utxo, output] = [ins[inputIndex], spent[inputIndex], outputs[inputIndex]];
    if (input === undefined || utxo === undefined) {
      throw new RangeError(`expected one of ${ins.length} inputs, got input ${inputIndex}`);
    }
    if (!HASH_TYPES.has(hashType)) return undefined;
    const anyoneCanPay = (hashType & SIGHASH_ANYONECANPAY) !== 0;
    const outputsMode = hashType & ~SIGHASH_ANYONECANPAY;
    const message: Uint8Array[] = [Uint8Array.of(EPOCH, hashType), uint32(version), uint32(locktime)];
    if (!anyoneCanPay) message.push(...allInputs);
    if (outputsMode !== SIGHASH_NONE && outputsMode !== SIGHASH_SINGLE) message.push(allOutputs);
    const spendType = Uint8Array.of(annex === undefined ? 0 : 1);
    message.push(spendType, ...(anyoneCanPay ? oneInput(input, utxo) : [uint32(inputIndex)]));
    if (annex !== undefined) message.push(sha256(concat(withLength(annex))));
    if (outputsMode === SIGHASH_SINGLE) {
      if (output === undefined) return undefined;
      message.push(sha256(output));
    }
    return tapSighash(concat(message));
  };
}

function oneInput(input: TxInput, { amountSat, script }: SpentOutput): Uint8Array[] {
  return [...outpoint(input), uint64(amountSat), ...withLength(script), uint32(input.sequence)];
}

/** Returns the annex of a Taproot input's witness, if it has one (BIP 341, "Script validation rules"). */
export function annexOf(witness: readonly Uint8Array[]): Uint8Array | undefined {
  const last = witness.at(-1);
  return witness.length >= 2 && last?.[0] === ANNEX_TAG ? last : undefined;
}

/**
 * Returns why `witness` does not spend the Taproot output of the 32-byte `outputKey`, or undefined if it does (BIP 341,
 * "Script validation rules" and "Taproot key path spending signature validation").
 */
export function verifyKeyPath(
  outputKey: Uint8Array,
  witness: readonly Uint8Array[],
  inputIndex: number,
  sighashes: KeyPathSighashes,
): ScriptError | undefined {
  const [signature] = witness;
  if (signature === undefined) return 'WITNESS_PROGRAM_WITNESS_EMPTY';
  const annex = annexOf(witness);
  if (witness.length > (annex === undefined ? 1 : 2)) return 'TAPROOT_SCRIPT_PATH';
  if (signature.length !== SIGNATURE_BYTES && signature.length !== SIGNATURE_BYTES + 1) return 'SCHNORR_SIG_SIZE';
  const explicitType = signature[SIGNATURE_BYTES];
  // Otherwise anybody could append a zero to a signature, which would change the wtxid and lower the feerate.
  if (explicitType === SIGHASH_DEFAULT) return 'SCHNORR_SIG_HASHTYPE';
  const hash = sighashes(inputIndex, explicitType ?? SIGHASH_DEFAULT, annex);
  if (hash === undefined) return 'SCHNORR_SIG_HASHTYPE';
  const publicKey = Uint8Array.of(EVEN_Y, ...outputKey);
  return secp256k1.verifySchnorr(signature.subarray(0, SIGNATURE_BYTES), hash, publicKey) ? undefined : 'SCHNORR_SIG';
}
