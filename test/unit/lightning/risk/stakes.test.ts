import { describe, expect, it } from 'vitest';
import {
  dustByChannel,
  dustLimitMsat,
  dustMsat,
  dustSide,
  laterDustMsat,
} from '../../../../src/lightning/risk/dust.ts';
import { countedMsat, nodeCeilingMsat, riskLimits } from '../../../../src/lightning/risk/limits.ts';
import { channelStakes } from '../../../../src/lightning/risk/stakes.ts';
import {
  isBalanceAtRisk,
  isChosenFunding,
  limitedBoundMsat,
  partOfHtlc,
} from '../../../../src/lightning/risk/threats.ts';
import { fake, fakeChannel, fakeChannels, filled, htlcRow, type Fake } from '../../../harness/fakes.ts';

const conditions = fake({ height: 101, policy: { minimumDepth: 3 }, isUnbacked: () => false });
const unconfirmed = { confirmation: undefined };
const dataOf = (data: object) => fakeChannel(1, { data }).data;

describe('dust', () => {
  it.each<Fake[]>([
    [{ dustLimitSatoshis: 546n }, 'remote', 546_000n],
    [{ dustLimitSatoshis: 354n }, 'local', 354_000n],
    [undefined, 'local', 354_000n],
  ])('is what lacks an output in either commitment (peer: %o)', (remote, side, limitMsat) => {
    expect([dustSide(dataOf({ remote })), dustLimitMsat(dataOf({ remote }))]).toEqual([side, limitMsat]);
  });

  const rows = [
    htlcRow('received', 1, 1n),
    htlcRow('received', 2, 20n),
    htlcRow('received', 3, 545_999n),
    htlcRow('received', 4, 546_000n),
    htlcRow('offered', 5, 300n),
  ];

  it('adds up over both directions, without an HTLC at the limit', () => {
    expect(dustMsat(fakeChannel(1, { rows }))).toBe(546_320n);
    expect(dustMsat(fakeChannel(1))).toBe(0n);
  });

  it('that came after an HTLC has neither that HTLC, nor offered ones, nor one at the limit', () => {
    expect(laterDustMsat(fakeChannel(1, { rows }), 1n)).toBe(546_019n);
  });

  it('of forwards adds up for each known channel', () => {
    const htlcs = [
      [1, 5n],
      [1, 545_999n],
      [1, 546_000n],
      [2, 7n],
      [3, 9n],
      [undefined, 9n],
    ].map(([channelIndex, amountMsat]) => fake({ channelIndex, amountMsat }));
    expect([...dustByChannel(fakeChannels([fakeChannel(1), fakeChannel(2)]), htlcs)]).toEqual([
      [1, 546_004n],
      [2, 7n],
    ]);
  });
});

describe('the threat to a channel', () => {
  const splicing = { spliceRequest: {} };
  it.each<Fake[]>([
    ['a confirmed channel', {}, {}, 'htlcs'],
    ['an unconfirmed channel in use', unconfirmed, {}, 'fundings'],
    ['an unconfirmed channel before channel_ready', { ...unconfirmed, localReady: false }, {}, 'htlcs'],
    ['a restored channel', { ...unconfirmed, isRecovered: true }, {}, 'htlcs'],
    ['a channel whose confirmed RBF attempt only the peer can spend', { otherOpenings: [] }, {}, 'fundings'],
    ['a zero-conf channel one block short of minimum_depth', { isZeroConf: true }, {}, 'fundings'],
    ['a zero-conf channel at minimum_depth', { isZeroConf: true }, { height: 102 }, 'htlcs'],
    ['a zero-conf channel that was spliced', { isZeroConf: true, formerFundings: [] }, {}, 'htlcs'],
    ['a channel with a splice', splicing, {}, 'splices'],
    ['a closed channel with a splice', { ...splicing, fundingSpend: {} }, {}, 'htlcs'],
    ['a channel assumed to splice', {}, { assumed: { channelIndex: 1, isSplicing: true } }, 'splices'],
    ['a channel assumed not to splice', splicing, { assumed: { channelIndex: 1, isSplicing: false } }, 'htlcs'],
    ['a channel beside one assumed to splice', {}, { assumed: { channelIndex: 2, isSplicing: true } }, 'htlcs'],
    ['a channel with unverified state', {}, { isUnverified: () => true }, 'unverified'],
    ['a channel with verified state', {}, { isUnverified: () => false }, 'htlcs'],
    ['a channel whose commitment cannot be relayed', {}, { canRelay: () => false }, 'unbacked'],
    ['a channel whose commitment can be relayed', {}, { canRelay: () => true }, 'htlcs'],
    ['a closed channel that needs no relay', { fundingSpend: {} }, { canRelay: () => false }, 'htlcs'],
    ['a channel without UTXOs for its HTLCs', {}, { isUnbacked: () => true }, 'unbacked'],
  ])('names the part for an HTLC in %s', (_, data, given, part) => {
    const partOf = (amountMsat: bigint) => partOfHtlc(dataOf(data), amountMsat, { ...conditions, ...given });
    expect([partOf(546_000n), partOf(545_999n)]).toEqual([part, part === 'fundings' ? part : 'dust']);
  });

  it.each<Fake[]>([
    ['only this node funds it', unconfirmed, false],
    ['the peer funds it', { ...unconfirmed, isOpener: false }, true],
    ['it is dual-funded', { ...unconfirmed, dualFunding: {} }, true],
    ['its splice is unconfirmed again', { ...unconfirmed, formerFundings: [] }, true],
    ["the peer's funding transaction is confirmed", { isOpener: false }, false],
  ])('covers our balance only if the peer can double-spend the funding transaction: %s', (_, data, isAtRisk) => {
    expect(isBalanceAtRisk(dataOf(data), conditions)).toBe(isAtRisk);
  });

  it("is the owner's choice in a zero-conf channel, unless an LSP opened it just in time", () => {
    const cases = [unconfirmed, { ...unconfirmed, isJit: true }, {}];
    expect(cases.map((data) => isChosenFunding(dataOf(data), conditions))).toEqual([true, false, false]);
  });

  it.each<Fake[]>([
    ['dust in an ordinary channel', {}, {}, 500_007n],
    ['dust in an unbacked channel', {}, { isUnbacked: () => true }, 500_007n],
    ['all HTLCs during a splice', splicing, {}, 1_500_007n],
    ['HTLCs and balance in a zero-conf channel of the peer', { ...unconfirmed, isOpener: false }, {}, 601_500_007n],
    ['no negative balance', { ...unconfirmed, isOpener: false, toLocalMsat: -5n }, {}, 1_500_007n],
  ])('has an upper bound that counts %s', (_, data, given, boundMsat) => {
    const rows = [htlcRow('received', 0, 500_000n), htlcRow('offered', 0, 7n), htlcRow('offered', 1, 1_000_000n)];
    expect(limitedBoundMsat(fakeChannel(1, { data, rows }), { ...conditions, ...given })).toBe(boundMsat);
  });
});

describe('the stakes in channels', () => {
  const stakesOf = (channels: Fake[], accepted: Fake[] = []) =>
    channelStakes(fakeChannels(channels), accepted, conditions).map(
      ({ amountMsat, threats }) => `${amountMsat} ${threats.map(({ peer, part }) => `${peer}:${part}`)}`,
    );
  const forward = (id: bigint | undefined) => ({
    incoming: { channelIndex: 2, id: 0n, amountMsat: 546_000n },
    outgoing: { channelIndex: 1, id, amountMsat: 545_000n },
    valueMsat: 545_000n,
  });
  const upstream = fakeChannel(2, { nodeId: 'up' });

  it('have a forward once, with a threat from each known peer', () => {
    const downstream = fakeChannel(1, { rows: [htlcRow('offered', 4, 545_000n)] });
    expect(stakesOf([downstream, upstream], [forward(4n)])).toEqual(['545000 up:htlcs,peer:dust']);
    expect(stakesOf([upstream], [forward(undefined)])).toEqual(['545000 up:htlcs']);
  });

  const rows = [
    htlcRow('offered', 0, 545_999n),
    htlcRow('offered', 1, 546_000n),
    htlcRow('offered', 2, 30n, { removal: { kind: 'fulfilled' } }),
    htlcRow('received', 3, 4n),
  ];

  it('have our own unpaid payments if they are dust, and all of them after a force close', () => {
    expect(stakesOf([fakeChannel(1, { rows })])).toEqual(['545999 peer:dust']);
    expect(stakesOf([fakeChannel(1, { rows, lifecycle: 'failed' })])).toEqual([
      '545999 peer:dust',
      '546000 peer:htlcs',
    ]);
  });

  it('have the balance that the peer can undo, less what is paid or forwarded', () => {
    const channel = (toLocalMsat: bigint, more = {}) =>
      fakeChannel(1, { rows, data: { ...unconfirmed, isOpener: false, toLocalMsat, ...more } });
    expect(stakesOf([channel(2_000_030n)])).toEqual(['2000000 peer:fundings']);
    expect(stakesOf([channel(2_000_030n, { fundingSpend: {} })])).toEqual(['2000000 peer:fundings']);
    expect(stakesOf([channel(546_030n), upstream], [forward(1n)]).slice(1)).toEqual(['0 peer:fundings']);
    expect(stakesOf([channel(29n)])).toEqual([]);
    expect(stakesOf([fakeChannel(1, { data: { ...unconfirmed, isOpener: false } })])).toEqual([
      '600000000 peer:fundings',
    ]);
  });

  it('follow the unspent outputs of offered HTLCs once a commitment is confirmed', () => {
    const output = (id: number, direction: string, more = {}) => ({
      kind: 'htlc',
      htlc: htlcRow(direction, id, 600_000n + BigInt(id)).details,
      ...more,
    });
    const outputs = [
      output(0, 'offered'),
      output(1, 'received'),
      output(2, 'offered', { spend: {} }),
      output(3, 'offered', { kind: 'second_stage' }),
      output(4, 'offered', { paymentPreimage: filled(1) }),
    ];
    expect(stakesOf([fakeChannel(1, { rows, lifecycle: 'closing', data: { fundingSpend: {}, outputs } })])).toEqual([
      '600000 peer:htlcs',
    ]);
  });
});

describe('the limits on money at risk', () => {
  it.each<Fake[]>([
    [{}, 20_002n, 200_020n],
    [{ maxPurchaseRiskSat: 50_000n }, 60_002n, 600_020n],
    [{ maxPeerRiskSat: 100n }, 100n, 200_020n],
    [{ maxPeerRiskSat: 30_000n }, 30_000n, 300_000n],
    [{ maxRiskSat: 7n }, 20_002n, 7n],
  ])(
    'are by default the largest single limit and the dust of two channels, and ten times that: %o',
    (given, peerSat, nodeSat) => {
      expect(
        riskLimits({ maxUnbackedSat: 10_000n, channelPolicy: { maxDustHtlcExposureMsat: 5_000_001n }, ...given }),
      ).toMatchObject({
        peer: { maxSat: peerSat, isDefault: !('maxPeerRiskSat' in given) },
        node: { maxSat: nodeSat, isDefault: !('maxRiskSat' in given) },
      });
    },
  );

  it("keep the last tenth of the node's default for peers with at most a hundredth of that tenth", () => {
    const ceiling = (isDefault: boolean, peerMsat: bigint) =>
      nodeCeilingMsat(fake({ maxSat: 1_000n, isDefault }), peerMsat);
    expect([ceiling(true, 1_000n), ceiling(true, 1_001n), ceiling(false, 1_001n)]).toEqual([
      1_000_000n,
      900_000n,
      1_000_000n,
    ]);
  });

  const stake = (amountMsat: bigint, ...threats: string[]) =>
    fake({
      amountMsat,
      threats: threats
        .map((each) => each.split(' '))
        .map(([peer, part, index]) => ({ peer, part, chosenIndex: index && Number(index) })),
    });
  const counted = (stakes: Fake[], peer?: string, isDefault = true) =>
    countedMsat(stakes, fake({ isDefault, maxUnbackedSat: 1n }), peer);

  it("count a stake once if any threat counts, and for a peer only that peer's", () => {
    const stakes = [stake(1n, 'a htlcs'), stake(20n, 'a htlcs', 'b dust'), stake(300n, 'a dust', 'b dust')];
    expect([counted(stakes), counted(stakes, 'a'), counted(stakes, 'b')]).toEqual([320n, 300n, 320n]);
  });

  it('count unbacked HTLCs only up to their own limit', () => {
    const stakes = [stake(600n, 'a unbacked', 'b htlcs'), stake(5_000n, 'a unbacked', 'b dust')];
    expect(counted(stakes)).toBe(5_600n);
    expect(counted([...stakes, stake(600n, 'a unbacked')])).toBe(6_000n);
  });

  it("leave out each peer's largest zero-conf channel by default, and none if the owner set them", () => {
    const stakes = [
      stake(30n, 'a fundings 1'),
      stake(50n, 'a fundings 2'),
      stake(30n, 'a fundings 1'),
      stake(400n, 'b fundings 3'),
      stake(1_000n, 'a dust'),
    ];
    expect([counted(stakes), counted(stakes, undefined, false)]).toEqual([1_050n, 1_510n]);
  });
});

it('the balance of an idle zero-conf channel is at stake until minimum_depth', () => {
  const channels = fakeChannels([fakeChannel(1, { data: { isZeroConf: true, isOpener: false, toLocalMsat: 7_000n } })]);
  const amountsAt = (height: number) =>
    channelStakes(channels, [], { ...conditions, height }).map(({ amountMsat }) => amountMsat);
  expect([101, 102].map(amountsAt)).toEqual([[7_000n], []]);
});
