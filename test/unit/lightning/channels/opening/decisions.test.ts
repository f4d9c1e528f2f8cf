import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { defaultPolicy } from '../../../../../machines/channel/policy.ts';
import { displayTxid, hexOf } from '../../../../../protocols/hex.ts';
import { encodeFeatures } from '../../../../../protocols/wire/features.ts';
import { decodeMessage } from '../../../../../protocols/wire/messages.ts';
import { openDatabase } from '../../../../../src/adapters/sqlite/sqlite-database.ts';
import { Tasks } from '../../../../../src/common/runtime/tasks.ts';
import { signerOf } from '../../../../../src/devnet/testing/simulated/signers.ts';
import { settled, VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { newAlias } from '../../../../../src/lightning/channels/opening/aliases.ts';
import { awaitedSums } from '../../../../../src/lightning/channels/opening/awaited-change.ts';
import { ChannelAccepter } from '../../../../../src/lightning/channels/opening/channel-accepter.ts';
import { ChannelOpener } from '../../../../../src/lightning/channels/opening/channel-opener.ts';
import { Contributions } from '../../../../../src/lightning/channels/opening/contributions.ts';
import { ChannelHook } from '../../../../../src/lightning/hooks/channel-hook.ts';
import { fake, fakeChannel, fakeChannels, fakeTurn, filled, type Fake } from '../../../../harness/fakes.ts';

const peer = hexOf(signerOf('bob').node.nodeId);
const typeWith = (name: string) =>
  encodeFeatures(fake({ option_static_remotekey: 'required', option_anchors: 'required', [name]: 'required' }));

/** Returns the options that both sides of an opening need. `list` has the channels, and `created` their terms. */
function commonParts(list: Fake[] = []) {
  const [clock, turn] = [new VirtualClock(), fakeTurn()];
  const created: Fake[] = [];
  const create = (terms: Fake, slots: Fake) => {
    created.push({ ...terms, slots });
    list.push(
      fakeChannel(list.length, {
        nodeId: hexOf(terms.remoteNodeId),
        lifecycle: 'opening',
        awaitsFundingSigned: true,
        isFundedBy: vi.fn(() => true),
      }),
    );
    return list.at(-1);
  };
  const events = () => turn.events.splice(0).map(({ channelIndex, event }: Fake) => `${event.type} ${channelIndex}`);
  return fake({
    clock,
    turn,
    list,
    created,
    events,
    channels: { ...fakeChannels(list), find: () => undefined, create },
    dispatcher: { submit: turn.dispatch, inTurn: async (work: Fake) => work(turn) },
    randomBytes: () => filled(1),
    featuresWith: () => [],
    newScript: () => filled(1, 22),
    newAlias: () => 1n,
    blockHeight: () => 500,
    feeEstimate: () => 2_000,
  });
}

describe("a peer's open_channel", () => {
  function answer(message: object, { list, hasRoom = true, ...given }: Fake = {}) {
    const parts = commonParts(list);
    const send = vi.fn();
    const accepter = new ChannelAccepter({
      ...parts,
      send,
      channelPolicy: defaultPolicy,
      zeroConfPeers: [],
      isJit: () => false,
      fundsTogether: () => true,
      zeroFeeRefusal: () => 'no zero fee',
      risk: { mayUseUnconfirmed: () => hasRoom },
      ...given,
    });
    const open = {
      type: 'open_channel',
      temporaryChannelId: filled(1),
      channelFlags: 0,
      feeratePerKw: 0,
      fundingSatoshis: 1n,
      pushMsat: 0n,
      ...message,
    };
    accepter.accept(peer, fake(open), filled(0), parts.turn);
    parts.turn.commit();
    const [terms] = parts.created;
    const result = terms
      ? terms.isZeroConf
        ? 'zero-conf'
        : 'ordinary'
      : new TextDecoder().decode(fake(decodeMessage(send.mock.calls[0]![1][0])).data);
    return { ...parts, accepter, result };
  }

  const zeroConf = { channelType: typeWith('option_zeroconf') };
  const trusted = { zeroConfPeers: [peer], featuresWith: () => ['option_zeroconf'] };
  const jit = { isJit: () => true };
  const dual = { type: 'open_channel2' };
  it.each<Fake[]>([
    ['ordinary', {}, {}],
    ['at most 0 channels', {}, { maxUnfunded: { perPeer: 0, total: 1 } }],
    ['too many pending', {}, { maxUnfunded: { perPeer: 1, total: 0 } }],
    ['ordinary', {}, { zeroConfPeers: [peer] }],
    ['ordinary', {}, { ...trusted, hasRoom: false }],
    ['ordinary', dual, { ...trusted, ...jit }],
    ['zero-conf', {}, trusted],
    ['zero-conf', zeroConf, { zeroConfPeers: [peer] }],
    ['zero-conf', {}, jit],
    ['channel.zero_conf_peers', zeroConf, {}],
    ['too much money at risk', zeroConf, { ...trusted, hasRoom: false }],
    ['too much money at risk', {}, { ...jit, hasRoom: false }],
    ['not support zero-conf for dual-funded', { ...dual, ...zeroConf }, trusted],
    ['option_dual_fund is not negotiated', dual, { fundsTogether: () => false }],
    ['option_simple_taproot', { nextLocalNonce: filled(1) }, {}],
    ['option_simple_taproot', { channelType: typeWith('option_simple_taproot') }, {}],
    ['without option_scid_alias', { channelType: typeWith('option_scid_alias'), channelFlags: 1 }, {}],
    ['no zero fee', { channelType: typeWith('zero_fee_commitments') }, {}],
    ['other than zero', { temporaryChannelId: filled(0) }, {}],
  ])('is answered by its type and the trust in the peer: %s (%#)', (result, message, given) => {
    const isAccepted = result === 'ordinary' || result === 'zero-conf';
    expect(answer(message, given).result).toEqual(isAccepted ? result : expect.stringContaining(result));
  });

  const unfunded = (count: number, nodeId: string, more = {}) =>
    Array.from({ length: count }, (_, index) =>
      fakeChannel(index, { nodeId, data: { isOpener: false, shortChannelId: undefined }, ...more }),
    );
  const others = [
    fakeChannel(1, { nodeId: peer, data: { shortChannelId: undefined } }),
    ...unfunded(1, peer, { isEnded: true }),
  ];
  it.each<Fake[]>([
    [/^ordinary/, [...unfunded(3, peer), ...others]],
    [/^at most 4/, unfunded(4, peer)],
    [/^ordinary/, unfunded(99, 'other')],
    [/^too many/, [...unfunded(99, 'other'), ...unfunded(1, peer)]],
    [
      /^ordinary/,
      [...unfunded(100, 'other'), ...unfunded(1, peer), fakeChannel(1, { nodeId: peer, data: { isOpener: false } })],
    ],
  ])('is one of at most 4 unfunded ones of a peer, and 100 of all peers without a funded one (%#)', (result, list) => {
    expect(answer({}, { list }).result).toMatch(result);
  });

  it('takes the place of a failed one', () => {
    expect(answer({}, { list: unfunded(4, peer, { canMakeRoom: true }) }).events()).toEqual([
      'placeNeeded 0',
      'message 4',
    ]);
  });

  it('times out after five minutes, unless it has gone on, was discarded, or the node stops', () => {
    const [slow, funded, lost, stopped] = [answer({}), answer({}), answer({}), answer({})];
    slow.accepter.changed(slow.list[0]);
    slow.accepter.forgetLost();
    funded.accepter.changed(fakeChannel(0));
    lost.list.pop();
    lost.accepter.forgetLost();
    stopped.accepter.stop();
    expect([slow, funded, lost, stopped].map(({ clock }) => clock.nextDueMs)).toEqual([
      300_000,
      undefined,
      undefined,
      undefined,
    ]);
    slow.clock.runNext();
    expect([slow.events(), slow.created[0].openingFeeratePerKw]).toEqual([['message 0', 'openingTimedOut 0'], 2_000]);
  });
});

describe('an opening of our own', () => {
  async function begun(requests: object[], { dual = false, outside, ...given }: Fake = {}) {
    const parts = commonParts();
    const link = { isDual: false };
    const renegotiate = vi.fn(async (_nodeId: string, isDual: boolean) => void (link.isDual = isDual));
    const peers = { isUp: () => true, canFundTogether: () => dual, fundsTogether: () => link.isDual, renegotiate };
    const fund = vi.fn();
    const opener = new ChannelOpener({ ...parts, peers, fund, needsChange: () => false, ...given });
    const asked = requests.map((each) =>
      fake({ nodeId: peer, amountSat: 100_000n, pushMsat: 0n, feeratePerKw: 1_000, ...each }),
    );
    const outcome = { text: 'pending' };
    void opener.open(asked, outside).then(
      () => (outcome.text = 'opened'),
      (error: Error) => (outcome.text = error.message),
    );
    await settled();
    const ended = async () => {
      await settled();
      return outcome.text;
    };
    const sign = (index: number) => opener.signed(parts.list[index], fake({}), filled(0), parts.turn);
    const become = (index: number, more: object) => opener.changed(Object.assign(parts.list[index], more));
    const accept = () => parts.list.forEach(({ index }: Fake) => opener.fund(index, fake({})));
    parts.events();
    return { ...parts, opener, renegotiate, fund, ended, sign, become, accept, asked };
  }
  const refusedFor = (reason: string) => ({
    lifecycle: 'abandoned',
    data: { failure: { code: 'refused', reason, by: 'local' } },
  });

  it.each<Fake[]>([
    [true, [{}], {}],
    [false, [{ pushMsat: 1n }], {}],
    [false, [{ isZeroConf: true }], {}],
    [false, [{}, {}], {}],
    [false, [{}], { needsChange: () => true }],
    [false, [{}], { outside: () => {} }],
    [false, [{}], { dual: false }],
  ])(
    'is dual-funded only if it is single, plain and paid by confirmed UTXOs: %s (%#)',
    async (isDualFunded, requests, given) => {
      const { created, renegotiate } = await begun(requests, { dual: true, ...given });
      expect([created[0].isDualFunded, renegotiate.mock.calls.length]).toEqual([isDualFunded, Number(isDualFunded)]);
    },
  );

  it('gets the HTLC slots that the wallet can back after it has funded the whole batch', async () => {
    const { created } = await begun([{}, { amountSat: 50_000n }], { slotsFor: (...asked: unknown[]) => asked });
    const slots = [peer, 'anchors', 150_000n];
    expect(created.map((each: Fake) => each.slots)).toEqual([slots, slots]);
  });

  it('waits for the earlier one with a peer that has both protocols', async () => {
    const { opener, asked, created, become } = await begun([{}], { dual: true });
    void opener.open(asked);
    await settled();
    expect(created).toHaveLength(1);
    become(0, refusedFor('no'));
    await settled();
    void opener.open(asked);
    await settled();
    expect(created).toHaveLength(2);
  });

  it('has zero-fee commitments only if it is not sold, an upfront shutdown script only if one is given, and a bounded feerate', async () => {
    const { created } = await begun([{ closeTo: filled(9, 22) }, { isSold: true, feeratePerKw: 999_999 }], {
      isZeroFeeWith: () => true,
    });
    expect(
      created.map(({ channelType, hasUpfrontShutdownScript, isOpener }: Fake) => [
        channelType !== undefined,
        hasUpfrontShutdownScript,
        isOpener,
      ]),
    ).toEqual([
      [true, true, true],
      [false, false, true],
    ]);
    expect(created.map(({ feeratePerKw }: Fake) => feeratePerKw)).toEqual([1_000, 4 * 2 * 2_000]);
  });

  it("leaves the check of a single channel's signature to that channel", async () => {
    const { accept, sign, list, events, become, ended, clock } = await begun([{}]);
    accept();
    sign(0);
    expect([events(), list[0].isFundedBy.mock.calls]).toEqual([['message 0'], []]);
    become(0, { lifecycle: 'confirming' });
    expect([await ended(), clock.pending]).toEqual(['opened', 0]);
  });

  it('of a batch holds valid signatures until all are there, and passes others on to be refused', async () => {
    const { accept, sign, list, events, fund } = await begun([{}, {}]);
    accept();
    sign(0);
    list[1].isFundedBy.mockReturnValueOnce(false);
    sign(1);
    expect([events(), fund.mock.calls.length]).toEqual([['message 1'], 1]);
    sign(1);
    expect(events()).toEqual(['message 0', 'message 1']);
  });

  it('of a batch completes no channel if another has ended in the same turn, and names only the cause', async () => {
    const { accept, sign, list, events, become, ended } = await begun([{}, {}]);
    accept();
    sign(0);
    Object.assign(list[0], refusedFor('too small'));
    sign(1);
    expect(events()).toEqual(['fundingUnavailable 1']);
    become(1, refusedFor('another channel in the same funding batch could not be opened'));
    expect(await ended()).toBe(`none of the 2 channels was opened: ${peer}: too small`);
  });

  it('of a batch names a common cause once', async () => {
    const { become, ended } = await begun([{}, {}]);
    for (const index of [0, 1]) become(index, refusedFor('no funds'));
    expect(await ended()).toBe('none of the 2 channels was opened: no funds');
  });

  it('that is being signed as a dual funding is reported once the peer is offline or its time is up', async () => {
    const signing = (connection: string) => ({
      lifecycle: 'confirming',
      value: { connection, funding: { signing: 'awaitingSignatures' } },
    });
    const [online, offline] = [await begun([{}]), await begun([{}])];
    online.become(0, signing('online'));
    offline.become(0, signing('offline'));
    expect([await online.ended(), await offline.ended()]).toEqual(['pending', 'opened']);
    online.clock.advance(300_000);
    expect(await online.ended()).toBe('opened');
  });

  it('ends when the peer is silent for five minutes, its turn is discarded, or the node stops', async () => {
    const [silent, lost, stopped] = [await begun([{}]), await begun([{}]), await begun([{}])];
    lost.list.pop();
    for (const { opener } of [silent, lost]) opener.abortLost('discarded');
    stopped.opener.abortAll('stopping');
    silent.clock.advance(300_000);
    expect([
      silent.events(),
      await silent.ended(),
      await lost.ended(),
      await stopped.ended(),
      stopped.clock.pending,
    ]).toEqual([['openingTimedOut 0'], 'pending', 'discarded', 'stopping', 0]);
  });

  it('gets an alias above all real blocks that no channel has', () => {
    const first = 16_250_000n << 40n;
    expect(newAlias(fakeChannels([fakeChannel(1, { data: { localAlias: first } })]), () => filled(0, 8))).toBe(
      first + 1n,
    );
  });
});

describe("our contribution to a peer's dual funding", () => {
  const keys = {
    local: { ...signerOf('alice').channel(0).publicKeys, dustLimitSatoshis: 354n },
    remote: signerOf('bob').channel(0).publicKeys,
  };
  const opening = (index: number, data = {}, more = {}) =>
    fakeChannel(index, {
      data: { ...keys, isOpener: false, funding: undefined, openingAttempts: [], fundingSatoshis: 100_000n, ...data },
      ...more,
    });

  function setUp(
    amounts: Record<string, bigint>,
    { totalSat, others = [], availableSat = 10n, stored, maxFundingSatoshis = 10n ** 8n }: Fake = {},
  ) {
    const database = openDatabase({ path: ':memory:' });
    onTestFinished(() => database.close());
    const [clock, list, release] = [new VirtualClock(), [...others], vi.fn()];
    const wallet = fake({
      release,
      ownChange: () => [],
      fundTransaction: () => ({ transaction: { outs: [] } }),
      utxosSpentBy: () => [],
      reserve: { sparesHtlcs: () => true },
      feeReserve: () => ({ availableSat, neededSat: 10n }),
    });
    const contributions = new Contributions(
      fake({
        database,
        clock,
        wallet,
        channels: fakeChannels(list),
        channelStore: { loadIfSound: () => stored && { data: stored } },
        chain: { feeratePerKw: async () => 2_000 },
        peerLog: () => undefined,
        channelPolicy: { maxFundingSatoshis },
        contributions: { amountsSat: new Map(Object.entries(amounts)), totalSat },
      }),
    );
    let count = 10;
    const add = async ({ feeratePerKw = 4_000, ...data }: Fake = {}) => {
      list.push(opening(++count, data));
      const view = fake({ blockHeight: 500, floorFeeratePerKw: 253 });
      return fake(await contributions.partOf(list.at(-1), { feeratePerKw, locktime: 0 }, view)).contribution.amountSat;
    };
    return { add, list, clock, release };
  }

  const given = (nodeId: string, data = {}) =>
    opening(1, { funding: {}, dualFunding: { localContributionSat: 300n }, ...data }, { nodeId });
  const plenty = { peer: 10n ** 9n };
  it.each<Fake[]>([
    ['nothing without a rule', { other: 500n }, {}, {}, 0n],
    ["the peer's own amount", { peer: 500n, any: 900n }, {}, {}, 500n],
    [
      'less what its channels have got',
      { peer: 500n, any: 900n },
      { others: [given('peer'), given('other'), given('peer', { isOpener: true })] },
      {},
      200n,
    ],
    ['what the total leaves', { peer: 500n }, { totalSat: 400n, others: [given('other')] }, {}, 100n],
    ['nothing beyond the total', { peer: 500n }, { totalSat: 200n, others: [given('other')] }, {}, 0n],
    ['as much as an unknown peer brings', { any: 10n ** 9n }, {}, {}, 100_000n],
    ['49 times what a named peer brings', plenty, {}, {}, 4_900_000n],
    ['what fits below a large channel', plenty, {}, { fundingSatoshis: 16_000_000n }, 777_215n],
    [
      'what fits the largest channel',
      plenty,
      { maxFundingSatoshis: 20_000_000n },
      { fundingSatoshis: 16_000_000n, features: ['option_support_large_channel'] },
      4_000_000n,
    ],
    ['nothing above twice our feerate estimate', plenty, {}, { feeratePerKw: 4_001 }, 0n],
    ['nothing below the floor of feerates', plenty, {}, { feeratePerKw: 252 }, 0n],
    ['something from the fee reserve for a named peer', { peer: 500n }, { availableSat: 9n }, {}, 500n],
  ])('is %s', async (_, amounts, world, data, amountSat) =>
    expect(await setUp(amounts, world).add(data)).toBe(amountSat),
  );

  it('counts as soon as it is offered, and takes nothing of the fee reserve for an unknown peer', async () => {
    const { add } = setUp({ peer: 500n });
    expect([await add(), await add()]).toEqual([500n, 0n]);
    const short = setUp({ any: 500n }, { availableSat: 9n });
    expect([await short.add(), short.release.mock.calls]).toEqual([0n, [['splice-11']]]);
  });

  const confirmed = { shortChannelId: 1n, isOpener: false, dualFunding: { localContributionSat: 1n } };
  it.each<Fake[]>([
    [undefined, 0n],
    [confirmed, 500n],
    [{ ...confirmed, shortChannelId: undefined }, 0n],
    [{ ...confirmed, isOpener: true }, 0n],
    [{ ...confirmed, dualFunding: undefined }, 0n],
  ])('is offered three times a day unless it confirms (%#)', async (stored, fourthSat) => {
    const { add, list, clock } = setUp({ peer: 500n }, { stored });
    const amounts: bigint[] = [];
    for (const delayMs of [0, 0, 0, 86_399_999, 1]) {
      clock.advance(delayMs);
      amounts.push(await add());
      list.pop();
    }
    expect(amounts).toEqual([500n, 500n, 500n, fourthSat, 500n]);
  });

  it('counts as change to come while it is unconfirmed and all its UTXOs are reserved', () => {
    const input = (outputIndex: number) => ({ txid: filled(3), outputIndex, amountSat: 600n });
    const funding = { txid: filled(4) };
    const sums = (inputs: object[], data = {}, lifecycle = 'confirming') => {
      const openingAttempts = [{ funding, contribution: { inputs, outputs: [{ amountSat: 70n }] } }];
      const listUnspent = () =>
        [0, 1, 2].map((outputIndex) => ({ txid: displayTxid(filled(3)), outputIndex, reserved: outputIndex < 2 }));
      return Object.values(
        awaitedSums(
          fakeChannels([opening(1, { funding, openingAttempts, confirmation: undefined, ...data }, { lifecycle })]),
          fake({ listUnspent }),
        ),
      );
    };
    expect(sums([input(0), input(1)])).toEqual([1_200n, 70n]);
    for (const each of [
      sums([input(0), input(2)]),
      sums([input(0)], { confirmation: {} }),
      sums([input(0)], {}, 'failed'),
    ])
      expect(each).toEqual([0n, 0n]);
  });
});

describe("a peer's open_channel for which a hook is attached", () => {
  function setUp(given = {}) {
    const parts = commonParts();
    const [send, queued, world] = [vi.fn(), [] as Fake[], { hasRoom: true }];
    let count = 0;
    const hooks = new ChannelHook(
      fake({ tasks: new Tasks(parts.clock), alarms: { clear: () => {} }, randomBytes: () => filled(count++) }),
    );
    const accepter = new ChannelAccepter({
      ...parts,
      dispatcher: { run: (work: Fake) => queued.push(work) },
      send,
      hook: hooks,
      channelPolicy: defaultPolicy,
      zeroConfPeers: [],
      isJit: () => false,
      risk: { mayUseUnconfirmed: () => world.hasRoom },
      ...given,
    });
    const hook = hooks.point.attach();
    const open = (nodeId = peer) => {
      const message = { type: 'open_channel', temporaryChannelId: filled(1), channelFlags: 0, fundingSatoshis: 1n };
      accepter.accept(nodeId, fake({ ...message, pushMsat: 0n }), filled(0), parts.turn);
    };
    /** Runs the turns that are due, and returns what the hook is asked. */
    const run = () => {
      for (parts.turn.commit(); queued.length > 0; parts.turn.commit()) queued.shift()(parts.turn);
      return hook.read(Infinity);
    };
    const accept = ({ id }: Fake) => hooks.decide(id, { accept: true });
    return { accepter, open, run, accept, send, world, created: parts.created };
  }

  it('is refused if too many requests of its peer, or of all, wait for the hook', () => {
    const { open, run, send } = setUp({ maxUnfunded: { perPeer: 2, total: 3 } });
    for (const name of ['bob', 'bob', 'bob', 'carol', 'dave']) open(hexOf(signerOf(name).node.nodeId));
    expect([run().length, send.mock.calls.length]).toEqual([3, 2]);
  });

  it.each(['before the question', 'after the answer'])('is dropped if its peer disconnects %s', (when) => {
    const { accepter, open, run, accept, created, send } = setUp();
    open();
    if (when === 'after the answer') expect(run().map(accept)).toEqual([true]);
    accepter.peerDisconnected(peer);
    expect([run(), created, send.mock.calls]).toEqual([[], [], []]);
  });

  it('is asked about again if it has become zero-conf since the hook accepted it', () => {
    const { open, run, accept, created, world } = setUp({
      zeroConfPeers: [peer],
      featuresWith: () => ['option_zeroconf'],
    });
    world.hasRoom = false;
    open();
    const [first] = run();
    world.hasRoom = true;
    accept(first);
    const [second] = run();
    expect([first!.minimumDepth, second!.minimumDepth, created]).toEqual([3, 0, []]);
    accept(second);
    expect([run(), created]).toMatchObject([[], [{ isZeroConf: true }]]);
  });
});
