import { Block, Transaction } from 'bitcoinjs-lib';
import { expect, it } from 'vitest';
import { answers as schemas, fetchBlock } from '../../../../src/bitcoin/chain/answers.ts';
import { RpcChain } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { WITNESS_COMMITMENT_PREFIX } from '../../../../src/bitcoin/chain/witness-commitment.ts';
import { systemClock } from '../../../../src/common/runtime/clock.ts';
import { commitmentFeerate } from '../../../../src/lightning/fees/feerates.ts';
import { ChannelPair, fundingDepth, reachConfirming } from '../../../harness/channel/pair.ts';
import { isThorough } from '../../../harness/effort.ts';

function blockOf(witnesses: readonly Uint8Array[][]): Block {
  const coinbase = new Transaction();
  coinbase.addInput(new Uint8Array(32), 0xffffffff);
  coinbase.setWitness(0, [new Uint8Array(32)]);
  const others = witnesses.map((witness, number) => {
    const transaction = new Transaction();
    transaction.version = number % 2 === 0 ? 2 : 0xffffffff;
    transaction.addInput(new Uint8Array(32).fill(1), number);
    for (const _ of [0, 1]) transaction.addOutput(new Uint8Array(22), 1_000n);
    transaction.setWitness(0, witness);
    return transaction;
  });
  const transactions = [coinbase, ...others];
  coinbase.addOutput(Buffer.concat([WITNESS_COMMITMENT_PREFIX, Block.calculateMerkleRoot(transactions, true)]), 0n);
  return Object.assign(new Block(), {
    prevHash: new Uint8Array(32),
    merkleRoot: Block.calculateMerkleRoot(transactions),
    transactions,
  });
}

const blocks: [string, () => Uint8Array[][]][] = [
  ['7,000 ordinary transactions', () => Array.from({ length: 7_000 }, () => [new Uint8Array(72), new Uint8Array(33)])],
  ['one witness item of 3.998 MB', () => [[new Uint8Array(3_998_000)]]],
  ['500,003 witness items', () => [Array.from({ length: 500_003 }, () => new Uint8Array())]],
  ['3,998,000 witness items', () => [Array.from({ length: 3_998_000 }, () => new Uint8Array())]],
];

it.each(isThorough ? blocks : blocks.slice(1, 2))('reads a block with %s', async (_name, witnesses) => {
  const block = blockOf(witnesses());
  const hex = Buffer.from(block.toBuffer()).toString('hex');
  const { transactions } = await fetchBlock({ call: async () => JSON.parse(JSON.stringify(hex)) }, block.getId(), 1);
  expect(transactions).toHaveLength(block.transactions!.length);
});

it('a channel that a coinbase funds is not ready before that is mature', () => {
  const pair = new ChannelPair();
  reachConfirming(pair);
  pair.bob.send({ ...fundingDepth(pair, 3), transactionIndex: 0 });
  expect(pair.bob.data.localReady).toBe(false);
});

it('has a feerate for commitments on a signet without estimates', async () => {
  const answers: Record<string, unknown> = {
    estimatesmartfee: { errors: ['Insufficient data or no feerate found'], blocks: 0 },
    getblockchaininfo: { chain: 'signet', blocks: 1, bestblockhash: '0'.repeat(64) },
    getmempoolinfo: { mempoolminfee: 0.000001 },
  };
  const chain = new RpcChain({ rpc: { call: async (method) => answers[method] }, clock: systemClock });
  expect(await chain.floorFeeratePerKw()).toBe(253);
  await expect(commitmentFeerate(chain)).resolves.toBeGreaterThanOrEqual(253);
});

it('checks hex of any length', () => {
  const hex = 'ab'.repeat(8_000_000);
  expect([hex, '', `${hex}a`, `${hex}aG`].map((text) => schemas.hex.safeParse(text).success)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

it("takes the mempool's floor for a missing estimate on test networks, and not on mainnet", async () => {
  const on = (network: string): RpcChain => {
    const answers: Record<string, unknown> = {
      estimatesmartfee: { blocks: 0 },
      getblockchaininfo: { chain: network, blocks: 1, bestblockhash: '0'.repeat(64) },
      getmempoolinfo: { mempoolminfee: 0.00002 },
    };
    return new RpcChain({ rpc: { call: async (method) => answers[method] }, clock: systemClock });
  };
  for (const network of ['signet', 'test', 'testnet4']) expect(await on(network).feeratePerKw(6)).toBe(500);
  await expect(on('main').feeratePerKw(6)).rejects.toMatchObject({ code: 'fee_estimate_unavailable' });
  expect([await commitmentFeerate(on('main'), 900), await commitmentFeerate(on('main'), 253)]).toEqual([900, 625]);
});
