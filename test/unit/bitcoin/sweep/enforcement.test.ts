import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  enforcement,
  worstCloseSat,
  type ChannelOutputs,
  type EnforcementTerms,
  type HtlcAtStake,
} from '../../../../src/bitcoin/sweep/enforcement.ts';
import { keptFunds } from '../../../../src/bitcoin/sweep/kept-funds.ts';

const anchors = (channelIndex: number, now = 1): ChannelOutputs => ({
  channelIndex,
  format: 'anchors',
  outputs: { now, max: 483 },
});
const zeroFee = (channelIndex: number): ChannelOutputs => ({
  channelIndex,
  format: 'zero_fee',
  outputs: { now: 1, max: 114 },
});
const htlc = (sat: bigint, ...channels: ChannelOutputs[]) => ({ amountMsat: sat * 1_000n, channels });
const judge = (htlcs: EnforcementTerms['htlcs'], walletSat: bigint, feeratePerKw = 2_500) =>
  enforcement({ htlcs, utxos: [{ amountSat: walletSat }], feeratePerKw, maxUnbackedMsat: 250_000_000n });

describe('enforcing HTLCs', () => {
  it.each([
    [undefined, 89_470n, [89_470n]],
    [89_469n, 1n, [89_470n]],
    [89_470n, 0n, []],
    [500_000n, 0n, []],
  ])('keeps less for a channel whose own transactions hold %s sat', (heldSat, sat, singlesSat) => {
    const all = judge([htlc(900_000n, zeroFee(1)), htlc(50_000n, zeroFee(2))], 100_000n);
    const kept = keptFunds(all, 2, new Map(heldSat ? [[1, heldSat]] : []));
    expect(kept).toMatchObject({ backedSat: sat, largerSat: sat, allSat: sat, singlesSat });
  });

  it.each([
    ['zero-fee', zeroFee, 89_470n, [89_470n]],
    ['anchor', anchors, 215_060n, []],
  ])(
    'backs an open %s channel with the free UTXO, once the close of a larger one holds its own',
    (_, of, sat, singlesSat) => {
      const htlcs = [htlc(900_000n, of(1)), htlc(800_000n, of(2))];
      const terms = { htlcs, utxos: [{ amountSat: sat }], feeratePerKw: 2_500, maxUnbackedMsat: 0n };
      const heldSat = new Map([[1, sat]]);
      expect(keptFunds(enforcement({ ...terms, heldSat }), 3, heldSat).singlesSat).toEqual(singlesSat);
      expect(enforcement({ ...terms, heldSat }).unbackedMsat).toBe(0n);
      expect(enforcement({ ...terms, heldSat: new Map([[1, sat - 1n]]) }).unbackedMsat).toBe(800_000_000n);
    },
  );

  it('keeps no backing from a channel that has no HTLCs at stake, which must leave all that is needed', () => {
    const kept = keptFunds(judge([htlc(900_000n, anchors(1))], 300_000n), 2);
    expect(kept).toMatchObject({ backedSat: 0n, largerSat: 0n, allSat: 215_060n });
  });

  it('backs the channel with the most at stake first, and none after one that does not fit', () => {
    const { shares, unbackedMsat } = judge(
      [htlc(200_000n, anchors(1)), htlc(900_000n, anchors(2)), htlc(50_000n, zeroFee(3))],
      300_000n,
    );
    expect(
      Array.from(shares, ([index, { isBacked }]) => [index, isBacked, keptFunds({ shares }, index).backedSat]),
    ).toEqual([
      [2, true, 0n],
      [1, false, 215_060n],
      [3, false, 215_060n],
    ]);
    expect(unbackedMsat).toBe(250_000_000n);
  });

  it('backs a required channel before it keeps the base fees of another', () => {
    const htlcs = [htlc(900_000n, anchors(1)), htlc(50_000n, anchors(2))];
    expect([215_059n, 215_060n].map((sat) => judge(htlcs, sat))).toMatchObject([
      { isCovered: false, unbackedMsat: 950_000_000n },
      { isCovered: true, unbackedMsat: 50_000_000n },
    ]);
  });

  it('counts a forward once, and as unbacked if either of its channels is', () => {
    const forward = [htlc(200_000n, anchors(1), anchors(2))];
    expect([0n, 300_000n, 430_120n].map((sat) => judge(forward, sat).unbackedMsat)).toEqual([
      200_000_000n,
      200_000_000n,
      0n,
    ]);
  });

  it('needs the worst case only for HTLCs beyond the limit, and otherwise the commitment as it is', () => {
    const needs = (sat: bigint, now: number) => judge([htlc(sat, anchors(1, now))], 0n).neededSat;
    expect([needs(250_000n, 1), needs(250_000n, 11), needs(250_001n, 1)]).toEqual([7_800n, 12_100n, 215_060n]);
  });

  it('needs only the fees of the claims once the commitment is confirmed', () => {
    expect(judge([htlc(900_000n, { channelIndex: 1, format: 'anchors' })], 0n).worstSat).toBe(2_760n);
  });

  const terms = fc.record({
    htlcs: fc.array(fc.tuple(fc.bigInt(354n, 400_000n), fc.uniqueArray(fc.nat(4), { minLength: 1, maxLength: 2 })), {
      minLength: 1,
      maxLength: 8,
    }),
    feeratePerKw: fc.integer({ min: 2_500, max: 25_000 }),
    walletSat: fc.bigInt(0n, 2_000_000n),
    padding: fc.integer({ min: 2, max: 114 }),
  });
  const withOutputs = (htlcs: [bigint, number[]][], now: number) =>
    htlcs.map(([sat, indexes]) =>
      htlc(
        sat,
        ...indexes
          .map((index) => ({ ...(index % 2 ? anchors(index) : zeroFee(index)) }))
          .map((each) => ({ ...each, outputs: { now, max: each.outputs!.max } })),
      ),
    );

  it('has the same worst case and backs the same HTLCs, however the peers pad afterwards', async () => {
    await fc.assert(
      fc.property(terms, ({ htlcs, feeratePerKw, walletSat, padding }) => {
        const [before, after] = [1, padding].map((now) => judge(withOutputs(htlcs, now), walletSat, feeratePerKw));
        expect([after!.worstSat, after!.unbackedMsat]).toEqual([before!.worstSat, before!.unbackedMsat]);
        expect(after!.neededSat).toBeLessThanOrEqual(before!.worstSat);
      }),
    );
  });

  it('keeps the unbacked HTLCs within their limit if the wallet has what it is told to keep', async () => {
    await fc.assert(
      fc.property(terms, ({ htlcs, feeratePerKw, padding }) => {
        const all = withOutputs(htlcs, padding);
        const { neededSat } = judge(all, 0n, feeratePerKw);
        expect(judge(all, neededSat, feeratePerKw).unbackedMsat).toBeLessThanOrEqual(250_000_000n);
      }),
    );
  });
});

describe('the channels that the wallet must back', () => {
  const requiredOf = (...htlcs: HtlcAtStake[]) =>
    [...judge(htlcs, 0n).shares].flatMap(([index, { isRequired }]) => (isRequired ? index : [])).sort();

  it('are those of the HTLCs beyond the limit, counted from the smallest', () => {
    const small = [htlc(100_000n, anchors(1)), htlc(150_000n, anchors(2))];
    expect(requiredOf(...small)).toEqual([]);
    expect(requiredOf(htlc(160_000n, anchors(3), anchors(4)), ...small)).toEqual([3, 4]);
    expect(requiredOf(...small, htlc(1n, anchors(3)))).toEqual([2]);
  });

  it('leave the limit to the HTLCs that are worth least for their cost', () => {
    const cheap = { ...htlc(100_000n, anchors(1)), costFactor: 20_000n };
    expect(requiredOf(cheap, { ...htlc(200_000n, anchors(2)), costFactor: 200_000n })).toEqual([1]);
  });

  it('include that of an HTLC above the whole limit, which uses up none of it', () => {
    expect(requiredOf({ ...htlc(250_001n, anchors(1)), costFactor: 9n }, htlc(250_000n, anchors(2)))).toEqual([1]);
  });

  it('get funds before a channel with more at stake', () => {
    const htlcs = [htlc(200_000n, anchors(1)), htlc(120_000n, anchors(2)), htlc(120_000n, anchors(2))];
    expect(judge(htlcs, 215_060n)).toMatchObject({ isCovered: true, unbackedMsat: 240_000_000n });
  });

  it('do not depend on the order of HTLCs with the same amount', () => {
    const payment = { ...htlc(200_000n, anchors(1)), key: '1/0' };
    const forward = { ...htlc(200_000n, anchors(2), anchors(3)), key: '2/0' };
    expect(requiredOf(payment, forward)).toEqual(requiredOf(forward, payment));
  });

  it('keep their single UTXOs when a settlement changes which zero-fee channel has more at stake', () => {
    // The worst cases are 29,380 and 89,470 sat, so each channel has its own UTXO.
    const small = htlc(300_000n, { ...zeroFee(1), outputs: { now: 1, max: 30 } });
    const large = htlc(260_000n, zeroFee(2));
    const utxos = [{ amountSat: 92_000n }, { amountSat: 30_000n }];
    const isCovered = (...htlcs: HtlcAtStake[]) =>
      enforcement({ htlcs, utxos, feeratePerKw: 2_500, maxUnbackedMsat: 250_000_000n }).isCovered;
    expect([isCovered(small, large, large), isCovered(small, large)]).toEqual([true, true]);
  });

  const channels = [30, 30, 483, 30, 114].map((max, channelIndex): ChannelOutputs => ({
    channelIndex,
    format: channelIndex < 3 ? 'anchors' : 'zero_fee',
    outputs: { now: 1, max },
  }));
  const entry = (sat: fc.Arbitrary<bigint>) =>
    fc.record({
      sat,
      indexes: fc.uniqueArray(fc.nat(4), { minLength: 1, maxLength: 2 }),
      later: fc.constantFrom('kept', 'kept', 'removed', 'fulfilled'),
      place: fc.nat(),
    });
  const distinct = fc.uniqueArray(entry(fc.bigInt(354n, 400_000n)), { maxLength: 8, selector: ({ sat }) => sat });
  const round = fc.array(entry(fc.constantFrom(50_000n, 100_000n, 200_000n)), { maxLength: 8 });

  it.each([
    ['distinct', distinct],
    ['equal', round],
  ])('stay backed whichever HTLCs resolve, and in any order of HTLCs with %s amounts', async (_name, entries) => {
    const htlcOf = (sat: bigint, indexes: number[], id: number) => {
      const { format, outputs } = channels[indexes[0]!]!;
      return {
        ...htlc(sat, ...indexes.map((index) => channels[index]!)),
        key: `${indexes[0]}/${id}`,
        costFactor: worstCloseSat(format, outputs!.max, 2_500),
      };
    };
    await fc.assert(
      fc.property(entries, (all) => {
        const before = all.map(({ sat, indexes }, id) => htlcOf(sat, indexes, id));
        // The smallest wallet that covers the HTLCs is the hardest case.
        const required = [...judge(before, 0n).shares.values()].filter(({ isRequired }) => isRequired);
        const walletSat = required.reduce((sum, { neededSat }) => sum + neededSat, 0n);
        expect(judge(before, walletSat).isCovered).toBe(true);
        const after = all
          .map((each, id) => ({ ...each, id }))
          .filter(({ later }) => later !== 'removed')
          .sort((a, b) => a.place - b.place)
          .map(({ sat, indexes, later, id }) => htlcOf(sat, later === 'fulfilled' ? indexes.slice(0, 1) : indexes, id));
        const { isCovered, unbackedMsat } = judge(after, walletSat);
        expect(isCovered).toBe(true);
        expect(unbackedMsat).toBeLessThanOrEqual(250_000_000n);
      }),
      { seed: 92, numRuns: 1_000 },
    );
  });
});
