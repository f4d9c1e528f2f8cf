import { opcodes, Transaction } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays/compare';
import { equals } from 'uint8arrays/equals';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import { inputSighashes } from '../../../machines/onchain/input-sighashes.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { isKeyPathSignature, p2tr } from '../../../protocols/crypto/taproot.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../../protocols/crypto/witness-signature.ts';
import { txidOf } from '../../../protocols/hex.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
import { keyPathSighashes, type KeyPathSighashes } from '../script/taproot.ts';
import type { Payment } from './coin-selection.ts';
import type { Outpoint, OwnOutput } from './records.ts';

/** The `nSequence` value that signals opt-in RBF (BIP 125). */
export const REPLACEABLE = 0xfffffffd;

/** A wallet output, with the data needed to sign for it. */
export type SigningUtxo = OwnOutput & { readonly script: Uint8Array };
export type SpendableUtxo = SigningUtxo & Outpoint;

/**
 * Builds and signs a transaction. Inputs and outputs are sorted by BIP 69, so that their order does not reveal the
 * change. `lockTime` is the current height, which discourages fee sniping.
 */
export function buildTransaction(
  utxos: readonly SpendableUtxo[],
  outputs: readonly Payment[],
  lockTime: number,
  signer: OnchainSigner,
): Transaction {
  const inputs = [...utxos].sort((a, b) =>
    a.txid === b.txid ? a.outputIndex - b.outputIndex : a.txid < b.txid ? -1 : 1,
  );
  const transaction = unsignedTransaction(
    inputs.map((utxo) => ({ ...utxo, sequence: REPLACEABLE })),
    [...outputs].sort(byAmountAndScript),
    lockTime,
  );
  signInputs(transaction, inputs, signer);
  return transaction;
}

/** Returns a transaction of version 2 without witnesses. Inputs and outputs keep their order. */
export function unsignedTransaction(
  inputs: readonly (Outpoint & { readonly sequence: number })[],
  outputs: readonly Payment[],
  lockTime: number,
): Transaction {
  const transaction = new Transaction();
  transaction.version = 2;
  transaction.locktime = lockTime;
  for (const { txid, outputIndex, sequence } of inputs) transaction.addInput(txidOf(txid), outputIndex, sequence);
  for (const { script, amountSat } of outputs) transaction.addOutput(script, amountSat);
  return transaction;
}

/** An `OnchainSigner`, or the stand-in of a replay, which checks a recorded signature against the UTXO's script. */
export interface InputSigner extends Pick<OnchainSigner, 'isRemote'> {
  signInput(sighash: Uint8Array, utxo: SigningUtxo): ReturnType<OnchainSigner['signInput']>;
}

/**
 * Signs the wallet's inputs, and sets their witnesses: P2WPKH with SIGHASH_ALL (BIP 143), and Taproot by the key path
 * with SIGHASH_DEFAULT (BIP 341). `utxos[i]` is the UTXO spent by input `i`, or undefined if that input is not ours. In
 * that case, a Taproot signature needs the spent output as `others[i]`.
 */
export function signInputs(
  transaction: Transaction,
  utxos: readonly (SigningUtxo | undefined)[],
  signer: InputSigner,
  others: readonly Payment[] = [],
): void {
  const sighashes = inputSighashes(transaction);
  let taprootSighashes: KeyPathSighashes | undefined;
  for (const [index, utxo] of utxos.entries()) {
    if (utxo === undefined) continue;
    if (utxo.isTaproot) {
      taprootSighashes ??= keyPathSighashes(
        transaction,
        utxos.flatMap((own, place) => own ?? others[place] ?? []),
      );
      const sighash = taprootSighashes(index, Transaction.SIGHASH_DEFAULT) as Uint8Array;
      transaction.setWitness(index, keyPathWitness(sighash, utxo, signer));
    } else
      transaction.setWitness(
        index,
        p2wpkhWitness(sighashes(index, scriptCodeOf(utxo.script), utxo.amountSat), utxo, signer),
      );
  }
}

const INVALID_SIGNATURE = 'the signer made a signature that is not valid';

function p2wpkhWitness(sighash: Uint8Array, utxo: SigningUtxo, signer: InputSigner): Uint8Array[] {
  const { signature, publicKey } = signer.signInput(sighash, utxo);
  if (!equals(p2wpkh(publicKey), utxo.script) || !(signer.isRemote || secp256k1.verify(signature, sighash, publicKey)))
    throw new TypeError(INVALID_SIGNATURE);
  return [toWitnessSignature(signature, SIGHASH_ALL), publicKey];
}

function keyPathWitness(sighash: Uint8Array, utxo: SigningUtxo, signer: InputSigner): Uint8Array[] {
  const { signature, publicKey } = signer.signInput(sighash, utxo);
  if (signer.isRemote ? !equals(p2tr(publicKey), utxo.script) : !isKeyPathSignature(signature, sighash, utxo.script))
    throw new TypeError(INVALID_SIGNATURE);
  return [signature];
}

/** BIP 143: the `scriptCode` for a P2WPKH output is the P2PKH script with the same key hash. */
const scriptCodeOf = (p2wpkh: Uint8Array): Uint8Array =>
  Uint8Array.of(opcodes.OP_DUP, opcodes.OP_HASH160, ...p2wpkh.subarray(1), opcodes.OP_EQUALVERIFY, opcodes.OP_CHECKSIG);

function byAmountAndScript(a: Payment, b: Payment): number {
  if (a.amountSat !== b.amountSat) return a.amountSat < b.amountSat ? -1 : 1;
  return compare(a.script, b.script);
}
