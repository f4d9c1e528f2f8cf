import type { Transaction } from 'bitcoinjs-lib';
import { REPLACEABLE, unsignedTransaction } from '../../../bitcoin/wallet/transaction-builder.ts';
import type { MeshNode } from './node.ts';

export const DRAIN_FEE_SAT = 10_000n;

/** Returns a transaction that spends all coins of a node, also the fee reserve that its wallet would keep back. */
export function drainingTransaction({ node: { wallet } }: MeshNode, script: Uint8Array): Transaction {
  const coins = wallet.listUnspent();
  const amountSat = coins.reduce((total, coin) => total + coin.amountSat, -DRAIN_FEE_SAT);
  const inputs = coins.map(({ txid, outputIndex }) => ({ txid, outputIndex, sequence: REPLACEABLE }));
  const transaction = unsignedTransaction(inputs, [{ script, amountSat }], 0);
  wallet.signInputs(transaction);
  return transaction;
}
