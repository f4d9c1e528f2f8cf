import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fitsAnyShare, shortage, type BackingTerms, type Candidate } from '../../../../src/lightning/fees/backing.ts';
import type { PeerStake } from '../../../../src/lightning/fees/htlcs-at-stake.ts';

/** A channel's first HTLC costs 7,800 sat to enforce, or 20,270 sat with padding. Each further one adds 1,760 sat. */
const htlc = (sat: bigint, ...indexes: number[]): PeerStake => ({
  amountMsat: sat * 1_000n,
  peer: `peer ${indexes[0]}`,
  channels: indexes.map((channelIndex) => ({ channelIndex, format: 'anchors', outputs: { now: 1, max: 30 } })),
});
const termsOf = (amountSat: bigint, percent = 75): BackingTerms => ({
  utxos: [{ amountSat }],
  feeratePerKw: 2_500,
  maxUnbackedMsat: 250_000_000n,
  sharePercent: () => percent,
});

function verdict(terms: BackingTerms, inFlight: PeerStake[], added: PeerStake, purpose: Candidate['purpose']) {
  const fault = shortage(terms, inFlight, { htlcs: [added], purpose });
  return fault === undefined ? 'fits' : fault.needed ? 'wallet' : 'share';
}

describe('the unbacked limit', () => {
  it.each([
    ['one payment of an invoice all of it', [], 250_000n, 'invoice', 'wallet'],
    ['one spontaneous payment three quarters', [], 187_500n, 'spontaneous', 'share'],
    ['two payments of a peer three quarters', [htlc(100_000n, 1)], 87_500n, 'invoice', 'share'],
    ['a peer three quarters of what others leave', [htlc(150_000n, 2)], 75_000n, 'spontaneous', 'share'],
    ["another peer's invoice all that is left", [htlc(187_500n, 2)], 62_500n, 'invoice', 'wallet'],
  ] as const)('gives %s', (_name, inFlight, maxSat, purpose, beyond) => {
    const verdicts = [maxSat, maxSat + 1n].map((sat) => verdict(termsOf(0n), [...inFlight], htlc(sat, 1), purpose));
    expect(verdicts).toEqual(['fits', beyond]);
  });

  it('goes to one peer if its share is 100 percent', () => {
    expect(verdict(termsOf(0n, 100), [htlc(100_000n, 1)], htlc(150_000n, 1), 'spontaneous')).toBe('fits');
  });

  it('says what the wallet or the limit would have to be', () => {
    expect(shortage(termsOf(0n), [htlc(1_000n, 2)], { htlcs: [htlc(300_000n, 1)], purpose: 'invoice' })).toEqual({
      needed: { neededSat: 21_270n, singlesSat: [], unbackedSat: 301_000n },
    });
  });
});

describe('the wallet', () => {
  it("may go to a peer's first HTLC as a whole", () => {
    const verdicts = [20_269n, 20_270n].map((sat) => verdict(termsOf(sat), [], htlc(900_000n, 1), 'spontaneous'));
    expect(verdicts).toEqual(['wallet', 'fits']);
  });

  it('keeps a quarter of what that HTLC leaves for other peers', () => {
    // The second forward adds a claim in one channel and the worst case of another: 22,030 of 29,373 sat.
    const second = (sat: bigint) =>
      verdict(termsOf(40_540n + sat), [htlc(900_000n, 1, 2)], htlc(800_000n, 1, 3), 'forward');
    expect([22_029n, 22_030n, 29_372n, 29_373n].map(second)).toEqual(['wallet', 'share', 'share', 'fits']);
  });

  it("must pay for the unpadded closes of an unbacked forward's own two channels, and of no others", () => {
    const forward = (sat: bigint) => verdict(termsOf(sat), [htlc(50_000n, 3, 4)], htlc(50_000n, 1, 2), 'forward');
    expect([15_599n, 15_600n].map(forward)).toEqual(['wallet', 'fits']);
    expect(shortage(termsOf(0n), [], { htlcs: [htlc(50_000n, 1, 2)], purpose: 'forward' })).toEqual({
      needed: { neededSat: 15_600n, singlesSat: [] },
    });
  });
});

describe('the fast check', () => {
  it.each([
    [187_500n, 0n, false, true],
    [187_501n, 0n, false, false],
    [10_000n, 0n, true, false],
    [900_000n, 27_027n, true, true],
    [900_000n, 27_026n, true, false],
  ])('of %s sat with a wallet of %s sat (forward: %s) is %s', (sat, walletSat, hasForward, fits) => {
    expect(fitsAnyShare(termsOf(walletSat), [htlc(sat, 1)], hasForward)).toBe(fits);
  });

  it('passes nothing that the full rule refuses', async () => {
    const htlcs = fc.tuple(fc.bigInt(354n, 300_000n), fc.uniqueArray(fc.nat(3), { minLength: 1, maxLength: 2 }));
    const purposes = fc.constantFrom('forward', 'invoice', 'spontaneous');
    await fc.assert(
      fc.property(
        fc.array(htlcs, { minLength: 1, maxLength: 5 }),
        fc.bigInt(0n, 150_000n),
        purposes,
        (all, sat, purpose) => {
          const stakes = all.map(([amountSat, indexes]) => htlc(amountSat, ...indexes));
          fc.pre(fitsAnyShare(termsOf(sat), stakes, purpose === 'forward'));
          expect(verdict(termsOf(sat), stakes.slice(1), stakes[0]!, purpose)).toBe('fits');
        },
      ),
      { seed: 92, numRuns: 300 },
    );
  });
});
