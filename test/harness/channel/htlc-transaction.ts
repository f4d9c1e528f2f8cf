import type { Transaction } from 'bitcoinjs-lib';
import type { BuiltCommitment } from '../../../machines/commitment/commitment-transaction.ts';
import { htlcWitness } from '../../../machines/commitment/signatures.ts';

/** Adds the witness to the HTLC transaction of `built.htlcs[index]`, without the inputs that a node adds for its fee. */
export function completeHtlcTransaction(
  built: BuiltCommitment,
  index: number,
  localSignature: Uint8Array,
  remoteSignature: Uint8Array,
  paymentPreimage?: Uint8Array,
): Transaction {
  const output = built.htlcs[index];
  if (output === undefined) throw new RangeError(`expected an HTLC index below ${built.htlcs.length}, got ${index}`);
  const transaction = output.transaction.clone();
  transaction.setWitness(
    0,
    htlcWitness(built.parameters.format, output, localSignature, remoteSignature, paymentPreimage),
  );
  return transaction;
}
