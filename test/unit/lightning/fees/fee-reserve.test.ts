import { describe, expect, it, vi } from 'vitest';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { FeeReserve } from '../../../../src/lightning/fees/fee-reserve.ts';
import { allHtlcs, channelOutputs, countOutputs, htlcsAtStake } from '../../../../src/lightning/fees/htlcs-at-stake.ts';
import {
  channelsOf,
  fake,
  fakeChannel,
  FUNDING,
  htlcsOf,
  LOCAL,
  notedAlarms,
  UNCONFIRMED,
  ZERO_FEE,
} from '../../../harness/chain/fakes.ts';

const receiving = (amountMsat: bigint, data: object = {}, members: object = {}) =>
  fakeChannel(data, { htlcs: htlcsOf(['received', amountMsat]), ...members });
const incoming = (amountMsat: bigint, channelIndex = 1) => ({
  incoming: { channelIndex, id: 0n, amountMsat },
  valueMsat: amountMsat,
});

/** At 10 sat/vB, a force close with one HTLC costs 7,800 sat, and 20,270 sat if the peer pads it to 30 outputs. */
function reserveOf(all: LiveChannel[], walletSat = 0n, accepted: object[] = [], minReserveSat?: bigint) {
  const world = { walletSat, changeSat: 0n };
  const { alarms, codes } = notedAlarms();
  const chain = { feeratePerKw: vi.fn(async (_target: number) => 1_000) };
  const wallet = {
    feeReserve: () => ({ neededSat: reserve.neededSat(), availableSat: world.walletSat }),
    availableForFeesSat: () => world.walletSat,
    reserve: { utxos: () => [{ amountSat: world.walletSat }] },
    ownChange: () => [{ amountSat: world.changeSat }],
  };
  const reserve: FeeReserve = new FeeReserve(
    fake({
      channels: channelsOf(all),
      accepted: () => accepted,
      wallet: () => wallet,
      chain,
      alarms,
      maxUnbackedSat: 250_000n,
      minReserveSat,
    }),
  );
  return { reserve, world, chain, alarms, codes };
}
const withHtlc = (amountMsat: bigint, walletSat: bigint) =>
  reserveOf([receiving(amountMsat)], walletSat, [incoming(amountMsat)]);

describe('the HTLCs at stake', () => {
  const htlcs = htlcsOf(
    ['offered', 354_000n],
    ['offered', 353_999n],
    ['received', 1_000_000n],
    ['received', 2_000_000n],
  );

  it('are those from our dust limit on', () => {
    expect(countOutputs(fakeChannel({}, { htlcs }))).toEqual({ offered: 1, received: 2, amountMsat: 3_354_000n });
    const { reserve } = reserveOf([]);
    expect(reserve.forceClose(fakeChannel({}, { htlcs })).htlcs.map(({ id }) => id)).toEqual([0n, 2n, 3n]);
    const tables = [
      htlcsOf(['offered', 353_999n]),
      htlcsOf(['offered', 354_000n]),
      htlcsOf(['offered', 354_000n], ['received', 354_000n]),
    ];
    expect(tables.map((each) => reserveOf([fakeChannel({}, { htlcs: each })]).reserve.hasHtlcOutputs)).toEqual([
      false,
      true,
      true,
    ]);
  });

  it.each([
    ['by max_accepted_htlcs', {}, 'normal', { now: 5, max: 33 }],
    [
      'by the value in flight and the dust limit',
      { local: { ...LOCAL, maxHtlcValueInFlightMsat: 3_540_000n } },
      'normal',
      { now: 5, max: 13 },
    ],
    [
      'by the value in flight and htlc_minimum_msat',
      { local: { ...LOCAL, htlcMinimumMsat: 200_000_000n } },
      'normal',
      { now: 5, max: 8 },
    ],
    ['to what there is after a failure', {}, 'failed', { now: 5, max: 5 }],
    ['no more once a commitment is confirmed', { fundingSpend: {} }, 'closing', undefined],
  ])('bound the outputs of a commitment %s', (_name, data, lifecycle, outputs) => {
    expect(channelOutputs(fakeChannel(data, { htlcs, lifecycle }), 2).outputs).toEqual(outputs);
  });

  it('depend on each channel in which they have an output, counting forwards that are not offered yet', () => {
    const channels = channelsOf([receiving(354_000n), fakeChannel({}, { index: 2 })]);
    const forward = (amountMsat: bigint, id?: bigint) => ({
      ...incoming(354_000n),
      outgoing: { channelIndex: 2, id, amountMsat },
    });
    const accepted = [
      forward(354_000n),
      forward(354_000n),
      forward(354_000n, 0n),
      forward(353_999n),
      incoming(353_999n),
      incoming(354_000n, 3),
    ];
    const both = [
      [1, 1],
      [2, 2],
    ];
    expect(
      htlcsAtStake(channels, fake(accepted)).map((htlc) =>
        htlc.channels.map(({ channelIndex, outputs }) => [channelIndex, outputs?.now]),
      ),
    ).toEqual([both, both, both, [[1, 1]]]);
  });

  it.each([
    ['htlc', 'waiting', 1],
    ['htlc', 'claimable', 1],
    ['htlc', 'resolved', 0],
    ['htlc_transaction', 'waiting', 0],
  ])('on chain count until they are claimed: %s, %s', (kind, state, count) => {
    const channel = receiving(354_000n, {
      fundingSpend: {},
      outputs: [{ kind, state, htlc: { direction: 'received', id: 0n } }],
    });
    expect(htlcsAtStake(channelsOf([channel]), [incoming(354_000n)])).toHaveLength(count);
  });

  it('are summed up for each channel that has any', () => {
    const channels = channelsOf([fakeChannel({}, { htlcs }), fakeChannel({}, { index: 2 })]);
    const asked = [1_000_000n, 2_000_000n].map((amountMsat) => ({ channelIndex: 1, amountMsat }));
    expect(allHtlcs(fake(channels), fake(asked))).toMatchObject([{ amountMsat: 6_354_000n, count: 5 }]);
  });

  it('include a forward that is about to enter an idle channel', () => {
    const asked = [{ channelIndex: 1, amountMsat: 1_000_000n }];
    expect(allHtlcs(fake(channelsOf([fakeChannel()])), fake(asked))).toMatchObject([
      { amountMsat: 1_000_000n, count: 1 },
    ]);
  });
});

describe('the fee reserve', () => {
  const dualFunded = (amountSat: bigint) => ({
    ...UNCONFIRMED,
    openingAttempts: [{ funding: FUNDING, contribution: { outputs: [{ amountSat }] } }],
  });

  it.each([
    ['an open channel', {}, 'normal', 10_000n],
    ['our attempt to open one', { isOpener: true }, 'opening', 10_000n],
    ["a peer's attempt", {}, 'opening', 0n],
    ['a channel from a backup', { isRecovered: true }, 'normal', 0n],
    ['a dual funding with 10,000 sat of change', dualFunded(10_000n), 'confirming', 0n],
    ['one with less', dualFunded(9_999n), 'confirming', 10_000n],
  ])('for %s', (_name, data, lifecycle, neededSat) => {
    expect(reserveOf([fakeChannel(data, { lifecycle })]).reserve.neededSat()).toBe(neededSat);
  });

  it.each([
    [undefined, 10_000n],
    [0n, 10_000n],
    [50_000n, 50_000n],
  ])('with channel.fee_reserve_sat = %s is funded from %s sat', (minReserveSat, fundedSat) => {
    const isFunded = (walletSat: bigint) => reserveOf([fakeChannel()], walletSat, [], minReserveSat).reserve.isFunded();
    expect([0n, fundedSat - 1n, fundedSat].map(isFunded)).toEqual([false, false, true]);
  });

  it('rises to what the HTLCs in flight need', () => {
    const { reserve } = withHtlc(300_000_000n, 0n);
    expect([reserve.neededSat(), reserve.inFlightSat()]).toEqual([20_270n, 300_000n]);
    expect([20_269n, 20_270n].map((sat) => withHtlc(300_000_000n, sat).reserve.backsAll([]))).toEqual([false, true]);
  });

  it('is made for twice the estimate for 6 blocks, for 10 sat/vB at least, and stays without an estimate', async () => {
    const { reserve, chain } = reserveOf([fakeChannel()]);
    const rates = [];
    chain.feeratePerKw
      .mockResolvedValueOnce(1_000)
      .mockResolvedValueOnce(4_000)
      .mockRejectedValueOnce(new Error('none'));
    for (const _ of [1, 2, 3]) rates.push(await reserve.update().then(() => reserve.feeratePerKw));
    expect([rates, chain.feeratePerKw.mock.lastCall]).toEqual([[2_500, 8_000, 8_000], [6]]);
  });

  it('needs no estimate without channels', async () => {
    const { reserve, chain } = reserveOf([]);
    await reserve.update();
    expect(chain.feeratePerKw).not.toHaveBeenCalled();
  });

  it('counts unconfirmed change only if told to', () => {
    const { reserve, world } = withHtlc(300_000_000n, 0n);
    world.changeSat = 30_000n;
    expect([false, true].map((counts) => reserve.proposal([incoming(300_000_000n)], counts).unbackedMsat)).toEqual([
      300_000_000n,
      0n,
    ]);
  });

  it('goes on backing a channel when an unbacked one comes to have more at stake', () => {
    const all = [receiving(1_000_000n), receiving(1_000_000n, {}, { index: 2 })];
    const { reserve } = reserveOf(all, 30_000n);
    const swapped = [incoming(100_000_000n), incoming(200_000_000n, 2)];
    reserve.adopt(reserve.proposal([incoming(200_000_000n), incoming(100_000_000n, 2)], false));
    expect(reserve.enforcement(swapped).unbackedMsat).toBe(200_000_000n);
    reserve.adopt(undefined);
    expect(reserve.enforcement(swapped).unbackedMsat).toBe(100_000_000n);
  });

  it.each([
    ['takes a payment up to the limit without a wallet', 0n, 250_000_000n, false, false, undefined],
    [
      'refuses one beyond it',
      0n,
      250_000_001n,
      true,
      false,
      /deposit at least 10\u202f680 sat, or raise channel.max_unbacked_sat to 250001$/,
    ],
    ['takes one beyond it that adds nothing unbacked', 300_000_000n, 300_000_000n, true, false, undefined],
    ['forwards if it can pay for honest closes', 0n, 1n, true, true, undefined],
    ['does not forward otherwise', 0n, 1n, false, true, /in both its channels\)$/],
  ])('%s', (_name, beforeMsat, unbackedMsat, coversUnpadded, isForward, words) => {
    const fault = reserveOf([], 10_000n).reserve.fault(
      () => fake({ unbackedMsat: beforeMsat }),
      fake({ unbackedMsat, coversUnpadded, neededSat: 20_000n, singlesSat: [] }),
      isForward,
    );
    expect(fault).toEqual(words && expect.stringMatching(words));
  });

  it.each([
    ['any amount that the wallet backs', reserveOf([fakeChannel()], 20_270n), 900_000_000n, 900_000_000n],
    ['the unbacked limit with one satoshi less', reserveOf([fakeChannel()], 20_269n), 900_000_000n, 250_000_000n],
    ['the rest of that limit', withHtlc(200_000_000n, 0n), 900_000_000n, 50_000_000n],
    ['nothing whose claim would cost a large HTLC its backing', withHtlc(300_000_000n, 20_270n), 9_600_000n, 0n],
    ['what keeps both within the limit then', withHtlc(245_000_000n, 20_270n), 9_600_000n, 5_000_000n],
    ['no part of a large payment then', withHtlc(300_000_000n, 20_270n), 900_000_000n, 0n],
    ['no output beyond it', withHtlc(300_000_000n, 0n), 354_000n, 0n],
    ['dust beyond it', withHtlc(300_000_000n, 0n), 353_999n, 353_999n],
  ])('lets the node receive %s', (_name, { reserve }, wantedMsat, receivableMsat) => {
    expect(reserve.receivableMsat(wantedMsat)).toBe(receivableMsat);
  });

  it('tells whether any channel would refuse its payment, although another would take it', () => {
    const [busy, idle, other] = [receiving(300_000_000n), fakeChannel({}, { index: 2 }), fakeChannel({}, { index: 3 })];
    const refuses = (walletSat: bigint, ...amountsMsat: bigint[]) =>
      reserveOf([busy, idle, other], walletSat, [incoming(300_000_000n)]).reserve.refusesAny(
        amountsMsat.map((amountMsat, place) => ({ channel: [busy, idle, other][place]!, amountMsat })),
        amountsMsat[0]!,
      );
    const large = 260_000_000n;
    expect([refuses(22_030n, large, 353_999n), refuses(22_029n, large)]).toEqual([false, true]);
    expect([refuses(40_540n, large, large, large), refuses(40_539n, large, large, 1_000_000n)]).toEqual([false, true]);
  });

  it('tries a further payment in the cheapest usable channel, and in the one with the most at stake', () => {
    const slots = (maxAcceptedHtlcs: number, index: number, lifecycle = 'normal') =>
      fakeChannel({ local: { ...LOCAL, maxAcceptedHtlcs } }, { index, lifecycle });
    const others = [slots(40, 2), slots(20, 3), slots(50, 4), slots(1, 5, 'confirming')];
    expect(reserveOf(others).reserve.neededFor(300_000_000n)).toBe('15\u202f970 sat in confirmed UTXOs');
    const { reserve } = reserveOf([...others, receiving(300_000_000n)], 22_030n, [incoming(300_000_000n)]);
    expect([reserve.neededFor(300_000_000n), reserve.receivableMsat(300_000_000n)]).toEqual([
      '22\u202f030 sat in confirmed UTXOs',
      300_000_000n,
    ]);
  });

  it('expects the worst of a new channel over which an accepted HTLC is to go on', () => {
    const { reserve } = withHtlc(300_000_000n, 0n);
    expect([reserve.newChannelSat([{ channelIndex: 1, id: 0n }]), reserve.newChannelSat([])]).toEqual([215_060n, 0n]);
    expect(reserveOf([fakeChannel()]).reserve.newChannelSat([])).toBe(0n);
  });

  // A force close of an empty zero-fee channel weighs 1,889.
  it.each([
    [[], 1_000, 4_730n],
    [[], 5_000, 18_920n],
    [[fakeChannel(ZERO_FEE), fakeChannel({ ...ZERO_FEE, fundingSpend: {} }), fakeChannel()], 1_000, 9_450n],
    [[receiving(1_000_000n)], 1_000, 5_730n],
  ])(
    'must pay for closing each open zero-fee channel and a further one, beside the HTLCs (%#)',
    (all, estimate, neededSat) => {
      const accepted = all.length === 1 ? [incoming(1_000_000n)] : [];
      expect(
        [neededSat - 1n, neededSat].map((sat) =>
          reserveOf(all, sat, accepted).reserve.couldCloseAnotherZeroFee(estimate),
        ),
      ).toEqual([false, true]);
    },
  );
});

describe('the alarm about the fee reserve', () => {
  it.each([
    [7_799n, [true, false]],
    [7_800n, [true, true]],
  ])('is mild until an HTLC lacks its fees at two blocks in a row (%i sat)', async (walletSat, expected) => {
    const { reserve, alarms } = withHtlc(100_000_000n, walletSat);
    const mild = [];
    for (const _ of [1, 2]) mild.push(await reserve.update().then(() => alarms.list()[0]!.isMild === true));
    expect(mild).toEqual(expected);
  });

  it.each([
    [{}, true, /stays in flight$/],
    [{ announce: true }, false, /max_unbacked_sat$/],
    [ZERO_FEE, true, /zero-fee commitments$/],
  ])('says what each kind of channel risks, until a deposit ends it (%#)', async (data, isMild, words) => {
    const { reserve, alarms, world, codes } = reserveOf(
      [fakeChannel({ channelIndex: 2 }, { index: 2 }), fakeChannel(data)],
      19_999n,
    );
    await reserve.update();
    expect(alarms.list().map((alarm) => [alarm.isMild === true, alarm.message])).toEqual([
      [isMild, expect.stringMatching(words)],
    ]);
    world.walletSat = 20_000n;
    await reserve.update();
    expect(codes()).toEqual([]);
  });

  it.each([
    [49_999n, 144],
    [50_000n, 0],
  ])(
    'stays mildly for a day after a refused HTLC, unless the wallet has enough by then (%i sat)',
    async (walletSat, expected) => {
      const { reserve, alarms } = reserveOf([], walletSat);
      reserve.refused(fake({ neededSat: 50_000n, singlesSat: [] }));
      let blocks = 0;
      for (let each = 0; each < 150; each++)
        blocks += await reserve.update().then(() => alarms.list().filter(({ isMild }) => isMild).length);
      expect(blocks).toBe(expected);
    },
  );
});

describe('the warning of an invoice', () => {
  const amountMsat = 300_000_000n;

  it.each([
    [300_000_000n, false],
    [550_000_000n, false],
    [550_000_001n, true],
  ])('adds up the MPP parts of %s msat, of which the wallet backs one', (totalMsat, isRefused) => {
    const channels = [1, 2, 3].map((index) => fakeChannel({}, { index }));
    const parts = channels.map((channel, place) => ({ channel, amountMsat: place === 0 ? 1_000_000n : amountMsat }));
    expect(reserveOf(channels, 28_100n).reserve.refusesAny(parts, totalMsat)).toBe(isRefused);
  });

  it('tries each kind of channel without HTLCs, and no dust', () => {
    const channels = [30, 483].map((maxAcceptedHtlcs, index) =>
      fakeChannel({ local: { ...LOCAL, maxAcceptedHtlcs } }, { index }),
    );
    const parts = channels.map((channel) => ({ channel, amountMsat }));
    expect(reserveOf(channels, 20_270n).reserve.refusesAny(parts, amountMsat)).toBe(true);
    const { reserve } = reserveOf([receiving(amountMsat)], 0n, [incoming(amountMsat)]);
    expect(reserve.refusesAny([{ channel: channels[0]!, amountMsat: 353_999n }], 353_999n)).toBe(false);
  });

  it('tries no more channels among 100 with HTLCs than among 20', () => {
    function tries(count: number): number {
      const channels = Array.from({ length: count }, (_, index) => receiving(amountMsat, {}, { index }));
      const accepted = channels.map(({ index }) => incoming(amountMsat, index));
      // The wallet can pay for one more claim in any channel, but not in all.
      const { reserve } = reserveOf(channels, BigInt(count) * 20_270n + 5_000n, accepted);
      const fault = vi.spyOn(reserve, 'fault');
      expect(
        reserve.refusesAny(
          channels.map((channel) => ({ channel, amountMsat })),
          amountMsat,
        ),
      ).toBe(false);
      return fault.mock.calls.length;
    }
    expect(tries(100)).toBe(tries(20));
  });
});

it('counts the UTXOs that the close of a channel holds for that channel', () => {
  const { reserve } = reserveOf([receiving(300_000_000n)], 0n, [incoming(300_000_000n)]);
  expect(reserve.enforcement(undefined, new Map([[1, 20_270n]])).unbackedMsat).toBe(0n);
});
