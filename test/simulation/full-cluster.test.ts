/** A peer fills the cluster of a commitment through its anchor, while feerates rise and its payment is about to expire. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { played, type Actions } from '../harness/hostile.ts';

const FILLINGS = { count: { count: 63 }, weight: { count: 24, ballast: 2_300 } };
const CLOSES = {
  own: { kind: 'error', peer: 'alice' },
  peers: { kind: 'broadcast', peer: 'alice', which: 'latest', to: 'mempool' },
} as const;

describe('a full cluster', () => {
  it.each([
    ['own', 'count', 200_000, 'keeps'],
    ['own', 'weight', 200_000, 'keeps'],
    ['own', 'count', 50_000, 'loses'],
    ['peers', 'count', 50_000, 'keeps'],
    ['peers', 'weight', 250_000, 'keeps'],
    ['peers', 'weight', 150_000, 'loses'],
  ] as const)('of the %s commitment, by %s: with an HTLC of %i sat, the node %s it', async (close, by, sat, fate) => {
    const actions: Actions = [
      [0, { kind: 'stall', peer: 'alice', at: 'update_fulfill_htlc', passed: 0, way: 'in' }],
      [0, { kind: 'receive', from: 'alice', sat, count: 1, expiry: 24 }],
      [0, CLOSES[close]],
      [0, { kind: 'pin', peer: 'alice', ...FILLINGS[by], repeats: 30 }],
      [0, { kind: 'spike', times: 4, riseBlocks: 1, blocks: 60 }],
    ];
    const climate = { usualPerKw: 700, floorPercent: 0 } as const;
    const { tolerated, story } = await played(actions, { mempool: 'cluster', climate });
    expect(story).toMatch(by === 'count' ? /attaches 6[23] descendants/ : /attaches 24 descendants/);
    expect(tolerated, story).toEqual(fate === 'loses' ? [expect.stringContaining('full cluster')] : []);
  });
});
