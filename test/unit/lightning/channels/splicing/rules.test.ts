import { describe, expect, it } from 'vitest';
import { displayTxid } from '../../../../../protocols/hex.ts';
import { encodeFeatures } from '../../../../../protocols/wire/features.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { ownSplicesOf, splicedMsat } from '../../../../../src/lightning/channels/splicing/own-splices.ts';
import { dustLimitOf, reservesUtxos } from '../../../../../src/lightning/channels/splicing/own-utxos.ts';
import {
  awaitsSplice,
  exceedsSpliceExposure,
  exposureFault,
} from '../../../../../src/lightning/channels/splicing/splice-exposure.ts';
import {
  minFeerateAfter,
  openingWeight,
  replacementOf,
  replacementOfAll,
  spliceIn,
  spliceOut,
} from '../../../../../src/lightning/channels/splicing/splice-plans.ts';
import { spliceProgress, whyNotReplaceable } from '../../../../../src/lightning/channels/splicing/splice-progress.ts';
import { SpliceRateLimit } from '../../../../../src/lightning/channels/splicing/splice-rate-limit.ts';
import { fake, fakeChannel, filled, htlcRow, type Fake } from '../../../../harness/fakes.ts';

const attempt = (more = {}) =>
  fake({
    funding: { txid: filled(7), outputIndex: 0 },
    isInitiator: true,
    remoteFundingPubkey: filled(2, 33),
    contribution: { amountSat: 5_000n, inputs: [{ amountSat: 5_300n }], outputs: [] },
    remoteContributionSat: 70n,
    ...more,
  });
const confirmation = { blockHeight: 120, depth: 2 };
const deepRival = { rival: { isDeep: true } };

describe('the limit on HTLCs during a splice', () => {
  it.each<Fake[]>([
    ['no splice', false, {}],
    ['our request', true, { spliceRequest: {} }],
    ['a negotiation', true, { spliceConstruction: {} }],
    ['a confirmed splice', true, { splices: [{ confirmation }] }],
    ['an unconfirmed splice that we locked', true, { splices: [{ isLockedLocally: true }] }],
    ['a confirmed RBF attempt that we locked', false, { splices: [{}, { isLockedLocally: true, confirmation }] }],
    ['a splice that was double-spent', false, { splices: [deepRival] }],
  ])('with %s holds: %s', (_, holds, data) => expect(awaitsSplice(data)).toBe(holds));

  const exceeding = (rows: Fake[], data: object = { spliceRequest: {} }) =>
    rows
      .filter(
        ({ details }) =>
          details.direction === 'received' && exceedsSpliceExposure(fakeChannel(1, { rows, data }), details, 1_000n),
      )
      .map(({ details }) => details.id);

  it('lets the first of a burst fit exactly, and never stops dust', () => {
    const rows = [
      htlcRow('offered', 9, 400_000n),
      htlcRow('received', 0, 600_000n),
      htlcRow('received', 1, 354_000n),
      htlcRow('received', 2, 353_999n),
    ];
    expect([exceeding(rows), exceeding(rows, {})]).toEqual([[1n], []]);
    expect(exceeding([htlcRow('offered', 9, 400_001n), ...rows.slice(1)])).toEqual([0n, 1n]);
  });

  it('counts HTLCs that are being fulfilled, and none that are being failed', () => {
    const beside = (kind: string) =>
      exceeding([htlcRow('received', 0, 600_000n, { removal: { kind } }), htlcRow('received', 1, 600_000n)]);
    expect([beside('fulfilled'), beside('failed')]).toEqual([[1n], []]);
  });

  it('lets a splice begin at the limit', () => {
    const faultAt = (amountMsat: bigint) =>
      exposureFault(fakeChannel(1, { rows: [htlcRow('offered', 0, amountMsat), htlcRow('offered', 1, 5n)] }), 1_000n);
    expect([faultAt(1_000_000n), faultAt(1_000_001n)]).toEqual([
      undefined,
      expect.stringContaining('at most 1\u202f000 sat'),
    ]);
  });
});

describe('our contribution to a splice', () => {
  const output = (amountSat: bigint) => ({ script: filled(1, 22), amountSat });
  // Common fields 42, funding output 172, shared input 386, a spare unit 1, and a P2WPKH output 124.
  const outWeight = 725n;
  const out = spliceOut(output(10_000n), 1_000);

  it('pays for the common fields, both funding outputs and its own output', () => {
    expect(out).toEqual({ amountSat: -10_000n - outWeight, inputs: [], outputs: [output(10_000n)] });
    expect([openingWeight(true), openingWeight(false)]).toEqual([42 + 172 + 8, 8]);
  });

  it('keeps change only from the dust limit on, which is the higher of both sides', () => {
    expect(spliceIn(1n, [], [output(545n), output(546n)], dustLimitOf(fakeChannel(1))).outputs).toEqual([output(546n)]);
  });

  it('satisfies both BOLT 2 and BIP 125 with the feerate of an RBF attempt', () => {
    expect([1_000, 24_000].map((feeratePerKw) => minFeerateAfter(fake({ feeratePerKw })))).toEqual([1_253, 25_000]);
  });

  it('pays an RBF attempt of a splice out from the balance, and at least the incremental feerate', () => {
    expect(replacementOf(out, 2_000, 546n)).toEqual({ ...out, amountSat: -10_000n - 2n * outWeight });
    expect(replacementOf(out, 1_001, 546n).amountSat).toBe(out.amountSat - 184n);
  });

  it('pays an RBF attempt of a splice in from the largest change, while that stays above dust', () => {
    // An input adds 272 to the weight, and the second output 124.
    const before = (changeSat: bigint) =>
      fake({
        amountSat: 9_000n,
        inputs: [{ amountSat: 9_000n + 600n + changeSat + 1_121n }],
        outputs: [output(600n), output(changeSat)],
      });
    expect(replacementOf(before(1_667n), 2_000, 546n)).toMatchObject({
      amountSat: 9_000n,
      outputs: [output(546n), output(600n)],
    });
    expect(replacementOf(before(1_666n), 2_000, 546n)).toEqual({ ...before(1_666n), amountSat: 7_879n });
  });

  it("owes the incremental feerate only as the initiator of a dual funding's RBF attempt", () => {
    const before = fake({ amountSat: 9_000n, inputs: [{ amountSat: 19_000n }], outputs: [] });
    const amounts = [false, true].map(
      (isInitiator) => replacementOf(before, 1_000, 546n, openingWeight(isInitiator)).amountSat,
    );
    expect(amounts).toEqual([9_000n, 9_000n - 125n]);
  });

  it('takes the higher fee from the output if all is spliced out', () => {
    expect(replacementOfAll(out, 2_000, 20_000n)).toMatchObject({ amountSat: -10_725n, outputs: [output(9_275n)] });
    expect(replacementOfAll(out, 2_000, 10_000n)).toMatchObject({ amountSat: -10_000n, outputs: [output(8_550n)] });
  });

  it.each<Fake[]>([
    ['a splice is being signed', { value: { funding: { signing: 'awaitingSignatures' } } }, true],
    ['they were freed', { value: { funding: { signing: 'withoutCoins' } } }, false],
    ['the wallet knows the splice', { value: { funding: 'pending' } }, false],
    ['a dual funding is negotiated', { data: { openingAttempts: [] } }, true],
    [
      'one RBF attempt can still confirm',
      { data: { openingAttempts: [deepRival, { rival: { isDeep: false } }] } },
      true,
    ],
    ['all attempts are double-spent', { data: { openingAttempts: [deepRival] } }, false],
    ['the channel has ended', { isEnded: true, data: { openingAttempts: [] } }, false],
  ])('keeps its UTXOs reserved or not, when %s', (_, channel, holds) =>
    expect(reservesUtxos(fakeChannel(1, channel))).toBe(holds),
  );

  it('is listed for each splice that moved our money, with the height of its block', () => {
    const former = (txid: number, localContributionSat: bigint, localFeeSat: bigint) => ({
      funding: { txid: filled(txid) },
      shortChannelId: BigInt(txid) << 40n,
      localContributionSat,
      localFeeSat,
    });
    const formerFundings = [former(10, 500n, 0n), former(11, 0n, 0n), former(12, 0n, 9n), former(13, -30n, 30n)];
    const { data } = fakeChannel(1, { data: { formerFundings, splices: [attempt()] } });
    expect(ownSplicesOf(data).map(({ txid, kind, blockHeight }) => [txid, kind, blockHeight])).toEqual([
      [displayTxid(filled(11)), 'spliceIn', 11],
      [displayTxid(filled(13)), 'spliceIn', 13],
      [displayTxid(filled(1)), 'spliceOut', 100],
      [displayTxid(filled(7)), 'spliceIn', undefined],
    ]);
    const reorged = { ...data, splices: [], confirmation: undefined, shortChannelId: 99n << 40n };
    expect([reorged, { ...reorged, fundingSpend: {} }].map((each) => ownSplicesOf(each).at(-1)?.blockHeight)).toEqual([
      undefined,
      99,
    ]);
    expect(splicedMsat(data)).toBe(470_000n);
  });
});

describe('a pending splice', () => {
  const signing = { funding: { signing: 'awaitingSignatures' } };

  it.each<Fake[]>([
    ['signing', [attempt()], signing, 0],
    ['unconfirmed', [attempt()], {}, 0],
    ['confirming', [attempt({ confirmation }), attempt()], {}, 2],
    ['locking', [attempt({ confirmation, isLockedLocally: true })], {}, 2],
  ])('shows as %s, until the channel closes', (state, splices, value, confirmations) => {
    expect(spliceProgress(fakeChannel(1, { data: { splices }, value }))).toMatchObject({
      state,
      confirmations,
      initiator: 'local',
      capacitySat: 1_005_070n,
      ownFeeSat: 300n,
    });
    expect(spliceProgress(fakeChannel(1, { data: { splices, fundingSpend: {} }, value }))).toBeUndefined();
  });

  const attempts = (count: number) => Array.from({ length: count }, () => attempt());
  const newKey = { remoteFundingPubkey: filled(3, 33) };
  const why = (splice: Fake, { data, features = { option_splice: 'optional' }, ...rest }: Fake) =>
    whyNotReplaceable(
      fakeChannel(1, {
        data: { splices: [splice], remoteNodeId: filled(2, 33), remote: { fundingPubkey: filled(2, 33) }, ...data },
        ...rest,
      }),
      splice,
      fake({ features: () => encodeFeatures(features) }),
    ) ?? 'it can';

  it.each<Fake[]>([
    ['it can', {}, { data: { splices: attempts(10) } }],
    ['10 RBF attempts', {}, { data: { splices: attempts(11) } }],
    ['block 120', { confirmation }, {}],
    ['the peer initiated it', { isInitiator: false }, {}],
    ['being closed', {}, { lifecycle: 'shuttingDown' }],
    ['not signed yet', {}, { value: signing }],
    ['zero-conf', {}, { data: { isZeroConf: true } }],
    ['LDK', newKey, {}],
    ['it can', newKey, { features: { option_dual_fund: 'optional' } }],
    ['it can', newKey, { features: {} }],
    ['locked', {}, { data: { splices: [attempt({ isLockedLocally: true }), attempt()] } }],
    ['locked', { isLockedRemotely: true }, {}],
  ])('says whether it can be fee-bumped by RBF: %s', (reason, splice, channel) =>
    expect(why(attempt(splice), channel)).toContain(reason),
  );

  it.each<Fake[]>([
    ['it can', {}, { openingAttempts: attempts(10) }, {}],
    ['10 RBF attempts', {}, { openingAttempts: attempts(11) }, {}],
    ['block 120', {}, { confirmation }, {}],
    ['inputs belong to the peer', { contribution: { inputs: [] } }, {}, {}],
    ['abandoned', {}, {}, { lifecycle: 'failed' }],
    ['not signed yet', {}, {}, { value: signing }],
    ['channel_ready', {}, { localReady: true }, {}],
  ])('has other rules than the RBF of a dual funding: %s', (reason, splice, data, channel) => {
    const opening = { openingAttempts: attempts(1), confirmation: undefined, localReady: false, ...data };
    expect(why(attempt(splice), { lifecycle: 'confirming', data: opening, ...channel })).toContain(reason);
  });
});

describe("a peer's messages for splices", () => {
  it.each<Fake[]>([
    ['a splice', { isOpener: false }, 4_000_000],
    ['our dual funding', { openingAttempts: [] }, 4_000_000],
    ["the peer's dual funding", { openingAttempts: [], isOpener: false }, 1_000_000],
  ])('take a limited number of bytes a day for %s, and at least 500 each', (_, data, limit) => {
    const clock = new VirtualClock();
    const allowance = new SpliceRateLimit(clock);
    const refusal = (size: number, type = 'tx_add_input', more = {}) =>
      allowance.refusal(fakeChannel(1, { data, ...more }), fake({ type }), size);
    const aborting = { value: { funding: 'aborting' } };
    expect([refusal(limit - 999), refusal(1)]).toEqual([undefined, undefined]);
    for (const each of [refusal(1), refusal(1, 'tx_abort'), refusal(1, 'tx_add_input', aborting)])
      expect(each).toContain(`${limit} bytes a day`);
    for (const each of [
      refusal(1, 'tx_complete'),
      refusal(1, 'tx_abort', aborting),
      refusal(1, 'tx_add_input', { nodeId: 'other' }),
    ])
      expect(each).toBeUndefined();
    clock.advance(43_200_000);
    expect([refusal(limit / 2), refusal(1_000)]).toEqual([undefined, expect.any(String)]);
  });
});
