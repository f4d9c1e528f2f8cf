import { describe, expect, it, vi } from 'vitest';
import { MAX_MSAT } from '../../../../protocols/units.ts';
import { RiskAccount } from '../../../../src/lightning/risk/risk-account.ts';
import { fake, fakeChannel, fakeChannels, fakeLogger, htlcRow, type Fake } from '../../../harness/fakes.ts';

const received = (...amounts: bigint[]) => amounts.map((amountMsat, id) => htlcRow('received', id, amountMsat));
const taken = (channelIndex: number, id: number, amountMsat: bigint) => ({
  incoming: { channelIndex, id: BigInt(id), amountMsat },
  valueMsat: amountMsat,
});
const zeroConf = (toLocalMsat: bigint, more = {}) => ({
  confirmation: undefined,
  isOpener: false,
  toLocalMsat,
  ...more,
});
const purchase = (peer: string, amountMsat: bigint) => ({ amountMsat, threats: [{ peer, part: 'purchases' }] });
const splicing = { spliceRequest: {} };

/** A peer may put 1,000 sat at risk, all peers 5,000 sat, and a splice has room for 2,000 sat of HTLCs. */
function setUp(channels: Fake[], { options, accepted = [], purchases = [], reserve: given, ...parts }: Fake = {}) {
  const logger = fakeLogger();
  const chain = { height: 200 };
  const reserve = fake({
    maxUnbackedSat: 2_000n,
    hasHtlcOutputs: false,
    backsAll: () => true,
    enforcement: () => ({ shares: new Map(), worstSat: 7n }),
    admit: vi.fn(() => 'pass'),
    ...given,
  });
  const limits = { maxPeerRiskSat: 1_000n, maxRiskSat: 5_000n, maxUnbackedSat: 2_000n };
  const risk = new RiskAccount(
    { logger, channelPolicy: { minimumDepth: 3, maxDustHtlcExposureMsat: 0n }, ...limits, ...options },
    {
      channels: fakeChannels(channels),
      reserve,
      blockHeight: () => chain.height,
      accepted: () => accepted,
      purchases: () => purchases,
      mayCarryDust: () => true,
      ...parts,
    },
  );
  const accepts = (id: number, use: Fake = { purpose: 'invoice' }) =>
    risk.mayAccept(channels[0], channels[0].htlcs.rows()[id].details, use);
  const forwards = (amountMsat: bigint, asked: Fake[] = [], mayWait?: boolean) =>
    risk.mayForward(
      channels[0],
      fake({ incoming: { channelIndex: 9, id: 0n, amountMsat }, outgoing: { amountMsat } }),
      () => asked,
      mayWait,
    );
  return { risk, reserve, logger, chain, accepts, forwards };
}
const unbacked = {
  hasHtlcOutputs: true,
  backsAll: () => false,
  enforcement: () => ({ shares: new Map([[1, { isBacked: false }]]) }),
};
const defaults = { maxPeerRiskSat: undefined, maxRiskSat: undefined };

describe('a received HTLC', () => {
  it("may bring a peer's sum to its limit, and not beyond", () => {
    const channel = fakeChannel(1, { rows: received(500_000n, 500_000n, 1n) });
    expect(setUp([channel], { accepted: [taken(1, 0, 500_000n)] }).accepts(1)).toBe(true);
    const full = setUp([channel], { accepted: [taken(1, 0, 500_000n), taken(1, 1, 500_000n)] });
    expect(full.accepts(2)).toBe(false);
    expect(full.logger.lines).toEqual([
      expect.stringMatching(/1\u202f001 sat would be at risk.*max_peer_risk_sat is 1\u202f000 sat/),
    ]);
  });

  it('counts once if it is checked again, and beside an HTLC with the same id in another channel', () => {
    const both = fakeChannel(2, { rows: received(500_000n, 500_000n, 1n) });
    const accepted = [taken(2, 0, 500_000n), taken(2, 1, 500_000n)];
    expect(setUp([both], { accepted }).accepts(1)).toBe(true);
    expect(setUp([fakeChannel(1, { rows: received(1n) }), both], { accepted }).accepts(0)).toBe(false);
  });

  it.each<Fake[]>([
    ['other', 4_999_000n, true],
    ['other', 4_999_001n, false],
    ['peer', 999_000n, true],
    ['peer', 999_001n, false],
  ])('of 1 sat beside a purchase from %s of %s msat is accepted: %s', (peer, amountMsat, isAccepted) => {
    const channel = fakeChannel(1, { rows: received(1_000n) });
    expect(setUp([channel], { purchases: [purchase(peer, amountMsat)] }).accepts(0)).toBe(isAccepted);
  });

  it.each<Fake[]>([
    ["another peer's limit", 'other', 4_000_000n, {}, true],
    ["the node's limit", 'other', 5_000_000n, {}, false],
    ["the same peer's limit", 'peer', 1_000_000n, {}, false],
    ['a default limit', 'peer', 900_000_000n, defaults, true],
  ])('is judged beside a zero-conf balance at %s', (_, nodeId, balanceMsat, options, isAccepted) => {
    const channels = [fakeChannel(1, { rows: received(1n) }), fakeChannel(2, { nodeId, data: zeroConf(balanceMsat) })];
    expect(setUp(channels, { options }).accepts(0)).toBe(isAccepted);
  });

  it('counts against a default limit in a just-in-time channel', () => {
    const channel = (balanceMsat: bigint) =>
      fakeChannel(1, { rows: received(1n), data: zeroConf(balanceMsat, { isJit: true }) });
    expect([1_999_999n, 2_000_000n].map((each) => setUp([channel(each)], { options: defaults }).accepts(0))).toEqual([
      true,
      false,
    ]);
  });

  it('counts beside unbacked HTLCs', () => {
    const reserve = { hasHtlcOutputs: true, enforcement: () => ({ shares: new Map([[1, { isBacked: false }]]) }) };
    const channel = fakeChannel(1, { rows: received(1_000_000n, 1n) });
    expect(setUp([channel], { reserve, accepted: [taken(1, 0, 1_000_000n)] }).accepts(1)).toBe(false);
  });

  it('passes beyond all limits if it adds nothing to them', () => {
    const channels = [fakeChannel(1, { rows: received(5n), data: zeroConf(0n) })];
    expect(setUp(channels, { options: defaults, purchases: [purchase('peer', 90_000_000n)] }).accepts(0)).toBe(true);
    const ordinary = [fakeChannel(1, { rows: received(546_000n) })];
    expect(setUp(ordinary, { purchases: [purchase('peer', 90_000_000n)] }).accepts(0)).toBe(true);
  });

  it.each<Fake[]>([
    [1_000_000n, true],
    [1_000_001n, false],
  ])('of %s msat that the wallet cannot back is accepted: %s', (amountMsat, isAccepted) => {
    const { accepts } = setUp([fakeChannel(1, { rows: received(amountMsat) })], { reserve: unbacked });
    expect(accepts(0)).toBe(isAccepted);
  });

  it('does not count as unbacked while its MPP set is incomplete, or while it waits as a forward', () => {
    const channels = [fakeChannel(1, { rows: received(1_000_001n) })];
    expect(setUp(channels, { reserve: unbacked }).accepts(0, { purpose: 'invoice', isUndecided: true })).toBe(true);
    const answers = ['wait', 'pass'].map((answer) =>
      setUp(channels, { reserve: { ...unbacked, admit: () => answer } }).accepts(0, { purpose: 'forward' }),
    );
    expect(answers).toEqual([true, false]);
  });

  it('is refused if the fee reserve falls short, and the log says why', () => {
    const reserve = { admit: () => ({ refusal: 'it is short' }) };
    const { accepts, logger } = setUp([fakeChannel(1, { rows: received(354_000n) })], { reserve });
    expect([accepts(0), logger.lines]).toEqual([false, [expect.stringContaining('it is short')]]);
  });

  const earlierParts = [taken(2, 5, 400_000n).incoming];
  it.each<Fake[]>([
    ['a payment', { purpose: 'spontaneous' }, [taken(1, 0, 354_000n)], false],
    ['a forward, which may wait', { purpose: 'forward' }, [taken(1, 0, 354_000n)], true],
    ['no part of an incomplete set', { purpose: 'invoice', earlierParts, isUndecided: true }, [], false],
    ['all parts of a set', { purpose: 'invoice', earlierParts }, [taken(2, 5, 400_000n), taken(1, 0, 354_000n)], false],
  ])('asks the fee reserve about %s', (_, use, htlcs, mayWait) => {
    const { accepts, reserve } = setUp([fakeChannel(1, { rows: received(354_000n) })]);
    accepts(0, use);
    expect(reserve.admit.mock.calls).toMatchObject([[{ htlcs, purpose: use.purpose, mayWait }]]);
  });

  it('is refused beyond the limit of a splice', () => {
    const channel = fakeChannel(1, { rows: received(2_000_000n, 600_000n), data: splicing });
    const { accepts } = setUp([channel], { options: { maxPeerRiskSat: 5_000n } });
    expect([accepts(0), accepts(1)]).toEqual([true, false]);
  });

  it("of dust fits an LSP's budget if it does without the later ones", () => {
    const channel = fakeChannel(1, { rows: received(10n, 20n, 546_000n) });
    const mayCarryDust = fake((each, added) => 30n + added(each) + added(fakeChannel(2)) <= 10n);
    const { accepts } = setUp([channel], { mayCarryDust });
    expect([accepts(0), accepts(1), accepts(2)]).toEqual([true, false, true]);
  });

  it.each<Fake[]>([
    ['wait', true],
    ['pass', false],
    [{ refusal: 'it is short' }, false],
  ])('is crowded out only if the fee reserve says that it may wait: %j', (answer, isCrowdedOut) => {
    const { risk } = setUp([], { reserve: fake({ admit: ({ mayWait }) => mayWait && answer }) });
    const htlc = fake({ id: 0n, amountMsat: 354_000n });
    expect(risk.isCrowdedOut(fakeChannel(1), htlc, { purpose: 'invoice' })).toBe(isCrowdedOut);
  });
});

describe('a channel whose commitment the backend cannot relay', () => {
  it('neither receives nor forwards, and one refusal is logged for each block', () => {
    const channel = fakeChannel(1, { rows: received(600_000n) });
    const { risk, accepts, forwards, logger, chain } = setUp([channel], { canRelay: () => false });
    expect([accepts(0), forwards(600_000n), risk.receivableMsat(channel)]).toEqual([false, false, 0n]);
    expect(logger.lines).toEqual([expect.stringContaining('cannot relay')]);
    chain.height += 1;
    forwards(600_000n);
    expect(logger.lines).toHaveLength(2);
    const relayed = setUp([channel], { canRelay: () => true });
    expect([relayed.accepts(0), relayed.forwards(600_000n), relayed.risk.receivableMsat(channel)]).toEqual([
      true,
      true,
      MAX_MSAT,
    ]);
  });
});

describe('a forward', () => {
  it('during a splice fits beside the HTLCs of its channel, and those asked of it in this turn', () => {
    const channels = [fakeChannel(1, { rows: received(600_000n), data: splicing }), fakeChannel(2, { data: splicing })];
    const { forwards } = setUp(channels, { options: { maxPeerRiskSat: 5_000n } });
    const asked = [
      { channelIndex: 1, amountMsat: 400_000n },
      { channelIndex: 2, amountMsat: 900_000n },
    ];
    expect([forwards(1_000_000n, asked), forwards(1_000_001n, asked)]).toEqual([true, false]);
  });

  it('of dust passes a splice that is over its limit, and larger ones pass a channel without a splice', () => {
    const rows = received(3_000_000n);
    expect(setUp([fakeChannel(1, { rows, data: splicing })]).forwards(353_999n)).toBe(true);
    expect(setUp([fakeChannel(1, { rows })]).forwards(354_000n)).toBe(true);
  });

  it("counts against the outgoing peer's limit before the channel has it", () => {
    const { forwards } = setUp([fakeChannel(1)], { purchases: [purchase('peer', 900_000n)] });
    expect([forwards(100_000n), forwards(100_001n), forwards(546_000n)]).toEqual([true, false, true]);
  });

  it("of dust names the idle channels that get dust in this turn, since an LSP's budget skips the others", () => {
    const mayCarryDust = fake((_channel, _added, changed = []) => [...changed].includes(2));
    const { forwards } = setUp([fakeChannel(1), fakeChannel(2)], { mayCarryDust });
    expect(forwards(20n, [{ channelIndex: 2, amountMsat: 10n }])).toBe(true);
  });

  it("of dust fits an LSP's budget together with the other dust of this turn", () => {
    const mayCarryDust = fake((channel, added) => added(channel) <= 30n);
    const { forwards } = setUp([fakeChannel(1)], { mayCarryDust });
    const asked = [{ channelIndex: 1, amountMsat: 10n }];
    expect([forwards(20n, asked), forwards(21n, asked)]).toEqual([true, false]);
    expect(setUp([fakeChannel(1, { data: splicing })], { mayCarryDust: () => false }).forwards(546_000n)).toBe(true);
  });

  it.each<Fake[]>([
    ['pass', false, true],
    ['wait', true, 'wait'],
    [{ refusal: 'it is short' }, true, false],
  ])('follows the fee reserve, which sees both of its channels: %j', (answer, mayWait, expected) => {
    const { forwards, reserve } = setUp([fakeChannel(1)], { reserve: { admit: vi.fn(() => answer) } });
    expect(forwards(600_000n, [], mayWait)).toBe(expected);
    const htlcs = [{ incoming: { channelIndex: 9 }, valueMsat: 600_000n, outgoing: { channelIndex: 1 } }];
    expect(reserve.admit.mock.calls).toMatchObject([[{ htlcs, purpose: 'forward', mayWait }]]);
  });
});

describe('the account of money at risk', () => {
  it.each<Fake[]>([
    ["the peer's limit leaves", zeroConf(300_000n), {}, [], 700_000n],
    ["the node's limit leaves", zeroConf(300_000n), {}, [purchase('other', 4_500_000n)], 200_000n],
    ['is asked, under default limits', zeroConf(300_000n), defaults, [], MAX_MSAT],
    ['the defaults leave to an LSP', zeroConf(300_000n, { isJit: true }), defaults, [], 1_700_000n],
  ])('lets a zero-conf channel receive what %s', (_, data, options, purchases, amountMsat) => {
    const channel = fakeChannel(1, { data });
    expect(setUp([channel], { options, purchases }).risk.receivableMsat(channel)).toBe(amountMsat);
  });

  it.each<Fake[]>([
    [1_000_000n, splicing, undefined],
    [1_000_001n, splicing, expect.stringContaining('max_peer_risk_sat')],
    [2_000_001n, {}, expect.stringContaining('max_unbacked_sat')],
    [2_000_001n, { splices: [{}] }, undefined],
  ])(
    'lets a splice begin only within the limits, and its RBF attempt always (%s msat, %o)',
    (amountMsat, data, fault) => {
      const channel = fakeChannel(1, { data, rows: received(amountMsat) });
      expect(setUp([channel], { accepted: [taken(1, 0, amountMsat)] }).risk.spliceFault(channel)).toEqual(fault);
    },
  );

  it('allows a zero-conf channel only with room for one more msat', () => {
    const { risk } = setUp([]);
    expect([999_999n, 1_000_000n].map((each) => risk.mayUseUnconfirmed('peer', each, false))).toEqual([true, false]);
    const usual = setUp([], { options: defaults }).risk;
    expect([false, true].map((isJit) => usual.mayUseUnconfirmed('peer', 2_000_000n, isJit))).toEqual([true, false]);
  });

  it("names the limit that a purchase exceeds, without the node's sum", () => {
    const { risk } = setUp([], { purchases: [purchase('other', 4_500_000n)] });
    expect(risk.purchaseFault('peer', 500_000n)).toBeUndefined();
    expect(risk.purchaseFault('peer', 500_001n)).toMatch(/^\D*channel.max_risk_sat$/);
    expect(risk.purchaseFault('peer', 1_000_001n)).toContain('channel.max_peer_risk_sat');
  });

  it("reports a forward for both peers, and once in the node's sum", () => {
    const channels = [
      fakeChannel(1),
      fakeChannel(2, { nodeId: 'next' }),
      fakeChannel(3, { nodeId: 'empty', data: zeroConf(0n) }),
    ];
    const forward = (id: number, channelIndex: number, amountMsat: bigint) => ({
      ...taken(1, id, 600_000n),
      valueMsat: amountMsat,
      outgoing: { channelIndex, amountMsat },
    });
    const { risk } = setUp(channels, {
      accepted: [forward(0, 2, 500_001n), forward(1, 1, 590_000n)],
      purchases: [purchase('next', 30_000n)],
    });
    const { peers, ...node } = risk.report();
    expect(node).toMatchObject({
      totalSat: 1_121n,
      countedSat: 531n,
      limitSat: 5_000n,
      worstFeesSat: 7n,
      partsSat: { dust: 501n, htlcs: 590n, purchases: 30n },
    });
    expect([...peers]).toMatchObject([
      ['peer', { totalSat: 1_091n, countedSat: 0n, limitSat: 1_000n, partsSat: { dust: 0n, htlcs: 1_091n } }],
      ['next', { totalSat: 531n, countedSat: 531n, partsSat: { dust: 501n, purchases: 30n } }],
    ]);
    expect(risk.totalSat()).toBe(1_121n);
  });
});
