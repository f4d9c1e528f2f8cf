import { describe, expect, it, vi } from 'vitest';
import { ChainUnavailableError, FeeEstimateUnavailableError } from '../../../../src/bitcoin/chain/errors.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { FeeEstimate } from '../../../../src/lightning/fees/fee-estimate.ts';
import { FeeUpdater } from '../../../../src/lightning/fees/fee-updater.ts';
import {
  boundingEstimate,
  closingFeerate,
  commitmentFeerate,
  highestClosingFeerate,
  isNear,
} from '../../../../src/lightning/fees/feerates.ts';
import {
  channelsOf,
  drained,
  fake,
  fakeChannel,
  notedAlarms,
  notedEvents,
  notedLog,
  ZERO_FEE,
} from '../../../harness/chain/fakes.ts';

/** Returns a chain with these estimates by target, and none for any other target. */
function chainOf(estimates: Record<number, number>, floor = 253) {
  const feeratePerKw = vi.fn(async (target: number) => {
    if (estimates[target] === undefined) throw new FeeEstimateUnavailableError(target);
    return estimates[target]!;
  });
  return { feeratePerKw, floorFeeratePerKw: async () => floor };
}

describe('feerates', () => {
  it('are near each other if they differ by less than 20%', () => {
    expect([800, 801, 1_199, 1_200].map((each) => isNear(each, 1_000))).toEqual([false, true, true, false]);
  });

  it.each([
    [{ 12: 1_000 }, 253, 1_000],
    [{ 12: 9_000 }, 253, 2_500],
    [{}, 253, 2_500],
    [{ 12: 1_000 }, 1_001, 1_252],
  ])(
    'of commitments follow the estimate for 12 blocks up to 10 sat/vB, and stay a quarter above the floor (%#)',
    async (estimates, floor, expected) => {
      expect(await commitmentFeerate(chainOf(fake(estimates), floor))).toBe(expected);
    },
  );

  it('are bounded by the estimate for 100 blocks, or else by 10 sat/vB or the floor', async () => {
    const chains = [chainOf({ 100: 700 }), chainOf({}), chainOf({}, 3_000)];
    expect(await Promise.all(chains.map(boundingEstimate))).toEqual([700, 2_500, 3_000]);
  });

  it('of a close follow the estimate for 6 blocks if we may pay for it', async () => {
    const rates = [{ isOpener: true }, { features: ['option_simple_close'] }, {}].map((data) =>
      closingFeerate(chainOf({ 6: 700 }), fakeChannel({ closing: { feeratePerKw: 400 }, ...data }).data),
    );
    expect(await Promise.all(rates)).toEqual([700, 700, 400]);
  });

  it('of a close take at most half of our balance above 10 sat/vB', () => {
    const highest = (toLocalMsat: bigint) => highestClosingFeerate(fakeChannel({ toLocalMsat }).data);
    expect(highest(1_000_000n)).toBe(2_500);
    // The transaction weighs a little less than 700.
    expect(highest(14_000_000n)).toBeGreaterThan(10_000);
    expect(highest(14_000_000n)).toBeLessThan(10_500);
  });
});

describe('the estimate that bounds the fees of commitments', () => {
  function estimating(channel: LiveChannel, feeratePerKw: number) {
    const { submit, events } = notedEvents();
    const chain = chainOf({ 100: feeratePerKw });
    return {
      chain,
      events,
      estimate: new FeeEstimate(fake({ chain, channels: channelsOf([channel]), submit, logger: notedLog().logger })),
    };
  }
  const offline = { value: { connection: 'offline' } };

  it.each([
    ['when it rises', {}, {}, 6_000, true],
    ['when it falls', {}, {}, 4_000, true],
    ['not when it is near', {}, {}, 5_999, false],
    ['when it rises while the peer is offline', {}, offline, 6_000, true],
    ['not when it falls meanwhile', {}, offline, 4_000, false],
    ['not after a failure', {}, { lifecycle: 'failed' }, 6_000, false],
    ['not if its commitments have no fee', ZERO_FEE, {}, 6_000, false],
  ])('is told to a channel %s', async (_name, data, members, feeratePerKw, isTold) => {
    const { estimate, events } = estimating(fakeChannel({ feeEstimatePerKw: 5_000, ...data }, members), feeratePerKw);
    estimate.refresh();
    await drained();
    expect([estimate.feeratePerKw, events]).toEqual([
      feeratePerKw,
      isTold ? [{ type: 'feeEstimate', feeratePerKw }] : [],
    ]);
  });

  it('is asked for by one question at a time, and stays if the chain does not answer', async () => {
    const { estimate, chain } = estimating(fakeChannel(), 6_000);
    for (const _ of [1, 2, 3]) estimate.refresh();
    expect(chain.feeratePerKw).toHaveBeenCalledTimes(1);
    await drained();
    chain.feeratePerKw.mockRejectedValue(new ChainUnavailableError('no answer'));
    estimate.refresh();
    await drained();
    expect([chain.feeratePerKw.mock.calls.length, estimate.feeratePerKw]).toEqual([3, 6_000]);
  });
});

describe('the opener proposes', () => {
  const opened = (data: object = {}, members: object = {}) =>
    fakeChannel({ isOpener: true, closing: { feeratePerKw: 1_000 }, ...data }, members);

  function updating(channel: LiveChannel, estimates: object, floor?: number) {
    const { alarms, codes } = notedAlarms();
    const proposals: string[] = [];
    const submit = ({ event }: { event: { type: string; feeratePerKw: number } }) =>
      proposals.push(`${event.type} ${event.feeratePerKw}`);
    const chain = chainOf(fake(estimates), floor);
    const updater = new FeeUpdater(fake({ chain, channels: channelsOf([channel]), dispatcher: { submit }, alarms }));
    const at = (height: number) => updater.update(height).then(() => proposals.splice(0));
    return { at, codes, chain };
  }
  const risen = { 6: 2_000, 12: 1_500 };
  const poor = { toLocalMsat: 0n, closing: { feeratePerKw: 5_000 } };

  it.each([
    ['the estimates for commitments and for a close', opened(), risen, 253, ['setFeerate 1500', 'closingFeerate 2000']],
    ['nothing while they are near', opened(), { 6: 1_199, 12: 1_199 }, 253, []],
    ['nothing without estimates', opened(), {}, 253, []],
    ['what the floor demands, also without estimates', opened(), {}, 2_000, ['setFeerate 2500', 'closingFeerate 2000']],
    ['no more for commitments than the peer is likely to take', opened(), { 6: 1_000 }, 40_000, ['setFeerate 10000']],
    [
      'no less for them than they pay, while the floor is higher',
      opened({ feeratePerKw: 20_000 }),
      { 6: 1_000 },
      40_000,
      [],
    ],
    ['no update_fee while the peer is offline', opened({}, { isUsable: false }), risen, 253, ['closingFeerate 2000']],
    ['none for zero-fee commitments', opened(ZERO_FEE), risen, 253, ['closingFeerate 2000']],
    ['for a close no more than a small balance bears', opened(poor), { 6: 9_000 }, 253, ['closingFeerate 2500']],
    ['no less for a close that has begun', opened(poor, { lifecycle: 'shuttingDown' }), { 6: 9_000 }, 253, []],
    [
      'as the accepter does for a simple close that it pays for',
      opened({ isOpener: false, simpleClose: { pays: true } }),
      risen,
      253,
      ['closingFeerate 2000'],
    ],
  ])('%s', async (_name, channel, estimates, floor, proposals) => {
    expect(await updating(channel, estimates, floor).at(100)).toEqual(proposals);
  });

  it.each([opened({ isOpener: false }), opened({}, { lifecycle: 'failed' })])(
    'nothing, and asks for no estimate, if we pay no fee (%#)',
    async (channel) => {
      const { at, chain } = updating(channel, risen);
      expect([await at(100), chain.feeratePerKw.mock.calls]).toEqual([[], []]);
    },
  );

  it.each([
    [{ refusedFeeratePerKw: 1_500 }, { 12: 1_500 }, 'setFeerate 1500', 'feerate_refused'],
    [
      { closing: { feeratePerKw: 1_000, refusedFeeratePerKw: 1_000 } },
      {},
      'closingFeerate 1000',
      'closing_fee_refused',
    ],
  ])(
    'a refused feerate once in 36 blocks, and has an alarm meanwhile (%#)',
    async (refused, estimates, proposal, code) => {
      const channel = opened(refused);
      const { data } = channel;
      const { at, codes } = updating(channel, estimates);
      expect([await at(100), await at(135), await at(136), await at(171), codes()]).toEqual([
        [],
        [],
        [proposal],
        [],
        [code],
      ]);
      Object.assign(channel, { data: opened().data });
      await at(172);
      expect(codes()).toEqual([]);
      Object.assign(channel, { data });
      expect(await at(300)).toEqual([]);
    },
  );

  it.each([
    [{ 12: 2_500 }, ['setFeerate 2500']],
    [{ 12: 1_100 }, []],
  ])(
    'without an alarm once the estimate has left the refused feerate, or is near ours (%#)',
    async (estimates, proposals) => {
      const { at, codes } = updating(opened({ refusedFeeratePerKw: 1_200 }), estimates);
      expect([await at(100), codes()]).toEqual([proposals, []]);
    },
  );
});
