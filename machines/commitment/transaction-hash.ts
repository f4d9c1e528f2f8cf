import type { Transaction, TxInput, TxOutput } from 'bitcoinjs-lib';
import { concat } from 'uint8arrays/concat';
import { hash256 } from '../../protocols/crypto/hash.ts';
import { SIGHASH_ALL } from '../../protocols/crypto/witness-signature.ts';
import type { Sat } from '../../protocols/units.ts';

/*
 * Fast hash functions for transactions with a single input. All commitment, HTLC and closing transactions of BOLT 3
 * have a single input. The results are the same as from `Transaction.getHash` and `hashForWitnessV0` in bitcoinjs-lib,
 * but those functions take several times as long. Speed matters because we hash every commitment twice, and also hash
 * each of its HTLC transactions.
 */

const ZERO_HASH = new Uint8Array(32);

/** Returns the transaction's id in internal byte order, the reverse of how it is displayed. */
export function transactionHash(transaction: Transaction): Uint8Array {
  return hash256(
    concat([
      uint32(transaction.version),
      compactSize(1),
      outpoint(onlyInput(transaction)),
      compactSize(0),
      uint32(onlyInput(transaction).sequence),
      compactSize(transaction.outs.length),
      serializeOutputs(transaction.outs),
      uint32(transaction.locktime),
    ]),
  );
}

/**
 * Returns the sighash of the transaction's only input (BIP 143). The input must spend a P2WSH output of `amountSat`.
 * With `SIGHASH_SINGLE_ANYONECANPAY` the signature covers only the first output.
 */
export function witnessSighash(
  transaction: Transaction,
  witnessScript: Uint8Array,
  amountSat: Sat,
  sighashType: number,
): Uint8Array {
  const input = onlyInput(transaction);
  const all = sighashType === SIGHASH_ALL;
  const sequence = uint32(input.sequence);
  return hash256(
    concat([
      uint32(transaction.version),
      all ? hash256(outpoint(input)) : ZERO_HASH,
      all ? hash256(sequence) : ZERO_HASH,
      outpoint(input),
      compactSize(witnessScript.length),
      witnessScript,
      uint64(amountSat),
      sequence,
      hash256(serializeOutputs(all ? transaction.outs : transaction.outs.slice(0, 1))),
      uint32(transaction.locktime),
      uint32(sighashType),
    ]),
  );
}

function onlyInput(transaction: Transaction): TxInput {
  const [input] = transaction.ins;
  if (input === undefined || transaction.ins.length !== 1) {
    throw new RangeError(`expected a transaction with one input, got ${transaction.ins.length}`);
  }
  return input;
}

function outpoint({ hash, index }: TxInput): Uint8Array {
  return concat([hash, uint32(index)]);
}

function serializeOutputs(outputs: readonly TxOutput[]): Uint8Array {
  return concat(outputs.flatMap(({ value, script }) => [uint64(value), compactSize(script.length), script]));
}

function compactSize(value: number): Uint8Array {
  if (value < 0xfd) return Uint8Array.of(value);
  return Uint8Array.of(0xfd, value & 0xff, value >> 8);
}

function uint32(value: number): Uint8Array {
  return Uint8Array.of(value, value >>> 8, value >>> 16, value >>> 24);
}

export function uint64(value: bigint): Uint8Array {
  const bytes = new Uint8Array(8);
  new DataView(bytes.buffer).setBigUint64(0, value, true);
  return bytes;
}
