import { describe, expect, it, vi } from 'vitest';
import { BlockPrunedError, NeedsFullNodeError } from '../../../../src/bitcoin/chain/errors.ts';
import { RpcChain } from '../../../../src/bitcoin/chain/rpc-chain.ts';
import { embeddedRpc } from '../../../../src/devnet/regtest/in-process.ts';
import { backendLookup, LOOKUP_TIMEOUT_MS } from '../../../../src/features/audit/on-chain/backend-lookup.ts';
import { output, spend, TestChain } from '../../../harness/chain/fixtures.ts';
import { LightWorld, PAID_HEIGHT, TIP_HEIGHT } from '../../../harness/chain/light-world.ts';

const UNKNOWN = 'ab'.repeat(32);

describe('a lookup over RPC', () => {
  function setUp() {
    const truth = TestChain.funded(1);
    const chain = new RpcChain({ rpc: embeddedRpc(truth.chain), clock: truth.clock });
    return { truth, chain, lookup: backendLookup(chain, truth.clock) };
  }

  it('finds transactions with their witnesses in their own block alone, and tells what is unspent', async () => {
    const { truth, lookup } = setUp();
    const transaction = spend([truth.fund()]);
    const txid = truth.send(transaction);
    const [hash] = truth.mine(2);
    expect(await lookup.status()).toEqual({ network: 'regtest', tipHeight: 103 });
    const block = await lookup.block(102, [UNKNOWN, txid]);
    expect([block.hash, block.transactions.map((each) => each.toHex())]).toEqual([hash, [transaction.toHex()]]);
    expect((await lookup.block(103, [txid])).transactions).toEqual([]);
    expect(await lookup.isUnspent(txid, 0)).toBe(true);
    truth.send(spend([output(transaction, 0, truth.miner)]));
    expect(await lookup.isUnspent(txid, 0)).toBe(false);
  });

  it('says why a block cannot be had', async () => {
    const { chain, lookup } = setUp();
    const because = (text: string) => ({
      code: 'audit_block_unavailable',
      message: expect.stringContaining(text),
      hint: expect.stringContaining('--bitcoind'),
    });
    await expect(lookup.block(500, [])).rejects.toMatchObject(because('does not have block 500'));
    vi.spyOn(chain, 'fetchBlock').mockRejectedValue(new BlockPrunedError(UNKNOWN, 7));
    await expect(lookup.block(7, [])).rejects.toMatchObject(because('has pruned block 7'));
    vi.spyOn(chain, 'blockAt').mockRejectedValue(new NeedsFullNodeError('read so old a block'));
    await expect(lookup.block(7, [])).rejects.toMatchObject(because("below the light node's checkpoint"));
  });

  it('gives up on a backend that does not answer', async () => {
    const { clock } = new TestChain();
    const lookup = backendLookup(new RpcChain({ rpc: { call: () => new Promise(() => {}) }, clock }), clock);
    const answers = Promise.allSettled([lookup.status(), lookup.block(1, []), lookup.isUnspent(UNKNOWN, 0)]);
    await clock.run({ untilMs: clock.now() + LOOKUP_TIMEOUT_MS, maxTimers: 10 });
    const reason = { code: 'chain_unavailable', message: 'the chain backend has not answered within 60 seconds' };
    expect(await answers).toMatchObject([{ reason }, { reason }, { reason }]);
  });
});

it('a lookup on a light node downloads the block, knows no UTXOs, and says if no peer delivers', async () => {
  const world = new LightWorld();
  const peer = world.peer();
  world.start();
  await world.expectTruth();
  const lookup = backendLookup(world.light, world.clock);
  const { hash, block } = world.truth.chain.state.at(PAID_HEIGHT)!;
  const { transaction } = block.transactions[1]!;
  expect(await lookup.status()).toEqual({ network: 'regtest', tipHeight: TIP_HEIGHT });
  const found = await world.outcome(lookup.block(PAID_HEIGHT, [transaction.getId()]));
  expect([found.hash, found.transactions.map((each) => each.toHex())]).toEqual([hash, [transaction.toHex()]]);
  expect(await lookup.isUnspent(transaction.getId(), 0)).toBeUndefined();
  peer.ignores = ({ command }) => command === 'getdata';
  await expect(world.outcome(lookup.block(5, []))).rejects.toMatchObject({ code: 'chain_unavailable' });
});
