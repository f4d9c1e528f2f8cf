import { opcodes, Transaction } from 'bitcoinjs-lib';
import { compare } from 'uint8arrays/compare';
import { equals } from 'uint8arrays/equals';
import { p2wpkh } from '../../../machines/commitment/scripts.ts';
import { inputSighashes } from '../../../machines/onchain/input-sighashes.ts';
import { secp256k1 } from '../../../protocols/crypto/secp256k1.ts';
import { SIGHASH_ALL, toWitnessSignature } from '../../../protocols/crypto/witness-signature.ts';
import { txidOf } from '../../../protocols/hex.ts';
import type { OnchainSigner } from '../keys/signer-api.ts';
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

/**
 * Signs the wallet's P2WPKH inputs with SIGHASH_ALL (BIP 143), and sets their witnesses. `utxos[i]` is the UTXO spent
 * by input `i`, or undefined if that input is not ours.
 */
export function signInputs(
  transaction: Transaction,
  utxos: readonly (SigningUtxo | undefined)[],
  signer: Pick<OnchainSigner, 'signInput' | 'isRemote'>,
): void {
  const sighashes = inputSighashes(transaction);
  for (const [index, utxo] of utxos.entries()) {
    if (utxo === undefined) continue;
    const sighash = sighashes(index, scriptCodeOf(utxo.script), utxo.amountSat);
    const { signature, publicKey } = signer.signInput(sighash, utxo);
    if (
      !equals(p2wpkh(publicKey), utxo.script) ||
      !(signer.isRemote || secp256k1.verify(signature, sighash, publicKey))
    )
      throw new TypeError('the signer made a signature that is not valid');
    transaction.setWitness(index, [toWitnessSignature(signature, SIGHASH_ALL), publicKey]);
  }
}

/** BIP 143: the `scriptCode` for a P2WPKH output is the P2PKH script with the same key hash. */
const scriptCodeOf = (p2wpkh: Uint8Array): Uint8Array =>
  Uint8Array.of(opcodes.OP_DUP, opcodes.OP_HASH160, ...p2wpkh.subarray(1), opcodes.OP_EQUALVERIFY, opcodes.OP_CHECKSIG);

function byAmountAndScript(a: Payment, b: Payment): number {
  if (a.amountSat !== b.amountSat) return a.amountSat < b.amountSat ? -1 : 1;
  return compare(a.script, b.script);
}
