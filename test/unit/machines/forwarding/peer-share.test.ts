import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  admission,
  DEFAULT_PEER_SHARES,
  MAX_WAIT_MS,
  type PeerUse,
} from '../../../../machines/forwarding/peer-share.ts';

const none: PeerUse = { count: 0, amountMsat: 0n, heldCount: 0, heldMsat: 0n };
const decide = (use: Partial<PeerUse>, { slots = 483, othersCount = 0, freeMsat = 1_000n, waitedMs = 0 } = {}) =>
  admission(DEFAULT_PEER_SHARES, { ...none, ...use }, { slots, othersCount, freeMsat: () => freeMsat }, waitedMs);

describe("a peer's share of a channel", () => {
  it('is half of the slots that other peers leave', () => {
    expect([240, 241].map((count) => decide({ count }))).toEqual(['pass', 'wait']);
    expect([120, 121].map((count) => decide({ count }, { othersCount: 241 }))).toEqual(['pass', 'wait']);
  });

  it('lets a forward wait until the share is held, or its time is up', () => {
    expect([240, 241].map((heldCount) => decide({ count: 241, heldCount }))).toEqual(['wait', 'slots']);
    expect([MAX_WAIT_MS - 1, MAX_WAIT_MS].map((waitedMs) => decide({ count: 241 }, { waitedMs }))).toEqual([
      'wait',
      'slots',
    ]);
  });

  it('is three quarters of the liquidity, but only while a forward is held', () => {
    const held = (heldMsat: bigint) => decide({ count: 2, amountMsat: 3_000n, heldCount: 1, heldMsat });
    expect([held(2_999n), held(3_000n)]).toEqual(['wait', 'liquidity']);
    expect(decide({ count: 2, amountMsat: 2_999n, heldCount: 1, heldMsat: 1n }, { freeMsat: 1_001n })).toBe('pass');
    expect(decide({ count: 1, amountMsat: 3_000n }, { freeMsat: 0n })).toBe('pass');
  });

  it('never refuses a peer without forwards, nor any at 100 percent', async () => {
    const [percent, count] = [fc.integer({ min: 1, max: 100 }), fc.integer({ min: 1, max: 483 })];
    const property = fc.property(percent, percent, count, count, (slotsPercent, liquidityPercent, slots, taken) => {
      const room = { slots, othersCount: taken, freeMsat: () => 0n };
      const full = { count: taken, amountMsat: 9n, heldCount: taken, heldMsat: 9n };
      expect(admission({ slotsPercent, liquidityPercent, heldSeconds: 1 }, none, room, MAX_WAIT_MS)).toBe('pass');
      expect(admission({ slotsPercent: 100, liquidityPercent: 100, heldSeconds: 1 }, full, room, 0)).toBe('pass');
    });
    await fc.assert(property, { seed: 7 });
  });
});
