// @module-tag long
import { describe, expect, it } from 'vitest';
import { EmbeddedChain } from '../../src/devnet/regtest/embedded-chain.ts';
import { pin, played, type Actions } from '../harness/hostile.ts';

/** Alice is dishonest, Bob has UTXOs, and the market is calm. */
const playedCalmly = (actions: Actions, isPlayedOut = true) =>
  played(actions, {
    layout: 1,
    dishonest: ['alice'],
    coinsSat: [400_000, 300_000, 200_000],
    climate: { usualPerKw: 2_000, floorPercent: 0 },
    isPlayedOut,
  });

const peer = 'alice';
const HERS = { kind: 'peerSplice', peer, sat: 500_000, input: 'coin', decoy: false, percent: 300 } as const;
const HIS = { kind: 'splice', peer, way: 'in', sat: 100_000, percent: 300 } as const;
const SALE = { kind: 'receive', from: peer, sat: 100_000, count: 1, expiry: 30 } as const;
/** Alice takes this HTLC on chain as late as she can, so Bob has to close their channel for it. */
const HELD = {
  kind: 'forward',
  from: 'carol',
  to: peer,
  sat: 200_000,
  count: 1,
  expiry: 14,
  answer: 'withhold',
  after: 80,
} as const;

async function storyOf(actions: Actions, isPlayedOut = true): Promise<string> {
  const { tolerated, story } = await playedCalmly(actions, isPlayedOut);
  expect(tolerated, story).toEqual([]);
  return story;
}

describe('the hostile world with splices', () => {
  it.each([
    ['which is complete without that', [], /alice has all signatures for the splice/],
    ['which the node aborts for it', [[0, { kind: 'join', peer, input: 'coin' }]], /^(?![^]*has all signatures)/],
  ] as const)("has a peer who may add a coin to the node's splice out, %s", async (_name, first, outcome) => {
    const { effects, story } = await playedCalmly([...first, [0, { ...HIS, way: 'toWallet', sat: 50_000 }]], false);
    expect(effects?.['join'], story).toBe(first.length);
    expect(story).toMatch(outcome);
  });

  it('has a peer who withholds its signatures, and gives the splice to a miner in place of a force close', async () => {
    const story = await storyOf([
      [0, { kind: 'withhold', peer, at: 'tx_signatures', passed: 0, only: true }],
      [0, HERS],
      [5, { kind: 'forceClose', peer }],
      [5, { kind: 'release', peer, attempt: 'last', to: 'miner' }],
    ]);
    expect(story).toMatch(
      /withholds its tx_signatures[^]*a splice that adds 500000 sat of alice[^]*bob's commitment with alice/,
    );
  });

  it('has a peer who double-spends its input, after which the channel ends on the old funding', async () => {
    const story = await storyOf([
      [0, HERS],
      [0, SALE],
      [0, { kind: 'doubleSpend', peer }],
    ]);
    expect(story).toMatch(/double-spends its input of the splice[^]*bob's commitment with alice/);
    expect(story).not.toContain('a splice that adds');
  });

  it.each([1, 4])('has a peer who replaces a splice of %d confirmations by a revoked commitment', async (depth) => {
    const story = await storyOf([
      [0, HERS],
      [0, SALE],
      [depth, { kind: 'reorg', peer, depth, which: 0 }],
    ]);
    expect(story).toMatch(
      /a splice that adds 500000[^]*alice's commitment, number 0, revoked[^]*bob spends .*to_local/,
    );
  });

  it.each([
    [
      'holds large HTLCs before it pins a splice',
      [
        [0, { ...HELD, count: 2 }],
        [0, { ...HERS, percent: 30 }],
        [0, pin(peer, 'many')],
      ],
    ],
    [
      'adds a made-up input to a splice that spends the fee reserve',
      [
        [0, HELD],
        [0, { kind: 'join', peer, input: 'madeUp' }],
        [0, { ...HIS, sat: 850_000 }],
      ],
    ],
  ] as const)('has a peer who %s, and gets no signature for it', async (_name, deeds) => {
    expect(await storyOf(deeds, false)).not.toContain('has all signatures');
  });

  it('has a peer who replaces a locked splice by its latest commitment, whose HTLC the node still claims', async () => {
    const story = await storyOf(
      [
        [0, { ...HELD, from: peer, to: 'carol', sat: 100_000, answer: 'fulfill', after: 8 }],
        [0, HIS],
        [4, { kind: 'reorg', peer, depth: 4, which: 'latest' }],
      ],
      false,
    );
    expect(story).toMatch(/alice's commitment, number 1, with 1 HTLC[^]*bob spends .*htlc/);
  });

  it('has a peer who holds a forward and stalls, while the owner splices nearly all coins in', async () => {
    const story = await storyOf(
      [
        [0, HELD],
        [0, { ...HIS, sat: 850_000, percent: 20 }],
        [0, { kind: 'stall', peer, at: 'commitment_signed', passed: 0 }],
      ],
      false,
    );
    expect(story).toContain('step 2 was refused');
  });

  it("has a peer who names a coin of the node's wallet as its own input", async () => {
    expect(await storyOf([[0, { ...HERS, input: 'victims' }]], false)).toContain('has all signatures');
  });

  it.each([
    ['has an output like our anchor', [[0, { ...HERS, percent: 30, decoy: true }]]],
    [
      'has two descendants',
      [
        [0, { ...HERS, percent: 30 }],
        [0, pin(peer, 'two')],
      ],
    ],
  ] as const)('has a peer who holds an HTLC behind a cheap splice that %s', async (_name, deeds) => {
    expect(await storyOf([...deeds, [0, HELD]], false)).toContain("bob's commitment with alice");
  });

  it.each([
    [
      'pinned splice',
      [
        [0, { ...HERS, percent: 30 }],
        // In a cluster mempool, the node can replace any pin that is cheap.
        [0, pin(peer, EmbeddedChain.usualMempool === 'cluster' ? 'full' : 'many')],
        [0, { ...HELD, sat: 100_000, count: 4 }],
        [0, HELD],
      ],
    ],
    [
      'deep reorg',
      [
        [0, HERS],
        [4, { ...SALE, sat: 900_000 }],
        [4, { kind: 'reorg', peer, depth: 4, which: 0 }],
      ],
    ],
  ] as const)('takes no more from the node than the bound "%s" allows', async (bound, deeds) => {
    const { tolerated, story } = await playedCalmly(deeds, false);
    expect(tolerated, story).toContain(bound);
  });
});
