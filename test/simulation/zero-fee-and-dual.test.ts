/** Plays written lives with zero-fee commitments and with dual funding. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { NEIGHBOURS } from '../../src/devnet/testing/hostile/layouts.ts';
import type { Sequence } from '../../src/devnet/testing/hostile/sequence.ts';
import { lingering, pin, played as playedIn, type Actions } from '../harness/hostile.ts';

/** Alice and Carol have opened their channels, and Bob that with Dave. */
async function played(deeds: Actions, circumstances: Partial<Sequence>) {
  const { story, tolerated, effects } = await playedIn(deeds, { layout: 3, ...circumstances });
  const [due, fees, owned] = /bob is due (\d+) sat, paid (\d+) in fees, and has (\d+)/
    .exec(story)!
    .slice(1)
    .map(Number);
  return { story, tolerated, effects, feesSat: fees!, lostSat: Math.max(due! - fees! - owned!, 0) };
}

const withBothTypes = async (deeds: Actions, circumstances: Partial<Sequence> = {}) => ({
  anchors: await played(deeds, circumstances),
  zeroFee: await played(deeds, { ...circumstances, zeroFee: NEIGHBOURS }),
});

const forward = { kind: 'forward', sat: 140_000, count: 1, expiry: 15 } as const;

describe('a tactic that costs money with anchors costs none with zero-fee commitments', () => {
  it('if the peer makes a commitment expensive, pays us its balance, and broadcasts that commitment', async () => {
    const { anchors, zeroFee } = await withBothTypes([
      [0, { kind: 'feerate', peer: 'carol', perKw: 12_000 }],
      [0, { kind: 'feerate', peer: 'carol', perKw: 1_000 }],
      [0, { kind: 'receive', from: 'carol', sat: 4_000_000, count: 1, expiry: 30 }],
      [1, { kind: 'broadcast', peer: 'carol', which: 'dearest', to: 'miner' }],
    ]);
    expect([anchors.tolerated, zeroFee.tolerated]).toEqual([['fee exposure'], []]);
    expect(anchors.lostSat).toBeGreaterThan(5_000);
    expect([zeroFee.lostSat, zeroFee.story]).toEqual([0, expect.stringMatching(/carol's commitment.* revoked/)]);
  });

  it('if the opener insists on a feerate far above our estimate, so that a forward expires', async () => {
    const { anchors, zeroFee } = await withBothTypes(
      [
        [0, { ...forward, from: 'dave', to: 'alice', answer: 'fail', after: 3 }],
        [1, { kind: 'stall', peer: 'alice', at: 'warning', passed: 0, way: 'in', only: true }],
        [1, { kind: 'feerate', peer: 'alice', perKw: 30_000 }],
      ],
      { isPlayedOut: true },
    );
    expect(anchors.story).toMatch(/is confirmed: bob's commitment with alice/);
    expect(anchors.feesSat).toBeGreaterThan(0);
    expect([zeroFee.feesSat, zeroFee.lostSat, zeroFee.effects?.['forward']]).toEqual([0, 0, 1]);
  });

  it('if the peer pins a revoked commitment in which we have nothing, until its HTLC has expired', async () => {
    const { anchors, zeroFee } = await withBothTypes(
      [
        [2, { ...forward, from: 'carol', to: 'dave', answer: 'withhold', after: 2 }],
        [2, { kind: 'offline', peer: 'carol' }],
        ...lingering('carol', 0, 78, 98),
        [78, pin('carol', 'large')],
      ],
      { isUnpushed: true, climate: { usualPerKw: 6_800, floorPercent: 30 } },
    );
    expect([anchors.tolerated, zeroFee.tolerated]).toEqual([['pinned revoked commitment'], []]);
    expect(anchors.lostSat).toBeGreaterThan(139_000);
    expect([zeroFee.lostSat, zeroFee.story]).toEqual([
      0,
      expect.stringContaining('carol gives its commitment 0 to the mempool'),
    ]);
  });

  it('if the peer closes a channel that we have opened', async () => {
    const { anchors, zeroFee } = await withBothTypes([
      [0, { kind: 'broadcast', peer: 'dave', which: 'latest', to: 'miner' }],
    ]);
    const paidOutSat = (story: string) => Number(/bob spends to_remote of (\d+) sat/.exec(story)?.[1]);
    // Each side has 500,000 sat. With anchors, the opener pays 4 sat/vB for the commitment, and both anchors.
    expect([paidOutSat(anchors.story), paidOutSat(zeroFee.story)]).toEqual([500_000 - 1_124 - 660, 500_000]);
  });
});

describe('a dishonest peer in a zero-fee channel', () => {
  it('gains nothing by update_fee, or by taking the shared anchor of our commitment', async () => {
    const { story, lostSat } = await played(
      [
        [0, { ...forward, from: 'carol', to: 'dave', answer: 'fulfill', after: 2 }],
        [1, { kind: 'feerate', peer: 'carol', perKw: 5_000 }],
        [1, pin('carol', 'two')],
        [1, { kind: 'offline', peer: 'carol' }],
      ],
      { zeroFee: NEIGHBOURS },
    );
    expect(story).toMatch(/expected no update_fee[^]*carol attaches 1 descendants[^]*bob spends htlc of 140/);
    expect(lostSat).toBe(0);
  });
});

describe('a dishonest peer in a dual funding', () => {
  const owner = 'erin';
  const open = { kind: 'open', owner, peer: 'bob', sat: 400_000, pushSat: 0, percent: 60 } as const;
  const members = [
    { name: 'bob', isHonest: true, coinsSat: [], dualFunding: { contributionSat: 300_000 } },
    { name: owner, isHonest: false, coinsSat: [600_000, 600_000], dualFunding: { contributionSat: 100_000 } },
  ] as const;

  it('leaves no coin of ours locked if it aborts when it has seen them', async () => {
    const { effects, feesSat } = await played(
      [
        [0, { kind: 'abortFunding', owner, at: 'tx_complete' }],
        [0, open],
        [0, { kind: 'wait', minutes: 31 }],
      ],
      { members },
    );
    expect([effects?.['abortFunding'], feesSat]).toEqual([1, 0]);
  });

  it('gets a channel that works if it has the first of two attempts mined, also after a reorg', async () => {
    const { story, effects, lostSat } = await played(
      [
        [0, open],
        [0, { kind: 'bumpfee', owner, percent: 90 }],
        [1, { kind: 'releaseFunding', owner }],
        [2, { kind: 'reorg', peer: 'alice', depth: 1 }],
        [2, { kind: 'restart' }],
        [2, { kind: 'releaseFunding', owner }],
        [6, { kind: 'invoice', owner, payer: 'bob', sat: 200_000, count: 1 }],
      ],
      { members },
    );
    expect(effects, story).toMatchObject({ bumpfee: 1, releaseFunding: 2, reorg: 1, contribution: 1, invoice: 1 });
    expect(lostSat).toBe(0);
  });

  it('gains no time as the accepter by signing our commitment late, and then not the funding', async () => {
    const { story, feesSat } = await played(
      [
        [0, { kind: 'fallSilent', owner, at: 'commitment_signed' }],
        [0, { ...open, owner: 'bob', peer: owner }],
        [0, { kind: 'wait', minutes: 25 }],
        [0, { kind: 'resume', owner }],
        [0, { kind: 'fallSilent', owner, at: 'tx_signatures' }],
        [0, { kind: 'wait', minutes: 6 }],
      ],
      { members },
    );
    expect([story, feesSat]).toEqual([expect.stringContaining('erin withholds its tx_signatures'), 0]);
  });

  it('costs us only the fee of reclaiming our UTXOs if it keeps its signatures', async () => {
    const { story, feesSat, lostSat } = await played(
      [
        [0, { kind: 'hideFunding', owner }],
        [0, { kind: 'fallSilent', owner, at: 'tx_signatures' }],
        [0, open],
      ],
      { members },
    );
    expect(story).toMatch(/block +6 +bob warn: reclaiming our UTXOs/);
    expect([feesSat > 0, feesSat < 600, lostSat]).toEqual([true, true, 0]);
  });
});
