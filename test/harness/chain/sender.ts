/** Somebody outside the nodes, who sends deposits and replaces them. Anybody can spend this sender's UTXOs. */
import { Transaction } from 'bitcoinjs-lib';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import type { ChainRpc } from '../../../src/bitcoin/chain/chain.ts';

const WITNESS_SCRIPT = Uint8Array.of(0x52);
export const SENDER_SCRIPT = Uint8Array.of(0, 32, ...sha256(WITNESS_SCRIPT));

export interface Paid {
  readonly script: Uint8Array;
  readonly amountSat: bigint;
}

/** Spends one output of `parent`. The first output is the sender's change. */
export function paymentFrom(
  parent: Transaction,
  payments: readonly Paid[],
  { feeSat = 200n, index = 0, version = 2 } = {},
) {
  const transaction = new Transaction();
  transaction.version = version;
  transaction.setWitness(transaction.addInput(parent.getHash(), index, 0xfffffffd), [WITNESS_SCRIPT]);
  const paidSat = payments.reduce((sum, { amountSat }) => sum + amountSat, feeSat);
  transaction.addOutput(SENDER_SCRIPT, parent.outs[index]!.value - paidSat);
  for (const { script, amountSat } of payments) transaction.addOutput(script, amountSat);
  return transaction;
}

/** Returns the feerate of a mempool transaction together with its ancestors, in sat/vB. */
export async function packageFeerate(rpc: ChainRpc, txid: string): Promise<number> {
  const { fees, ancestorsize } = (await rpc.call('getmempoolentry', [txid])) as {
    fees: { ancestor: number };
    ancestorsize: number;
  };
  return (fees.ancestor * 1e8) / ancestorsize;
}

export async function sent(rpc: ChainRpc, transaction: Transaction): Promise<Transaction> {
  await rpc.call('sendrawtransaction', [transaction.toHex(), 0]);
  return transaction;
}
