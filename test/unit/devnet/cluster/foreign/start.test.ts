import { describe, expect, it } from 'vitest';
import { heightOf, transactionsAt } from '../../../../../src/devnet/cluster/chain/blocks.ts';
import { Miner } from '../../../../../src/devnet/cluster/chain/miner.ts';
import { inStartOrder } from '../../../../../src/devnet/cluster/foreign/mixed.ts';
import { FIRST_USABLE_HEIGHT } from '../../../../../src/devnet/cluster/foreign/shared-chain.ts';
import { giveCoins } from '../../../../../src/devnet/cluster/funding.ts';
import { layoutOf } from '../../../../../src/devnet/cluster/layout.ts';
import { embeddedRpc } from '../../../../../src/devnet/regtest/in-process.ts';
import { Key, TestChain } from '../../../../harness/chain/fixtures.ts';

describe('the nodes of a mixed cluster', () => {
  it('start with the slowest, and keep their indexes', () => {
    const { nodes } = layoutOf({ nodes: 2, with: ['cln', 'lnd', 'eclair'], topology: 'line', seed: '1' });
    const order = inStartOrder(nodes).map(([index, { name }]) => `${index} ${name}`);
    expect(order).toEqual(['4 erin', '3 dave', '2 carol', '0 alice', '1 bob']);
  });
});

describe('the coins of a mixed cluster', () => {
  const { address } = new Key(2);

  /** Returns how many blocks it took to give so many coins, and the last block. */
  async function give(coins: number) {
    const rpc = embeddedRpc(new TestChain().chain);
    const miner = new Miner(rpc);
    await miner.mine(FIRST_USABLE_HEIGHT);
    await giveCoins({ rpc, mine: (...args) => miner.mine(...args) }, Array<string>(coins).fill(address), true);
    const height = await heightOf(rpc);
    return { blocks: height - FIRST_USABLE_HEIGHT, last: await transactionsAt(rpc, height) };
  }

  it('come in one block', async () => {
    const { blocks, last } = await give(200);
    expect(blocks).toBe(1);
    expect(last.slice(1).map(({ outs }) => outs[0]?.value)).toEqual(Array(200).fill(1_250_000_000n));
  });

  it('are mined if the faucet has too few', async () => {
    expect((await give(201)).blocks).toBe(301);
  });
});
