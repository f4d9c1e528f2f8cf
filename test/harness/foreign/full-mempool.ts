/** Keeps the mempool of a real bitcoind full for as long as a test runs. */
import { Transaction } from 'bitcoinjs-lib';
import { z } from 'zod';
import type { ChainRpc } from '../../../src/bitcoin/chain/chain.ts';
import { transactionsAt } from '../../../src/devnet/cluster/chain/blocks.ts';
import { faucetOutput, faucetScript } from '../../../src/devnet/cluster/chain/faucet.ts';

/** The filling pays 5 sat/vB, so no block takes it, and the mempool then asks for 6 sat/vB. */
export const FULL_MEMPOOL_ARGS = ['-maxmempool=5', '-blockmintxfee=0.000055'];
const FILLING_SAT_PER_VBYTE = 5;
const FLOOR_SAT_PER_VBYTE = 6;
const OUTPUTS = 2_000;
const OUTPUT_SAT = 330n;

/** Tells whether the mempool refuses all that pays as little as the filling. */
export async function isFull(rpc: ChainRpc): Promise<boolean> {
  const { mempoolminfee } = z.object({ mempoolminfee: z.number() }).parse(await rpc.call('getmempoolinfo'));
  return Math.round(mempoolminfee * 1e5) >= FLOOR_SAT_PER_VBYTE;
}

/** Spends the faucet's first rewards until bitcoind evicts a transaction. It must have `FULL_MEMPOOL_ARGS`. */
export async function fillMempool(rpc: ChainRpc): Promise<void> {
  for (let height = 1; !(await isFull(rpc)); height++) {
    const [reward] = await transactionsAt(rpc, height);
    const filling = new Transaction();
    filling.addInput(reward!.getHash(), 0);
    filling.setWitness(0, [faucetScript]);
    for (let output = 0; output < OUTPUTS; output++) filling.addOutput(faucetOutput, OUTPUT_SAT);
    // Each pays a little more than the last, so that none is refused.
    const feeSat = BigInt(filling.virtualSize() * FILLING_SAT_PER_VBYTE + height);
    filling.outs[0]!.value += reward!.outs[0]!.value - BigInt(OUTPUTS) * OUTPUT_SAT - feeSat;
    await rpc.call('sendrawtransaction', [filling.toHex(), 0]);
  }
}
