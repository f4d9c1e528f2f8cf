/** Plays short lives that random ones have led to. They are written out, so that they outlast any change of the draws. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { EmbeddedChain } from '../../src/devnet/regtest/embedded-chain.ts';
import { lingering, pin, played as playedIn } from '../harness/hostile.ts';

const played: typeof playedIn = (actions, circumstances) =>
  playedIn(actions, {
    dishonest: ['carol', 'dave'],
    climate: { usualPerKw: 1_400, floorPercent: 0 },
    ...circumstances,
  });

describe('a written life', () => {
  it("books a commitment's child as a fee, although a block takes it after the channel is over", async () => {
    const { story } = await played([
      [0, { kind: 'send', to: 'dave', sat: 200_000, answer: 'withhold', after: 80 }],
      [0, { kind: 'claim', peer: 'dave', to: 'mempool', repeats: 200, isEarly: true }],
      [2, { kind: 'spike', times: 3, riseBlocks: 1, blocks: 300 }],
      ...lingering('dave', 'latest', 10, 18),
      [10, pin('dave', 'two')],
      [10, { kind: 'forceClose', peer: 'dave' }],
    ]);
    const blockOf = (what: string) => Number(new RegExp(`block +(\\d+) +\\w+ is confirmed: ${what}`).exec(story)?.[1]);
    expect(blockOf('bob spends remote_anchor') - blockOf("dave's commitment"), story).toBeGreaterThan(100);
  });

  it('frees a coin from the child of a commitment that a block has taken alone, when a forward needs it', async () => {
    const { story } = await played(
      [
        [0, { kind: 'send', to: 'dave', sat: 10_000, answer: 'withhold', after: 80 }],
        [0, { kind: 'claim', peer: 'dave', to: 'mempool', repeats: 200, isEarly: true }],
        [
          2,
          {
            kind: 'forward',
            from: 'alice',
            to: 'dave',
            sat: 60_000,
            count: 1,
            expiry: 20,
            answer: 'fulfill',
            after: 2,
          },
        ],
        [2, { kind: 'offline', peer: 'alice' }],
        [6, { kind: 'spike', times: 3, riseBlocks: 1, blocks: 300 }],
        ...lingering('dave', 'latest', 10, 18),
        [10, pin('dave', 'two')],
        [10, { kind: 'forceClose', peer: 'dave' }],
      ],
      { coinsSat: [100_000] },
    );
    // In a cluster mempool, the new CPFP transaction may replace the old one directly.
    if (EmbeddedChain.usualMempool === 'cluster') expect(story).toMatch(/bob spends htlc of 600\d\d sat \(alice\)/);
    else expect(story).toMatch(/split a UTXO[^]*bob spends htlc of 600\d\d sat \(alice\)/);
  });

  it('keeps a splice out in the books when a reorg replaces the splice after it by a commitment', async () => {
    const { story } = await played([
      [0, { kind: 'splice', peer: 'carol', way: 'toAddress', sat: 100_000, percent: 300 }],
      [6, { kind: 'peerSplice', peer: 'carol', sat: 50_000, input: 'coin', decoy: false, percent: 300 }],
      [6, { kind: 'receive', from: 'carol', sat: 10_000, count: 1, expiry: 30 }],
      [10, { kind: 'reorg', peer: 'carol', depth: 4, which: 'latest' }],
    ]);
    expect(story).toMatch(/adds 0 sat of carol[^]*adds 50000 sat of carol[^]*carol's commitment/);
  });

  it.each([
    ['a node with a bitcoind nothing', false, []],
    ['a light node the forward', true, ['pinned revoked commitment']],
  ])('has a peer who pins a revoked commitment, and takes from %s', async (_name, isLight, bounds) => {
    const held = { sat: 140_000, count: 1, expiry: 15, answer: 'withhold', after: 2 } as const;
    const { tolerated } = await played(
      [
        [2, { kind: 'forward', from: 'carol', to: 'dave', ...held }],
        [2, { kind: 'offline', peer: 'carol' }],
        ...lingering('carol', 0, 78, 98),
        [78, pin('carol', 'large')],
      ],
      {
        members: [{ name: 'bob', isHonest: true, isLight, coinsSat: [] }],
        climate: { usualPerKw: 6_800, floorPercent: 30 },
      },
    );
    expect(tolerated).toEqual(bounds);
  });
});
