// @module-tag long
import { describe, expect, it } from 'vitest';
import { negotiated } from '../../../../machines/channel/context.ts';
import { defaultPolicy } from '../../../../machines/channel/policy.ts';
import { exposureLimitMsat, isNearExposureLimit } from '../../../../machines/channel/updates/fee-exposure.ts';
import { commitmentFee } from '../../../../machines/commitment/fees.ts';
import {
  addHtlc,
  ChannelPair,
  reachConfirming,
  reachNormal,
  type PairOptions,
  type Party,
} from '../../../harness/channel/pair.ts';

/** A party of the second edition of the rules knows no bound, so it plays the dishonest or the foreign node. */
const unbounded = { edition: 2, maxDustHtlcExposureMsat: 10n ** 12n };

function open(options: PairOptions = {}): ChannelPair {
  const pair = new ChannelPair({ fundingSatoshis: 16_000_000n, ...options });
  reachNormal(pair, { pushMsat: 4_000_000_000n });
  return pair;
}

function propose(pair: ChannelPair, feeratePerKw: number): number {
  pair.alice.send({ type: 'setFeerate', feeratePerKw });
  pair.settle();
  return pair.bob.data.feeratePerKw;
}

const estimate = (party: Party, feeratePerKw: number): void => party.send({ type: 'feeEstimate', feeratePerKw });
const refusals = (party: Party): string[] => party.told('disconnect').map(({ reason }) => reason);

function offer(party: Party, count: number, amountMsat = 1_000_000n): void {
  for (let i = 0; i < count; i++) addHtlc(party, amountMsat);
}

function isNear({ actor }: Party): boolean {
  const { data, htlcs } = actor.getSnapshot().context;
  return isNearExposureLimit(negotiated(data), defaultPolicy, htlcs);
}

describe("the accepter's bound on the feerate", () => {
  it.each([
    [253, 12_500],
    [1_000, 12_500],
    [5_000, 50_000],
    [100_000, 250_000],
  ])('at an estimate of %i is %i, for open_channel and update_fee', (estimatePerKw, highest) => {
    for (const feeratePerKw of [highest, highest + 1]) {
      const policies = { alice: { ...unbounded, maxFeeratePerKw: 10 ** 6 } };
      const opening = new ChannelPair({ policies, feeratePerKw });
      estimate(opening.bob, estimatePerKw);
      reachConfirming(opening);
      expect(opening.bob.data.failure?.code).toBe(feeratePerKw > highest ? 'feerate_out_of_bounds' : undefined);

      const pair = open({ policies });
      estimate(pair.bob, estimatePerKw);
      expect(propose(pair, feeratePerKw)).toBe(feeratePerKw > highest ? 1_000 : feeratePerKw);
      expect(pair.bob.state('lifecycle')).toBe('normal');
    }
  });

  it('lets an opener come down slowly after a spike, with a full channel, and then holds again', () => {
    const pair = open({ policies: { alice: unbounded } });
    estimate(pair.bob, 40_000);
    expect(propose(pair, 40_000)).toBe(40_000);
    estimate(pair.bob, 253);
    offer(pair.alice, 483);
    expect(propose(pair, 30_000)).toBe(30_000);
    expect(propose(pair, 1_255)).toBe(1_255);
    expect([refusals(pair.bob), isNear(pair.bob)]).toEqual([[], false]);
    estimate(pair.bob, 253);
    expect(propose(pair, 30_000)).toBe(1_255);
  });

  it('does not hold in a journal of the second edition', () => {
    expect(propose(open({ policy: { edition: 2 } }), 250_000)).toBe(250_000);
  });

  it('lets a feerate fall that was agreed on before there was a bound', () => {
    const old = open({ policy: { edition: 2 } });
    propose(old, 100_000);
    const pair = new ChannelPair();
    pair.alice.putBack(old.alice);
    pair.bob.putBack(old.bob);
    pair.reconnect();
    expect(propose(pair, 90_000)).toBe(90_000);
  });
});

describe('the fee and the dust of a commitment', () => {
  const LIMIT_SAT = 468_190n;

  it('are limited to those of a full channel at 10 sat/vB, or at twice a higher estimate', () => {
    expect(exposureLimitMsat({}, defaultPolicy)).toBe(LIMIT_SAT * 1_000n);
    expect(exposureLimitMsat({ feeEstimatePerKw: 5_000 }, defaultPolicy)).toBe(1_722_760_000n);
  });

  it('leave room for 483 HTLCs each way at the feerate of lnd and eclair', () => {
    const pair = open({ feeratePerKw: 2_500 });
    for (const party of [pair.alice, pair.bob]) offer(party, 483);
    pair.settle();
    for (const party of [pair.alice, pair.bob])
      expect([party.told('htlcReceived').length, refusals(party), isNear(party)]).toEqual([483, [], false]);
  });

  /** Returns the most that a commitment which the party has signed for its peer gives to miners. */
  function mostSigned(party: Party, dustLimitSat: bigint): bigint {
    const sums = party.told('sendSigned').map(({ commitment: { spec } }) => {
      const dust = spec.htlcs.filter(({ amountMsat }) => amountMsat < dustLimitSat * 1_000n);
      const dustSat = dust.reduce((sum, { amountMsat }) => sum + amountMsat, 0n) / 1_000n;
      return commitmentFee('anchors', spec.feeratePerKw, spec.htlcs.length - dust.length) + dustSat;
    });
    return sums.reduce((most, sum) => (sum > most ? sum : most));
  }

  it.each([
    ['an opener', 'outputs', 'alice', 1_000_000n],
    ['an opener', 'dust', 'alice', 999_000n],
    ['an accepter', 'outputs', 'bob', 1_000_000n],
    ['an accepter', 'dust', 'bob', 999_000n],
  ] as const)('stay within the limit while %s fills the channel with %s', (_role, _kind, name, amountMsat) => {
    const pair = open({ feeratePerKw: 10_000, policies: { [name]: { ...unbounded, dustLimitSatoshis: 1_000n } } });
    const [cheater, victim] = [pair[name], pair.other(pair[name])];
    for (let round = 0; round < 12 && refusals(victim).length === 0; round++) {
      offer(cheater, 40, amountMsat);
      pair.settle();
    }
    expect(refusals(victim)).toEqual([expect.stringContaining("in a commitment's fee and dust")]);
    expect(mostSigned(victim, 1_000n)).toBeGreaterThan(LIMIT_SAT - 70_000n);
    expect(mostSigned(victim, 1_000n)).toBeLessThanOrEqual(LIMIT_SAT);
    expect(victim.state('lifecycle')).toBe('normal');
  });

  it('keep the opener from raising the feerate of a full channel', () => {
    const pair = open({ policies: { alice: unbounded } });
    offer(pair.alice, 300);
    expect(propose(pair, 8_880)).toBe(8_880);
    expect(propose(pair, 8_881)).toBe(8_880);
    expect(refusals(pair.bob)).toEqual([expect.stringContaining("in a commitment's fee and dust")]);
  });

  it.each(['alice', 'bob'] as const)('stop the offers of %s at half the limit, above the ordinary feerate', (name) => {
    const pair = open({ feeratePerKw: 10_000 });
    offer(pair[name], 130);
    pair.settle();
    expect(pair[name].told('htlcRefused').map(({ code }) => code)).toEqual(['fee_exposure']);
    expect(isNear(pair.other(pair[name]))).toBe(false);
    expect(propose(pair, 11_000)).toBe(10_000);
    expect([...refusals(pair.alice), ...refusals(pair.bob)]).toEqual([]);
  });

  it('have HTLCs failed back from half the limit on, without ending the connection', () => {
    const pair = open({ feeratePerKw: 10_000, policies: { alice: unbounded } });
    offer(pair.alice, 130);
    pair.settle();
    expect([isNear(pair.bob), refusals(pair.bob)]).toEqual([true, []]);
  });
});

describe("an opener's own feerate in a spike", () => {
  it('takes at most half of its balance', () => {
    const pair = new ChannelPair({ fundingSatoshis: 100_000n });
    reachNormal(pair);
    for (const party of [pair.alice, pair.bob]) estimate(party, 60_000);
    expect(propose(pair, 60_000)).toBe(1_000);
    expect(propose(pair, 38_000)).toBe(38_000);
  });

  it('opens no channel that would be mostly fee', () => {
    const pair = new ChannelPair({ fundingSatoshis: 20_000n, feeratePerKw: 10_000 });
    reachConfirming(pair);
    expect(pair.alice.data.failure?.reason).toBe(
      "expected a commitment that costs at most half of the opener's 20000 sat, got 11900 sat at today's feerate: " +
        'open a larger channel, or wait for lower fees',
    );
  });
});
