import type { Transaction, TxInput } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { hash256 } from '../../protocols/crypto/hash.ts';
import { SIGHASH_ALL } from '../../protocols/crypto/witness-signature.ts';
import type { Sat } from '../../protocols/units.ts';
import { uint64 } from '../commitment/transaction-hash.ts';

/** Returns the SIGHASH_ALL hash of an input. Throws `RangeError` if there is no such input. */
export type InputSighashes = (inputIndex: number, scriptCode: Uint8Array, amountSat: Sat) => Uint8Array;

/**
 * Precomputes the parts of the sighash that all inputs share (BIP 143). After this call, only the transaction's
 * witnesses may change.
 *
 * We avoid bitcoinjs-lib's `hashForWitnessV0` because it hashes the whole transaction again for each input. With a
 * thousand inputs, that takes seconds.
 */
export function inputSighashes({ version, ins, outs, locktime }: Transaction): InputSighashes {
  const head = concat([
    uint32(version),
    hash256(concat(ins.flatMap(outpoint))),
    hash256(concat(ins.map(({ sequence }) => uint32(sequence)))),
  ]);
  const tail = concat([
    hash256(concat(outs.flatMap(({ value, script }) => [uint64(value), ...withLength(script)]))),
    uint32(locktime),
    uint32(SIGHASH_ALL),
  ]);
  return (inputIndex, scriptCode, amountSat) => {
    const input = ins[inputIndex];
    if (input === undefined) throw new RangeError(`expected one of ${ins.length} inputs, got input ${inputIndex}`);
    return hash256(
      concat([head, ...outpoint(input), ...withLength(scriptCode), uint64(amountSat), uint32(input.sequence), tail]),
    );
  };
}

export const outpoint = ({ hash, index }: TxInput): Uint8Array[] => [hash, uint32(index)];

/** Prefixes a script with its length, in Bitcoin's CompactSize encoding. */
export function withLength(script: Uint8Array): Uint8Array[] {
  const { length } = script;
  if (length < 0xfd) return [Uint8Array.of(length), script];
  if (length <= 0xffff) return [Uint8Array.of(0xfd, length, length >>> 8), script];
  return [Uint8Array.of(0xfe), uint32(length), script];
}

export const uint32 = (value: number): Uint8Array => Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24);
