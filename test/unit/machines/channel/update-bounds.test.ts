// @ts-nocheck: the fixtures have only the fields that the code under test reads.
import { describe, expect, it } from 'vitest';
import { balancesExcludingHtlcs, freeSlots, spendableMsat } from '../../../../machines/channel/commitments/balances.ts';
import { batchViolation, startsBatch } from '../../../../machines/channel/commitments/batches.ts';
import { connectionGuards, reestablishViolation } from '../../../../machines/channel/connection/rules.ts';
import { confirmingGuards } from '../../../../machines/channel/opening/confirming.ts';
import { depthNeeded } from '../../../../machines/channel/opening/maturity.ts';
import { defaultPolicy, minimumDepthFor } from '../../../../machines/channel/policy.ts';
import { exceedsDustExposure } from '../../../../machines/channel/updates/dust.ts';
import { offerViolation, updateGuards, updateRules } from '../../../../machines/channel/updates/rules.ts';
import { addHtlc, fundingDepth } from '../../../harness/channel/pair.ts';
import { ELSEWHERE, splicingPair } from '../../../harness/channel/splices.ts';
import { fulfil } from '../../../harness/channel/states.ts';

/** Alice has opened the channel at 1,000 sat/kw, and has 700,000 sat. Bob has 300,000, and each must keep 10,000. */
const open = splicingPair();
const contextOf = (party, { local, remote, ...change } = {}, policy = {}) => {
  const { data, htlcs, environment } = party.actor.getSnapshot().context;
  const sides = { local: { ...data.local, ...local }, remote: { ...data.remote, ...remote } };
  return {
    data: { ...data, ...sides, ...change },
    htlcs,
    environment: { ...environment, policy: { ...defaultPolicy, ...policy } },
  };
};
const costMsat = (feeratePerKw, outputs) =>
  BigInt(Math.floor(((1_124 + 172 * outputs) * feeratePerKw) / 1_000) + 660) * 1_000n;
const { alice, bob } = open;

describe('an HTLC that we offer', () => {
  const verdict = ({ data, htlcs, environment }, amountMsat, cltvExpiry = 500) =>
    offerViolation(data, environment.policy, htlcs, { amountMsat, cltvExpiry })?.code;

  it.each([
    ['htlc_amount_zero', contextOf(alice), 1n, 0n],
    ['htlc_below_minimum', contextOf(alice, { remote: { htlcMinimumMsat: 7n } }), 7n, 6n],
    ['htlc_value_in_flight', contextOf(alice, { remote: { maxHtlcValueInFlightMsat: 7n } }), 7n, 8n],
    ['htlc_unaffordable', contextOf(bob), 290_000_000n, 290_000_001n],
    ['htlc_fee_spike_buffer', contextOf(alice), 690_000_000n - costMsat(2_000, 2), 690_000_001n - costMsat(2_000, 2)],
    [
      'htlc_opener_unaffordable',
      contextOf(bob, { toRemoteMsat: 10_000_000n + costMsat(1_000, 0) }),
      353_999n,
      354_000n,
    ],
    ['htlc_dust_exposure', contextOf(alice, {}, { maxDustHtlcExposureMsat: 7n }), 7n, 8n],
    [
      'htlc_dust_exposure',
      contextOf(alice, { remote: { dustLimitSatoshis: 546n } }, { maxDustHtlcExposureMsat: 7n }),
      546_000n,
      545_999n,
    ],
  ])('is refused with %s exactly beyond the limit (%#)', (code, context, lastMsat, beyondMsat) => {
    expect([verdict(context, lastMsat), verdict(context, beyondMsat)]).toEqual([undefined, code]);
  });

  it('has a height as its expiry, and may be the last that the peer accepts', () => {
    const context = contextOf(alice, { remote: { maxAcceptedHtlcs: 1 } });
    expect([499_999_999, 500_000_000].map((expiry) => verdict(context, 1n, expiry))).toEqual([undefined, 'htlc_cltv']);
  });

  it.each([
    [contextOf(alice), 690_000_000n - costMsat(2_000, 2)],
    [contextOf(bob), 290_000_000n],
    [contextOf(bob, { remote: { maxHtlcValueInFlightMsat: 7n, htlcMinimumMsat: 7n } }), 7n],
    [contextOf(bob, { remote: { maxHtlcValueInFlightMsat: 7n, htlcMinimumMsat: 8n } }), 0n],
  ])('may be as large as the spendable amount says (%#)', ({ data, htlcs }, amountMsat) => {
    expect(spendableMsat(data, htlcs, 'local')).toBe(amountMsat);
  });
});

describe("the peer's update", () => {
  const add = (context, amountMsat, cltvExpiry = 500) =>
    updateRules.update_add_htlc(context, { id: 0n, amountMsat, cltvExpiry })?.code;

  it.each([
    ['add_below_minimum', contextOf(alice, { local: { htlcMinimumMsat: 0n } }), 1n, 0n],
    ['add_below_minimum', contextOf(alice, { local: { htlcMinimumMsat: 7n } }), 7n, 6n],
    ['add_value_in_flight', contextOf(alice, { local: { maxHtlcValueInFlightMsat: 7n } }), 7n, 8n],
    ['add_unaffordable', contextOf(alice), 290_000_000n, 290_000_001n],
    ['add_unaffordable', contextOf(bob), 690_000_000n - costMsat(1_000, 1), 690_000_001n - costMsat(1_000, 1)],
  ])('is refused with %s exactly beyond the limit (%#)', (code, context, lastMsat, beyondMsat) => {
    expect([add(context, lastMsat, 499_999_999), add(context, beyondMsat)]).toEqual([undefined, code]);
  });

  it("may raise the feerate as far as the opener's balance above its reserve pays", () => {
    const verdicts = [0n, 1n].map(
      (lessMsat) =>
        updateRules.update_fee(contextOf(bob, { toRemoteMsat: 10_000_000n + costMsat(2_000, 0) - lessMsat }), {
          feeratePerKw: 2_000,
        })?.code,
    );
    expect(verdicts).toEqual([undefined, 'fee_unaffordable']);
  });

  it('may repeat a feerate above our bound, but not raise it', () => {
    const verdicts = [20_000, 20_001].map(
      (feeratePerKw) => updateRules.update_fee(contextOf(bob, { feeratePerKw: 20_000 }), { feeratePerKw })?.code,
    );
    expect(verdicts).toEqual([undefined, 'feerate_out_of_bounds']);
  });
});

it.each([
  [
    'that the opener can just pay with one more HTLC',
    alice,
    { toLocalMsat: 10_000_000n + costMsat(2_000, 1) },
    2_000,
    true,
  ],
  ['that it cannot pay', alice, { toLocalMsat: 9_999_999n + costMsat(2_000, 1) }, 2_000, false],
  ['by the accepter', bob, {}, 2_000, false],
  ['that is the present one', alice, {}, 1_000, false],
  ['while another is pending', alice, { feeUpdates: [{ feeratePerKw: 1_500, state: 'SENT_ADD_HTLC' }] }, 2_000, false],
  ['above our own bound', alice, {}, 12_501, false],
  ['that takes more than half of our balance', alice, { toLocalMsat: 30_000_000n }, 12_000, false],
  [
    'that is lower, although it takes more than half',
    alice,
    { toLocalMsat: 30_000_000n, feeratePerKw: 12_500 },
    12_000,
    true,
  ],
])('proposes a feerate or not %s', (_, party, change, feeratePerKw, isProposed) => {
  expect(
    updateGuards.mayProposeFeerate({ context: contextOf(party, change), event: { type: 'setFeerate', feeratePerKw } }),
  ).toBe(isProposed);
});

describe('a channel with HTLCs of both sides', () => {
  const busy = open.clone();
  for (const amountMsat of [1_000n, 354_000n, 2_000n]) addHtlc(busy.alice, amountMsat);
  addHtlc(busy.bob, 4_000n);
  busy.settle();

  it('shows each balance without what that side has offered', () => {
    const { data, htlcs } = contextOf(busy.bob);
    expect(balancesExcludingHtlcs(data, htlcs)).toEqual({
      localMsat: 299_996_000n,
      remoteMsat: 699_643_000n,
      offeredMsat: 4_000n,
      receivedMsat: 357_000n,
    });
  });

  it.each([
    [4_999n, [0n, 2n]],
    [5_000n, [2n]],
    [6_999n, [2n]],
    [7_000n, []],
  ])('fails the received dust that comes after %i msat of it', (maxMsat, ids) => {
    const { data, htlcs } = contextOf(busy.bob);
    const received = [...htlcs.rows()]
      .map(({ details }) => details)
      .filter(({ direction }) => direction === 'received');
    expect(received.filter((htlc) => exceedsDustExposure(data, htlcs, htlc, maxMsat)).map(({ id }) => id)).toEqual(ids);
  });

  it('is full for a side as long as either commitment may hold its last HTLC', () => {
    const pair = busy.clone();
    pair.bob.send(fulfil(0n));
    pair.deliverOne(pair.bob);
    const freeAt = (maxAcceptedHtlcs) => {
      const { data, htlcs } = contextOf(pair.alice, { remote: { maxAcceptedHtlcs } });
      return freeSlots(data, htlcs, 'local', 'any');
    };
    expect([3, 4].map(freeAt)).toEqual([0, 1]);
  });
});

it('batches 2 to 20 messages, and only commitment_signed', () => {
  expect(
    [
      [1, 132],
      [2, 132],
      [2, 133],
    ].map(([batchSize, messageType]) => startsBatch({ batchSize, messageType })),
  ).toEqual([false, true, false]);
  expect([20, 21].map((batchSize) => batchViolation({ batchSize })?.code)).toEqual([undefined, 'batch_size']);
});

it.each([
  ['saysInternalError', 'internal error', {}, {}, true],
  ['saysInternalError', 'internal error', { localSignatures: undefined }, {}, false],
  ['saysInternalError', 'internal error', {}, { edition: 1 }, false],
  ['cannotShutDownYet', 'link failed to shutdown', {}, {}, true],
  ['cannotShutDownYet', 'unable to disable channel: x', { features: ['option_simple_close'] }, {}, true],
  ['cannotShutDownYet', 'unable to disable channel: x', {}, {}, false],
  [
    'cannotShutDownYet',
    'unable to disable channel: x',
    { features: ['option_simple_close'], localSignatures: undefined },
    {},
    false,
  ],
  ['cannotShutDownYet', 'other', { features: ['option_simple_close'] }, {}, false],
])("keeps a funded channel only after lnd's harmless errors: %s, %s (%#)", (guard, text, change, policy, isKept) => {
  const event = { type: 'error', data: new TextEncoder().encode(text) };
  expect(connectionGuards[guard]({ context: contextOf(alice, change, policy), event })).toBe(isKept);
});

it('takes only zeros as the last secret before the first revocation', () => {
  const { data, environment } = contextOf(alice);
  const verdict = (last) =>
    reestablishViolation(
      data,
      {
        nextCommitmentNumber: 1,
        nextRevocationNumber: 0,
        yourLastPerCommitmentSecret: Uint8Array.of(...new Uint8Array(31), last),
      },
      environment.localPoint,
    )?.code;
  expect([0, 1].map(verdict)).toEqual([undefined, 'reestablish_secret']);
});

describe('the rules of the funding output', () => {
  const depth = (change) => ({ ...fundingDepth(open, 3), ...change });

  it.each([
    [{}, {}, [true, false]],
    [{}, { depth: 2 }, [false, false]],
    [{ minimumDepth: 0 }, { depth: 0, amountSat: 1n }, [false, false]],
    [{ minimumDepth: 0 }, { depth: 0 }, [false, false]],
    [{}, { transactionIndex: 0, depth: 99 }, [false, false]],
    [{}, { transactionIndex: 0, depth: 100 }, [true, false]],
    [{}, { amountSat: 1n }, [false, true]],
    [{}, { script: ELSEWHERE }, [false, true]],
  ])('count the funding as deep, or as wrong (%#)', (change, event, verdicts) => {
    const given = { context: contextOf(alice, change), event: depth(event) };
    expect([confirmingGuards.isDeepEnough(given), confirmingGuards.paysSomethingElse(given)]).toEqual(verdicts);
  });

  const empty = { isOpener: false, shortChannelId: undefined, toLocalMsat: 0n, isZeroConf: true };
  it.each([
    [{}, 0, [true, false]],
    [{}, 1, [false, true]],
    [{ isOpener: true }, 0, [false, true]],
    [{ shortChannelId: 1n }, 0, [false, true]],
    [{ toLocalMsat: 1n }, 0, [false, true]],
    [{ toLocalMsat: 1n, isZeroConf: undefined }, 0, [false, false]],
  ])('let the node forget only a channel that holds nothing of ours (%#)', (change, size, verdicts) => {
    const given = { context: { data: { ...empty, ...change }, htlcs: { size } } };
    expect([confirmingGuards.isWorthless(given), confirmingGuards.holdsTrustedMoney(given)]).toEqual(verdicts);
  });

  it('ask six confirmations of a large channel, and 100 of a coinbase', () => {
    expect([2n ** 24n - 1n, 2n ** 24n].map((sat) => minimumDepthFor(sat, defaultPolicy))).toEqual([3, 6]);
    expect(
      [0, 1].map((transactionIndex) => depthNeeded({ minimumDepth: 3, confirmation: { transactionIndex } })),
    ).toEqual([100, 3]);
  });
});
