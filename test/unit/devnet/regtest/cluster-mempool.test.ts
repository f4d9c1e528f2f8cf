/** The expected results come from Bitcoin Core's source and release notes, and not from a running Core. */
// @module-tag long
import type { Transaction } from 'bitcoinjs-lib';
import { describe, expect, it } from 'vitest';
import { chunksOf, weightOf } from '../../../../src/devnet/regtest/mempool/chunks.ts';
import { totals, type MempoolEntry } from '../../../../src/devnet/regtest/mempool/pool.ts';
import { selectTransactions } from '../../../../src/devnet/regtest/miner.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { TestChain, output, spend, type Spendable } from '../../../harness/chain/fixtures.ts';
import { fake } from '../../../harness/fakes.ts';

describe.each(['ancestor', 'cluster'] as const)('the %s mempool', (mempool) => {
  const either = <T>(ancestor: T, cluster: T): T => (mempool === 'cluster' ? cluster : ancestor);
  function setUp() {
    const chain = TestChain.funded(3, { mempool });
    const outputs = (count: number) =>
      Array.from({ length: count }, () => ({ script: chain.miner.script, value: 1_000_000n }));
    const out = (parent: Transaction, index = 0) => output(parent, index, chain.miner);
    function send(inputs: Spendable[], feeSat = 1_000n, numOutputs = 0): Transaction {
      const transaction = spend(inputs, { feeSat, outputs: outputs(numOutputs) });
      chain.send(transaction);
      return transaction;
    }
    function line(from: Spendable, length: number): Spendable {
      return length === 0 ? from : line(out(send([from])), length - 1);
    }
    const submit = (parent: Transaction, child: Transaction): string =>
      chain.call('submitpackage', [parent.toHex(), child.toHex()], 0).package_msg;
    return { chain, out, outputs, send, line, submit };
  }

  it('limits a family of transactions, with or without the carve-out, but lets a member be replaced', () => {
    const { chain, out, send, line } = setUp();
    const parent = send([chain.fund()], 1_000n, 2);
    send([out(parent, 2)]);
    const last = line(out(parent), either(23, 62));
    expect(chain.verdict(spend([last]))).toBe(either('too-long-mempool-chain', 'too-large-cluster'));
    expect(chain.verdict(spend([out(parent, 1)]))).toBe(either('allowed', 'too-large-cluster'));
    expect(chain.verdict(spend([out(parent, 2)], { feeSat: 2_000n }))).toBe('allowed');
  });

  it('counts the size of relatives that are neither ancestors nor descendants only in a cluster', () => {
    const { chain, out, outputs, send } = setUp();
    const [large, small] = [send([chain.fund()], 60_000n, 1_700), send([chain.fund()], 1_000n, 1)];
    send([out(large), out(small)]);
    const verdict = (count: number) =>
      chain.verdict(spend([out(small, 1)], { feeSat: 60_000n, outputs: outputs(count) }));
    expect([1_540, 1_541].map(verdict)).toEqual(['allowed', either('allowed', 'too-large-cluster')]);
  });

  it('judges a replacement by its new inputs and its feerate, or by the feerate diagram', () => {
    const { chain, out, outputs, send } = setUp();
    const coin = chain.fund();
    send([out(send([coin], 200n))], 10_000n);
    const withParent = spend([coin, out(send([chain.fund()]))], { feeSat: 50_000n });
    expect(chain.verdict(withParent)).toBe(either('replacement-adds-unconfirmed', 'allowed'));
    const slower = spend([coin], { feeSat: 12_000n, outputs: outputs(20) });
    expect(chain.verdict(slower)).toBe(either('allowed', 'replacement-failed'));
    expect(chain.verdict(spend([coin], { feeSat: 10_200n }))).toBe('insufficient fee');
  });

  it('lets a replacement evict 100 transactions, or conflict with 100 clusters', () => {
    const { chain, out, send, line } = setUp();
    const parent = send([chain.fund()], 10_000n, 100);
    chain.mine();
    const coins = parent.outs.map((_, index) => out(parent, index));
    for (const coin of coins) line(coin, coin.index === 0 ? 2 : 1);
    const tooMany = 'too many potential replacements';
    const verdict = (count: number) => chain.verdict(spend(coins.slice(0, count), { feeSat: 500_000n }));
    expect([100, 101].map(verdict)).toEqual([either(tooMany, 'allowed'), tooMany]);
  });

  it('lets a package replace a long line, or pay all for a version 2 parent, only in a cluster', () => {
    const { chain, out, line, submit } = setUp();
    const coin = chain.fund();
    line(coin, 3);
    const results = [spend([coin], { feeSat: 200n }), spend([chain.fund()], { feeSat: 0n })].map((parent) =>
      submit(parent, spend([out(parent)], { feeSat: 9_000n })),
    );
    const refused = [expect.stringContaining('package RBF failed'), 'transaction failed'];
    expect(results).toEqual(either(refused, ['success', 'success']));
  });

  it('mines two children that pay for their parent together only as a chunk', () => {
    const { chain, out, send } = setUp();
    const parent = send([chain.fund()], 200n, 1);
    for (const index of [0, 1]) send([out(parent, index)], 2_000n);
    expect(selectTransactions(chain.chain.mempool, 10_000n).transactions).toHaveLength(either(0, 3));
  });

  it('evicts a child that cannot pay for both of its parents only as a chunk', () => {
    const { chain, out, send } = setUp();
    send([out(send([chain.fund()], 200n)), out(send([chain.fund()], 200n))], 3_000n);
    send([chain.fund()], 2_000n);
    chain.chain.setFloor(11_000n);
    expect(chain.chain.mempool.size).toBe(either(4, 1));
  });

  if (mempool === 'cluster') {
    it('keeps its limits for a package, and after a reorg', () => {
      const { chain, out, line, submit } = setUp();
      const confirmed = line(chain.fund(), 2);
      const [hash] = chain.mine();
      const parent = spend([line(confirmed, 63)], { feeSat: 0n });
      expect(submit(parent, spend([out(parent)]))).toBe('too-large-cluster');
      chain.call('invalidateblock', hash);
      expect(chain.chain.mempool.size).toBe(64);
    });
  }
});

it.each([
  [{ mempool: 'big' }, 'mempool: expected ancestor or cluster, got big'],
  [{ mempool: 'cluster', chain: 'bitcoind', processes: true }, 'a bitcoind has its own mempool rules'],
])('starts no test mesh with %j', async (options, message) => {
  await expect(startMesh({ nodes: ['alice'], ...(options as object) })).rejects.toThrow(message);
});

it('makes each chunk as good as any set that could be mined in its place', () => {
  const random = new Seeded('chunks');
  for (let run = 0; run < 300; run++) {
    let left = Array.from({ length: 8 }, (_, id): MempoolEntry => {
      const spends = [...Array(id).keys()].filter(() => random.chance(30)).map((parent) => `${parent}:${id}`);
      const transaction = { txid: `${id}`, spends };
      return fake({ transaction, feeSat: BigInt(random.below(40)), weight: random.between(1, 6) });
    });
    const isMinable = (set: readonly MempoolEntry[]) =>
      set.every(({ transaction: { txid, spends } }, place) =>
        left.every(
          (each) => !spends.includes(`${each.transaction.txid}:${txid}`) || set.slice(0, place).includes(each),
        ),
      );
    const feerate = (set: readonly MempoolEntry[]) => Number(totals(set).feeSat) / weightOf(set);
    for (const { entries } of chunksOf(random.shuffled(left))) {
      const sets = Array.from({ length: 2 ** left.length - 1 }, (_, bits) =>
        left.filter((_, i) => ((bits + 1) >> i) & 1),
      );
      expect([isMinable(entries), feerate(entries)]).toEqual([true, Math.max(...sets.filter(isMinable).map(feerate))]);
      left = left.filter((each) => !entries.includes(each));
    }
    expect(left).toEqual([]);
  }
});
