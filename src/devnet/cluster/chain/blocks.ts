/** Reads blocks and the mempool by calls that the embedded chain and a bitcoind both answer. */
import { Block, Transaction } from 'bitcoinjs-lib';
import { z } from 'zod';
import type { Sat } from '../../../../protocols/units.ts';
import { btcToSat } from '../../../bitcoin/chain/amounts.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';

export interface WaitingTransaction {
  readonly txid: string;
  readonly feeSat: Sat;
  readonly vsize: number;
  /** The waiting transactions whose outputs this one spends. */
  readonly parents: readonly string[];
}

const mempoolAnswer = z.record(
  z.string(),
  z.object({
    vsize: z.int(),
    ancestorcount: z.int(),
    fees: z.object({ base: z.number() }),
    depends: z.array(z.string()),
  }),
);

export async function heightOf(rpc: ChainRpc): Promise<number> {
  return z.int().parse(await rpc.call('getblockcount'));
}

export async function hashAt(rpc: ChainRpc, height: number): Promise<string> {
  return z.string().parse(await rpc.call('getblockhash', [height]));
}

/** Returns the transactions of a block, with the coinbase first. */
export async function transactionsAt(rpc: ChainRpc, height: number): Promise<readonly Transaction[]> {
  const hex = z.string().parse(await rpc.call('getblock', [await hashAt(rpc, height), 0]));
  return Block.fromHex(hex).transactions ?? [];
}

/** Returns the mempool, with each transaction after its parents. */
export async function mempoolOf(rpc: ChainRpc): Promise<WaitingTransaction[]> {
  return Object.entries(mempoolAnswer.parse(await rpc.call('getrawmempool', [true])))
    .sort(([, a], [, b]) => a.ancestorcount - b.ancestorcount)
    .map(([txid, { vsize, fees, depends }]) => ({ txid, vsize, feeSat: btcToSat(fees.base) ?? 0n, parents: depends }));
}

export async function waitingTransaction(rpc: ChainRpc, txid: string): Promise<Transaction> {
  return Transaction.fromHex(z.string().parse(await rpc.call('getrawtransaction', [txid])));
}
