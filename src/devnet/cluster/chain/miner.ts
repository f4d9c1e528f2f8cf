/** Mines on the embedded chain or on a bitcoind, and leaves out what pays too little or is withheld. */
import { networks } from 'bitcoinjs-lib';
import { bytesOf } from '../../../../protocols/hex.ts';
import type { ChainRpc } from '../../../bitcoin/chain/chain.ts';
import { ChainRpcError } from '../../../bitcoin/chain/errors.ts';
import { segwitAddress } from '../../../bitcoin/wallet/address.ts';
import { hashAt, heightOf, mempoolOf, transactionsAt, type WaitingTransaction } from './blocks.ts';
import { faucetAddress } from './faucet.ts';

/** The chain answers nobody else during a call, so one call mines no more than this. */
const BLOCKS_A_CALL = 200;
/** This leaves room for header and coinbase in a block of a million. */
const MAX_BLOCK_VSIZE = 990_000;

export class Miner {
  /** The miner takes only what pays this much, alone or with its children. */
  leastFeeratePerKw = 0;
  /** The height of the last block that leaves a transaction out, by its txid. */
  readonly withheld = new Map<string, number>();
  readonly #rpc: ChainRpc;
  readonly #address: string;

  /** The rewards go to `address`, unless `mine` is given another. */
  constructor(rpc: ChainRpc, address = faucetAddress) {
    this.#address = address;
    this.#rpc = rpc;
  }

  async mine(blocks: number, address = this.#address): Promise<void> {
    for (let left = blocks; left > 0;) {
      const isPicky = this.leastFeeratePerKw > 0 || this.withheld.size > 0;
      const count = isPicky ? 1 : Math.min(left, BLOCKS_A_CALL);
      if (isPicky) await this.#mineChosen(address);
      else await this.#rpc.call('generatetoaddress', [count, address]);
      left -= count;
    }
  }

  /** Returns the txids that the block at this height would hold, in its order. */
  choose(mempool: readonly WaitingTransaction[], height: number): string[] {
    const left = new Map(mempool.map((transaction) => [transaction.txid, transaction]));
    const chosen = new Set<string>();
    let room = MAX_BLOCK_VSIZE;
    // A transaction may pay enough once a sibling has paid for their parent, so the search is repeated.
    for (let before = -1; before < chosen.size;) {
      before = chosen.size;
      for (const transaction of left.values()) {
        const group = withAncestors(transaction, left);
        const vsize = group.reduce((sum, each) => sum + each.vsize, 0);
        const feeSat = group.reduce((sum, each) => sum + each.feeSat, 0n);
        if (vsize > room || feeratePerKwOf({ feeSat, vsize }) < this.leastFeeratePerKw) continue;
        if (group.some(({ txid }) => (this.withheld.get(txid) ?? 0) >= height)) continue;
        room -= vsize;
        for (const { txid } of group) {
          chosen.add(txid);
          left.delete(txid);
        }
      }
    }
    return mempool.map(({ txid }) => txid).filter((txid) => chosen.has(txid));
  }

  /** Replaces the last `depth` blocks by as many empty ones and one more. What they held waits for a block again. */
  async reorg(depth: number): Promise<void> {
    const rpc = this.#rpc;
    const tip = await heightOf(rpc);
    const undone: string[] = [];
    for (let height = tip - depth + 1; height <= tip; height++) {
      undone.push(...(await transactionsAt(rpc, height)).slice(1).map((transaction) => transaction.toHex()));
    }
    const first = await hashAt(rpc, tip - depth + 1);
    await rpc.call('invalidateblock', [first]);
    // With the usual address, bitcoind could make the invalid block once more within the same second.
    const unique = segwitAddress(Uint8Array.of(0, 32, ...bytesOf(first)), networks.regtest);
    for (let count = 0; count <= depth; count++) await rpc.call('generateblock', [unique, []]);
    // The chain itself takes back only what the last ten blocks held, and what was valid on the shorter chain.
    for (const hex of undone) {
      await rpc.call('sendrawtransaction', [hex, 0]).catch((error: unknown) => {
        // The mempool may refuse a transaction by now, as after any real reorg.
        if (!(error instanceof ChainRpcError)) throw error;
      });
    }
  }

  async #mineChosen(address: string): Promise<void> {
    const height = (await heightOf(this.#rpc)) + 1;
    const chosen = this.choose(await mempoolOf(this.#rpc), height);
    try {
      await this.#rpc.call('generateblock', [address, chosen]);
    } catch (error) {
      // A node may have replaced a transaction since the mempool was read.
      const waiting = new Set((await mempoolOf(this.#rpc)).map(({ txid }) => txid));
      if (chosen.every((txid) => waiting.has(txid))) throw error;
      return this.#mineChosen(address);
    }
    for (const [txid, untilHeight] of this.withheld) if (untilHeight <= height) this.withheld.delete(txid);
  }
}

export const feeratePerKwOf = ({ feeSat, vsize }: Pick<WaitingTransaction, 'feeSat' | 'vsize'>): number =>
  Number((feeSat * 250n) / BigInt(vsize));

function withAncestors(
  transaction: WaitingTransaction,
  among: ReadonlyMap<string, WaitingTransaction>,
): WaitingTransaction[] {
  const found = new Set([transaction]);
  for (const { parents } of found) {
    for (const parent of parents.flatMap((txid) => among.get(txid) ?? [])) found.add(parent);
  }
  return [...found];
}
