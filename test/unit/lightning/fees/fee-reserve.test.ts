import { describe, expect, it, vi } from 'vitest';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import type { LiveChannel } from '../../../../src/lightning/channels/live-channel.ts';
import { FeeReserve, type HtlcRequest } from '../../../../src/lightning/fees/fee-reserve.ts';
import { allHtlcs, channelOutputs, countOutputs, htlcsAtStake } from '../../../../src/lightning/fees/htlcs-at-stake.ts';
import { ReserveStore } from '../../../../src/lightning/fees/reserve-store.ts';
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

const NOW_MS = 1_000_000;
const requestOf = (htlcs: object[], more: object = {}) =>
  fake<HtlcRequest>({ htlcs, purpose: 'invoice', asked: () => [], mayWait: false, ...more });

/** At 10 sat/vB, a force close with one HTLC costs 7,800 sat, and 20,270 sat if the peer pads it to 30 outputs. */
function reserveOf(all: LiveChannel[], walletSat = 0n, accepted: object[] = [], options: object = {}) {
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
      channels: { ...channelsOf(all), ofPeer: (peer: string) => all.filter(({ nodeId }) => nodeId === peer) },
      accepted: () => accepted,
      wallet: () => wallet,
      chain,
      alarms,
      clock: { now: () => NOW_MS },
      maxUnbackedSat: () => 250_000n,
      ...options,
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
    ['by max_htlc_outputs', { local: { ...LOCAL, maxHtlcOutputs: 10 } }, 'normal', { now: 5, max: 13 }],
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

  it('leave out an incomplete MPP set and a forward that waits', () => {
    const accepted = [false, true].map((isUndecided) => ({ ...incoming(354_000n), isUndecided }));
    expect(accepted.map((each) => htlcsAtStake(channelsOf([receiving(354_000n)]), [each]).length)).toEqual([1, 0]);
  });

  it('have a deadline, which is earlier while an outgoing HTLC is unresolved', () => {
    const received = { incoming: { ...incoming(354_000n).incoming, cltvExpiry: 700 }, valueMsat: 354_000n };
    const forward = fake<typeof received>({ ...received, outgoing: { channelIndex: 2, amountMsat: 354_000n } });
    const channels = channelsOf([receiving(354_000n), fakeChannel({}, { index: 2 })]);
    expect(htlcsAtStake(channels, [received, forward])).toMatchObject([
      { key: '1/0', peer: 'peer', costFactor: 20_270n, deadline: 700 },
      { key: '1/0', peer: 'peer', costFactor: 20_270n, deadline: 696 },
    ]);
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
    const isFunded = (walletSat: bigint) =>
      reserveOf([fakeChannel()], walletSat, [], { minReserveSat }).reserve.isFunded();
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
    expect([rates, chain.feeratePerKw.mock.lastCall]).toEqual([
      [2_500, 8_000, 8_000],
      [6, expect.toSatisfy((last: () => number) => last() === 4_000)],
    ]);
  });

  it('needs no estimate without channels', async () => {
    const { reserve, chain } = reserveOf([]);
    await reserve.update();
    expect(chain.feeratePerKw).not.toHaveBeenCalled();
  });

  it('keeps its feerate over a restart', async () => {
    const store = new ReserveStore(openDatabase({ path: ':memory:' }));
    const started = () => reserveOf([fakeChannel()], 0n, [], { store });
    const { reserve, chain } = started();
    expect(reserve.feeratePerKw).toBe(2_500);
    chain.feeratePerKw.mockResolvedValueOnce(4_000);
    await reserve.update();
    expect(started().reserve.feeratePerKw).toBe(8_000);
  });

  it('goes on backing a channel when an unbacked one comes to have more at stake', () => {
    const all = [receiving(1_000_000n), receiving(1_000_000n, {}, { index: 2 })];
    const accepted = [incoming(200_000_000n), incoming(120_000_000n, 2), incoming(120_000_000n, 2)];
    const { shares, unbackedMsat } = reserveOf(all, 30_000n).reserve.enforcement(accepted);
    expect([shares.get(1)?.isBacked, unbackedMsat]).toEqual([true, 240_000_000n]);
  });

  it('gives a new channel the slots that confirmed funds and change leave after its funding, unless they are set', () => {
    const { reserve, world } = reserveOf([], 500_000n);
    world.changeSat = 100_000n;
    expect([0n, 520_000n].map((spentSat) => reserve.newSlots('anchors', false, spentSat))).toEqual([
      { maxAcceptedHtlcs: 483 },
      { maxAcceptedHtlcs: 52 },
    ]);
    expect(reserveOf([], 0n, [], { maxAcceptedHtlcs: 483 }).reserve.newSlots('anchors', true)).toBeUndefined();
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

  it.each([
    [0n, undefined, 20_270n],
    [600_000n, undefined, 215_060n],
    [0n, 483, 215_060n],
  ])(
    'expects the worst of a new channel for which a forward waits (%s sat, max_accepted_htlcs %s)',
    (walletSat, maxAcceptedHtlcs, newSat) => {
      const waiting = { ...incoming(300_000_000n), isUndecided: true };
      const { reserve } = reserveOf([receiving(300_000_000n)], walletSat, [waiting], { maxAcceptedHtlcs });
      expect([reserve.neededSat(), reserve.newChannelSat([])]).toEqual([10_000n, 0n]);
      expect(10_000n + reserve.newChannelSat([{ channelIndex: 1, id: 0n }])).toBe(20_270n + newSat);
    },
  );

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

describe('admitting HTLCs', () => {
  const refusal = (words: RegExp) => ({ refusal: expect.stringMatching(words) });
  const admits = (amountMsat: bigint, walletSat: bigint, options = {}) =>
    reserveOf([receiving(amountMsat)], walletSat, [], options).reserve.admit(requestOf([incoming(amountMsat)]));

  it.each([
    ['takes a payment up to the limit without a wallet', 250_000_000n, 0n, 'pass'],
    [
      'refuses one beyond it',
      250_000_001n,
      10_000n,
      refusal(/deposit at least 10\u202f950 sat, or raise channel.max_unbacked_sat to 250001$/),
    ],
    ['takes one beyond it that the wallet backs', 900_000_000n, 20_270n, 'pass'],
    ['refuses it with one satoshi less', 900_000_000n, 20_269n, refusal(/deposit at least 681 sat/)],
  ])('%s', (_name, amountMsat, walletSat, answer) => {
    expect(admits(amountMsat, walletSat)).toEqual(answer);
  });

  it('takes only dust after a loss, and does not advise a higher limit', () => {
    expect([353_999n, 354_000n].map((each) => admits(each, 0n, { maxUnbackedSat: () => 0n }))).toEqual([
      'pass',
      refusal(/deposit at least [\d\u202f]+ sat$/),
    ]);
  });

  it('counts an HTLC once if it is checked again', () => {
    expect(withHtlc(250_000_000n, 0n).reserve.admit(requestOf([incoming(250_000_000n)]))).toBe('pass');
  });

  it('judges the parts of a payment together', () => {
    const parts = [incoming(150_000_000n), incoming(150_000_000n, 2)];
    const { reserve } = reserveOf([receiving(150_000_000n), receiving(150_000_000n, {}, { index: 2 })]);
    expect([parts.slice(1), parts].map((each) => reserve.admit(requestOf(each)))).toEqual(['pass', refusal(/300000$/)]);
  });

  function forwarding(amountMsat: bigint, walletSat: bigint, data: object = {}) {
    const { reserve, world } = reserveOf([receiving(amountMsat), fakeChannel(data, { index: 2 })], walletSat);
    const forward = { ...incoming(amountMsat), outgoing: { channelIndex: 2, amountMsat } };
    return { world, admit: () => reserve.admit(requestOf([forward], { purpose: 'forward' })) };
  }

  it.each([
    [100_000_000n, 15_600n, 'pass'],
    [100_000_000n, 15_599n, refusal(/in both its channels\)$/)],
    [300_000_000n, 40_970n, 'pass'],
    [300_000_000n, 40_969n, refusal(/in both its channels\), or raise/)],
  ])('forwards %s msat only if it can pay for closing both channels (%s sat)', (amountMsat, walletSat, answer) => {
    expect(forwarding(amountMsat, walletSat).admit()).toEqual(answer);
  });

  it.each([
    ['our own unconfirmed', { isOpener: true, ...UNCONFIRMED }, true],
    ['our own confirmed', { isOpener: true }, false],
    ["a peer's unconfirmed", UNCONFIRMED, false],
  ])('counts unconfirmed change or not for a forward over %s channel', (_name, data, counts) => {
    const { world, admit } = forwarding(300_000_000n, 0n, data);
    world.changeSat = 50_000n;
    expect(admit() === 'pass').toBe(counts);
  });

  it('counts no unconfirmed change for a payment to us', () => {
    const { reserve, world } = reserveOf([receiving(300_000_000n, { isOpener: true, ...UNCONFIRMED })]);
    world.changeSat = 50_000n;
    expect(reserve.admit(requestOf([incoming(300_000_000n)]))).toEqual(refusal(/deposit/));
  });

  /** The wallet is empty. A peer with 100,000 sat in flight offers a second HTLC. */
  function beside(earlier: object, amountMsat: bigint, mayWait: boolean, otherPeer = 'peer') {
    const htlcs = htlcsOf(['received', amountMsat], ['received', 100_000_000n]);
    const channels = [fakeChannel({}, { htlcs }), fakeChannel({}, { index: 2, nodeId: otherPeer })];
    const first = { incoming: { channelIndex: 1, id: 1n, amountMsat: 100_000_000n }, valueMsat: 100_000_000n };
    const all = reserveOf(channels, 0n, [{ ...first, ...earlier }], { minReserveSat: 0n });
    return { ...all, answer: all.reserve.admit(requestOf([incoming(amountMsat)], { mayWait })) };
  }
  const young = { acceptedAtMs: NOW_MS - 89_999 };

  it.each([
    ['passes if it fits', young, 150_000_000n, true, 'pass'],
    ['waits for a young HTLC', young, 150_000_001n, true, 'wait'],
    ['is refused if it may not wait', young, 150_000_001n, false, refusal(/250001$/)],
    ['does not wait for a held HTLC', { acceptedAtMs: NOW_MS - 90_000 }, 150_000_001n, true, refusal(/250001$/)],
    ['does not wait for an HTLC of unknown age', {}, 150_000_001n, true, refusal(/250001$/)],
    ['does not wait if it would not fit alone', young, 250_000_001n, true, refusal(/350001$/)],
    ['passes beside an incomplete MPP set', { isUndecided: true }, 250_000_000n, false, 'pass'],
  ])('a second HTLC %s', (_name, earlier, amountMsat, mayWait, answer) => {
    expect(beside(earlier, amountMsat, mayWait).answer).toEqual(answer);
  });

  it('keeps a peer to its share if the node has another peer', () => {
    const answers = [
      beside({}, 87_500_000n, true, 'other'),
      beside({}, 87_500_001n, true, 'other'),
      beside(young, 87_500_001n, true, 'other'),
    ];
    expect(answers.map(({ answer }) => answer)).toEqual(['pass', refusal(/its share/), 'wait']);
  });

  it.each([
    ['a refusal for the whole wallet', 150_000_001n, false, 'peer', ['fee_reserve_low']],
    ['waiting', 150_000_001n, true, 'peer', []],
    ["a refusal for a peer's share", 87_500_001n, false, 'other', []],
  ])('raises the alarm or not after %s', async (_name, amountMsat, mayWait, otherPeer, expected) => {
    const { reserve, world, codes } = beside(young, amountMsat, mayWait, otherPeer);
    // This is enough for the HTLC in flight, so that only the refusal can raise the alarm.
    world.walletSat = 10_000n;
    await reserve.update();
    expect(codes()).toEqual(expected);
  });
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
    [20_269n, 144],
    [20_270n, 0],
  ])(
    'stays mildly for a day after a refused HTLC, unless the wallet has enough by then (%i sat)',
    async (walletSat, expected) => {
      const { reserve, alarms, world } = reserveOf([receiving(300_000_000n)]);
      reserve.admit(requestOf([incoming(300_000_000n)]));
      world.walletSat = walletSat;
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
      let reads = 0;
      const utxo = {
        get amountSat() {
          reads++;
          return BigInt(count) * 20_270n + 5_000n;
        },
      };
      const { reserve } = reserveOf(channels, 0n, accepted, { wallet: () => ({ reserve: { utxos: () => [utxo] } }) });
      expect(
        reserve.refusesAny(
          channels.map((channel) => ({ channel, amountMsat })),
          amountMsat,
        ),
      ).toBe(false);
      // Each try reads the wallet's UTXO.
      return reads;
    }
    expect(tries(100)).toBe(tries(20));
  });
});

it('counts the UTXOs that the close of a channel holds for that channel', () => {
  const { reserve } = reserveOf([receiving(300_000_000n)], 0n, [incoming(300_000_000n)]);
  expect(reserve.enforcement(undefined, new Map([[1, 20_270n]])).unbackedMsat).toBe(0n);
});
