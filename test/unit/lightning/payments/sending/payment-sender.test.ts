import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RunnelError } from '../../../../../protocols/errors.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { Tasks } from '../../../../../src/common/runtime/tasks.ts';
import { signerOf } from '../../../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { PaymentQueue } from '../../../../../src/lightning/payments/sending/payment-queue.ts';
import { probeRecord } from '../../../../../src/lightning/payments/sending/payment-record.ts';
import { planKeysend } from '../../../../../src/lightning/payments/sending/payment-request.ts';
import { PaymentSender, SEARCH_STEPS_PER_TURN } from '../../../../../src/lightning/payments/sending/payment-sender.ts';
import { requestBeside, searchRoutes } from '../../../../../src/lightning/payments/sending/search-routes.ts';
import { SearchBudget } from '../../../../../src/lightning/routing/search/search-budget.ts';
import { fake, fakeRows, fakeTurn, filled, thrownBy, type Fake } from '../../../../harness/fakes.ts';

const peer = hexOf(signerOf('bob').node.nodeId);
const routeOver = (shortChannelId: bigint, amountMsat = 1_000n) => ({
  hops: [{ nodeId: peer, shortChannelId, amountToForwardMsat: amountMsat, outgoingCltvExpiry: 600 }],
  amountMsat,
  totalAmountMsat: amountMsat,
  totalFeeMsat: 0n,
  cltvExpiry: 600,
});
const found = (...routes: object[]) => ({ found: true, parts: routes.map((route) => ({ route })) });
const noRoute = (reason = 'disconnected', ruledOut = {}) => ({
  found: false,
  reason,
  message: '',
  ruledOut: { local_balance: 0, local_offline: 0, local_htlc_limits: 0, ...ruledOut },
});
const paymentSlot = (_channel: bigint, amountMsat: bigint) => (amountMsat < 354_000n ? 'any' : 'output');
const htlc = (id: number) => ({ channelIndex: 1, id: BigInt(id) });
const planOf = (seed: number, amountMsat = 1_000n) =>
  planKeysend({ nodeId: peer, amountMsat }, () => filled(seed), { nowMs: 0, blockHeight: 500 });

function setUp() {
  const [clock, turn] = [new VirtualClock(), fakeTurn()];
  const world = fake({
    full: [],
    fullOfOutputs: [],
    offered: [],
    isPaused: false,
    isGraphLoading: false,
    result: found(routeOver(1n)),
    retry: false,
    archived: false,
  });
  const store = fakeRows(({ data }) => hexOf(data.paymentHash));
  store.get = store.getIfReadable = (hash: Uint8Array) => store.rows.get(hexOf(hash));
  Object.assign(store, {
    inFlight: () => store.inStates('routing', 'queued', 'sending', 'waiting', 'failing'),
    delete: vi.fn(),
    archived: { hasPayment: () => world.archived },
    charges: { reset: vi.fn() },
    paymentIndexes: { next: vi.fn(), reset: vi.fn() },
  });
  const [offers, told, money]: [Fake[], string[], string[]] = [[], [], []];
  const options = fake({
    clock,
    store,
    later: (work) => work(),
    randomBytes: (size) => filled(offers.length + 1, size),
    publish: ({ payment }) => told.push(payment.status),
    onMoney: ({ type }) => money.push(type),
    onEnded: vi.fn(),
    onUnexpected: vi.fn(),
    onRebalancingFailed: vi.fn(),
    isGraphLoading: () => world.isGraphLoading,
    purchases: { buyerOf: () => undefined, resume: vi.fn(), reset: vi.fn() },
    currentTurn: { afterCommit: turn.afterCommit, offerHtlc: (_: number, offer: Fake) => offers.push(offer) },
    router: {
      findParts: () => world.result,
      diagnose: () => ({ cause: 'no way' }),
      reportOutcome: vi.fn(() => ({ retry: world.retry, exclude: {}, findings: [] })),
    },
    directory: {
      blockHeight: () => 500,
      isChainOld: () => false,
      channels: () => [],
      numUsable: () => 0,
      fullChannels: (slot) => (slot === 'any' ? world.full : [...world.full, ...world.fullOfOutputs]),
      paymentSlot,
      isPaused: () => world.isPaused,
      byShortChannelId: (id) => (id === 1n ? { channelIndex: 1 } : undefined),
      offeredHtlcs: () => world.offered,
    },
  });
  const payments = new PaymentSender(options);
  const commit = () => {
    payments.persist();
    turn.commit();
  };
  const pay = (seed: number, more = {}) => payments.pay({ ...planOf(seed), ...more });
  const sent = (seed: number, more = {}) => {
    pay(seed, more);
    payments.parts.offered(offers.at(-1).reference, htlc(seed));
    commit();
  };
  const rowOf = (seed: number) => store.get(planOf(seed).paymentHash);
  return { payments, options, clock, turn, world, store, offers, told, money, commit, pay, sent, rowOf };
}

describe('payments whose searches are hard', () => {
  /** Each search takes half of a turn's steps. */
  function hardSearches() {
    const all = setUp();
    const { payments, options, clock, world, commit } = all;
    const findParts = vi.fn((_request, _maxParts, budget) => (budget.spend(SEARCH_STEPS_PER_TURN / 2), world.result));
    options.router.findParts = findParts;
    const states = (...seeds: number[]) => seeds.map((seed) => all.rowOf(seed).state);
    const nextTurn = () => {
      expect(clock.nextDueMs).toBe(clock.now());
      clock.advance(0);
      payments.reconcile();
      while (payments.continueQueued());
      commit();
    };
    return { ...all, findParts, states, nextTurn };
  }

  it('search in several turns when one message fails them all', () => {
    const { payments, sent, commit, world, offers, findParts, states, nextTurn } = hardSearches();
    const seeds = [1, 2, 3, 4, 5];
    for (const seed of seeds) sent(seed);
    findParts.mockClear();
    Object.assign(world, { result: noRoute(), retry: true });
    for (const seed of seeds) payments.parts.returned(htlc(seed), 'temporary_channel_failure');
    commit();
    expect(states(...seeds)).toEqual(['failed', 'failed', 'routing', 'routing', 'routing']);
    nextTurn();
    expect(findParts).toHaveBeenCalledTimes(4);
    nextTurn();
    expect([states(...seeds), offers.length]).toEqual([seeds.map(() => 'failed'), seeds.length]);
  });

  it('search before a payment that begins in a later turn', () => {
    const { payments, pay, commit, world, states } = hardSearches();
    world.result = noRoute();
    for (const seed of [1, 2, 3, 4]) pay(seed);
    commit();
    pay(5);
    while (payments.continueQueued());
    commit();
    expect(states(3, 4, 5)).toEqual(['failed', 'failed', 'routing']);
  });

  it('can be canceled, time out, and survive a discarded turn while they wait', () => {
    const { payments, pay, commit, clock, rowOf, states, nextTurn, world } = hardSearches();
    world.result = noRoute();
    for (const seed of [1, 2, 3, 4, 5, 6]) pay(seed);
    commit();
    payments.cancel(planOf(3).paymentHash, undefined);
    commit();
    expect(rowOf(3).data.failure.code).toBe('canceled');
    payments.reset();
    nextTurn();
    expect(states(4, 5, 6)).toEqual(['failed', 'failed', 'routing']);
    clock.advance(rowOf(6).data.deadlineMs - clock.now());
    payments.reconcile();
    commit();
    expect(rowOf(6).data.failure.code).toBe('timeout');
  });
});

describe('a payment', () => {
  it('is stored, published and reported once for each change, and then leaves memory', () => {
    const { payments, sent, commit, told, money, store, options, offers } = setUp();
    sent(1, { invoice: 'lni1' });
    expect(payments.parts.offered(offers[0].reference, htlc(1))).toBe(true);
    commit();
    expect(payments.parts.fulfilled(htlc(1), filled(1))).toBe(true);
    commit();
    expect([store.saved, told, money]).toEqual([
      ['waiting', 'succeeded'],
      ['inFlight', 'succeeded'],
      ['payment.succeeded'],
    ]);
    expect(options.onEnded.mock.calls).toEqual([[planOf(1).paymentHash, undefined, 'lni1']]);
    const answers = [
      payments.parts.offered(offers[0].reference, htlc(1)),
      payments.parts.refused(offers[0].reference, '', ''),
      payments.parts.offered('forward/1/1', htlc(1)),
      payments.parts.fulfilled(htlc(1), filled(1)),
      payments.parts.failed(htlc(1), fake({})),
      payments.parts.returned(htlc(1), 'temporary_channel_failure'),
    ];
    expect([answers.includes(true), payments.size, options.router.reportOutcome.mock.calls.length]).toEqual([
      false,
      0,
      1,
    ]);
    sent(2);
    expect([1, 2].map((seed) => payments.justWritten(planOf(seed).paymentHash)?.state)).toEqual([undefined, 'waiting']);
  });

  it('is made again only after it has failed', () => {
    const { payments, sent, pay, commit, offers, store, world, options } = setUp();
    sent(1, { invoice: 'lni1' });
    expect(thrownBy(() => pay(1)).code).toBe('payment_in_flight');
    expect(payments.parts.returned(htlc(1), 'permanent_channel_failure')).toBe(true);
    commit();
    expect([store.delete.mock.calls.length, options.onEnded.mock.calls[0][1]]).toEqual([
      0,
      expect.stringContaining('closed on chain'),
    ]);
    sent(1);
    payments.parts.fulfilled(htlc(1), filled(1));
    commit();
    pay(1);
    expect([
      offers.length,
      store.delete.mock.calls.length,
      options.purchases.resume.mock.calls.length,
      options.onEnded.mock.calls.length,
    ]).toEqual([2, 1, 1, 1]);
    world.archived = true;
    expect(thrownBy(() => pay(2)).code).toBe('payment_archived');
  });

  it('that has failed succeeds after all by the preimage of its own HTLC', () => {
    const { payments, sent, commit, money, options } = setUp();
    sent(1);
    payments.parts.returned(htlc(1), 'permanent_channel_failure');
    commit();
    expect([payments.parts.fulfilled(htlc(2), filled(1)), payments.parts.fulfilled(htlc(1), filled(1))]).toEqual([
      false,
      true,
    ]);
    commit();
    expect([money, options.purchases.resume.mock.calls.length]).toEqual([['payment.failed', 'payment.succeeded'], 1]);
  });

  it('tries the same channel again, without blame, if a splice withdrew its HTLC', () => {
    const { payments, sent, world, offers, options } = setUp();
    sent(1);
    world.isPaused = true;
    payments.parts.returned(htlc(1), 'temporary_channel_failure');
    expect([offers.length, options.router.reportOutcome.mock.calls]).toEqual([2, []]);
  });

  it('sends no further part once one has failed for good, and withdraws the invoice of a rebalancing', () => {
    const { pay, commit, world, offers, rowOf, options } = setUp();
    world.result = found(routeOver(7n, 500n), routeOver(1n, 500n));
    pay(1);
    const { search } = planOf(2);
    pay(2, { search: { ...search, request: { ...search.request, circular: true } } });
    commit();
    expect([offers, rowOf(1).data.parts.map(({ outcome }: Fake) => outcome.failure.code)]).toEqual([
      [],
      ['channel_unknown', 'not_sent'],
    ]);
    expect(new Set(options.onRebalancingFailed.mock.calls.map(([hash]: Fake) => hexOf(hash)))).toEqual(
      new Set([hexOf(planOf(2).paymentHash)]),
    );
  });

  it('without an answer finds its HTLC by the onion, or else fails', () => {
    const { payments, pay, commit, world, offers, rowOf } = setUp();
    for (const seed of [1, 2]) pay(seed);
    commit();
    payments.reset();
    world.offered = [{ id: 8n, onionRoutingPacket: offers[1].onionRoutingPacket }];
    payments.reconcile();
    commit();
    expect([rowOf(1).data.failure.code, rowOf(2).data.parts[0].htlc]).toEqual(['htlc_lost', htlc(8)]);
  });

  it('of a discarded turn is forgotten, with its timer and its cost', () => {
    const { payments, pay, sent, commit, world, offers, store, options, clock, turn } = setUp();
    sent(1);
    for (const seed of [2, 3]) pay(seed);
    payments.parts.offered(offers[1].reference, htlc(2));
    world.full = [1n];
    pay(4);
    turn.discard();
    payments.reset();
    payments.reconcile();
    commit();
    expect([
      payments.size,
      payments.hasQueued,
      clock.pending,
      store.saved,
      payments.justWritten(planOf(1).paymentHash),
    ]).toEqual([1, false, 0, ['waiting'], undefined]);
    expect(
      [store.charges.reset, options.purchases.reset, options.purchases.resume].map((each) => each.mock.calls.length),
    ).toEqual([1, 1, 1]);
    expect([payments.parts.fulfilled(htlc(2), filled(2)), payments.parts.fulfilled(htlc(1), filled(1))]).toEqual([
      false,
      true,
    ]);
  });
});

describe('a payment that waits', () => {
  function queued() {
    const all = setUp();
    all.world.full = [1n];
    all.pay(1);
    all.commit();
    expect([all.payments.hasQueued, all.payments.continueQueued()]).toEqual([true, false]);
    all.world.full = [];
    return all;
  }

  it('for a full channel is not overtaken by a new one', () => {
    const { payments, pay, offers, clock } = queued();
    pay(2);
    expect([offers, payments.continueQueued(), payments.continueQueued(), payments.continueQueued()]).toMatchObject([
      [{}, {}],
      true,
      true,
      false,
    ]);
    expect([offers.map(({ paymentHash }) => paymentHash), clock.pending]).toEqual([
      [planOf(1).paymentHash, planOf(2).paymentHash],
      0,
    ]);
  });

  it('searches again after a restart', () => {
    const { payments, offers } = queued();
    payments.reset();
    expect([payments.continueQueued(), offers.length]).toEqual([true, 1]);
  });

  it.each([true, false])('fails at its deadline (its timer has run: %s)', (hasRun) => {
    const { payments, clock, commit, rowOf, offers } = queued();
    if (hasRun) clock.advance(60_000);
    else vi.spyOn(clock, 'now').mockReturnValue(60_000);
    expect(payments.continueQueued()).toBe(!hasRun);
    commit();
    expect([offers, rowOf(1).data.failure.message]).toEqual([[], expect.stringContaining('max_accepted_htlcs')]);
  });

  it('and has ended meanwhile lets the next one go on', () => {
    const { payments, sent, commit, rowOf, offers, options } = setUp();
    sent(1);
    rowOf(1).state = 'queued';
    payments.reset();
    payments.parts.fulfilled(htlc(1), filled(1));
    commit();
    expect([payments.continueQueued(), offers.length, options.onUnexpected.mock.calls]).toEqual([true, 1, []]);
  });

  it('for the graph searches again after a second', () => {
    const { pay, world, clock, offers } = setUp();
    Object.assign(world, { result: noRoute(), isGraphLoading: true });
    pay(1);
    world.result = found(routeOver(1n));
    clock.advance(999);
    expect(offers).toEqual([]);
    clock.advance(1);
    expect(offers).toHaveLength(1);
  });

  it('for an output slot holds up later payments with an output, but no dust', () => {
    const { payments, pay, offers, world } = setUp();
    const payOver = (seed: number, amountMsat: bigint) => {
      world.result = found(routeOver(1n, amountMsat));
      pay(seed, planOf(seed, amountMsat));
    };
    const sent = () => offers.splice(0).map(({ paymentHash }) => paymentHash);
    world.fullOfOutputs = [1n];
    payOver(1, 354_000n);
    payOver(2, 353_999n);
    expect([payments.hasQueued, payments.continueQueued(), sent()]).toEqual([true, false, [planOf(2).paymentHash]]);
    world.fullOfOutputs = [];
    payOver(3, 354_000n);
    expect(sent()).toEqual([]);
    while (payments.continueQueued());
    expect(sent()).toEqual([planOf(1).paymentHash, planOf(3).paymentHash]);
  });

  it('is in the queue of its kind of slot until it is taken, dropped or late', () => {
    const [clock, onTimeUp] = [new VirtualClock(), vi.fn()];
    const queue = new PaymentQueue(new Tasks(clock), onTimeUp);
    const [first, dust, dropped, late] = ['a', 'b', 'c', 'd'].map((key) =>
      fake({ key, actor: { data: { deadlineMs: 9 } } }),
    );
    for (const each of [first, dropped, late]) queue.add(1n, each, 'output');
    queue.add(1n, dust, 'any');
    const take = () => queue.takeNext((slot) => (slot === 'output' ? [1n] : []));
    expect([queue.size, take(), take(), queue.channels('any'), queue.channels('output')]).toEqual([
      4,
      dust,
      undefined,
      [],
      [1n],
    ]);
    queue.drop(dropped);
    expect([queue.takeNext(() => []), queue.size]).toEqual([first, 1]);
    clock.advance(9);
    expect([onTimeUp.mock.calls, queue.size]).toEqual([[[late, 1n]], 0]);
    queue.add(1n, first, 'output');
    queue.clear();
    expect([queue.size, clock.pending]).toEqual([0, 0]);
  });

  it('is one of at most 5,000', () => {
    const { payments, pay, world, commit, rowOf } = setUp();
    world.full = [1n];
    const size = vi.spyOn(PaymentQueue.prototype, 'size', 'get');
    onTestFinished(() => size.mockRestore());
    for (const [seed, queued] of [
      [1, 4_999],
      [2, 5_000],
    ] as const) {
      size.mockReturnValue(queued);
      pay(seed);
    }
    commit();
    expect([payments.size, rowOf(2).state]).toEqual([1, 'failed']);
  });

  it('waits longer for the graph the more do, but not beyond its deadline', () => {
    const clock = new VirtualClock();
    const queue = new PaymentQueue(new Tasks(clock), vi.fn());
    const payment = (key: number, deadlineMs = 60_000) => fake({ key: String(key), actor: { data: { deadlineMs } } });
    const searchedAt: number[] = [];
    for (let key = 1; key <= 7; key++)
      queue.addForGraph(payment(key, key === 7 ? 1_300 : 60_000), 0, () => searchedAt.push(clock.now()));
    clock.advance(2_000);
    expect(searchedAt).toEqual([1_000, 1_000, 1_000, 1_000, 1_000, 1_200, 1_300]);
  });
});

describe('the search for routes', () => {
  function search(
    results: Fake[],
    { full = [], fullOfOutputs = [], usable = 1, request, parts = [], hops, ...sources }: Fake = {},
  ) {
    const findParts = vi.fn((_request: Fake, _maxParts: number) => results.shift() ?? found(routeOver(9n)));
    const directory = {
      blockHeight: () => 500,
      numUsable: () => usable,
      paymentSlot,
      channels: () => Array.from({ length: usable }, () => ({ isUsable: true })),
    };
    const payment = {
      search: { maxParts: 3, request: { blockHeight: 490, maxFeeMsat: 50n, ...request } },
      actor: { data: { amountMsat: 5_000n, deadlineMs: 1_000, parts } },
    };
    const event = searchRoutes(
      {
        router: { findParts, diagnose: () => ({ cause: 'no way' }) },
        directory,
        clock: { now: () => 999 },
        ...sources,
      },
      fake(payment),
      (slot) => (slot === 'any' ? full : [...full, ...fullOfOutputs]),
      { exclusionsOf: () => [], avoidedIn: () => [], ...hops },
      new SearchBudget(),
    );
    return { event: fake(event), calls: findParts.mock.calls };
  }

  const loading = { isGraphLoading: () => true };
  const starting = { awaitsPeer: () => true };
  const late = { clock: { now: () => 1_000 } };
  it.each<Fake[]>([
    ['a complete graph', noRoute(), {}, false],
    ...['payee_unknown', 'disconnected', 'limited', 'constrained'].map((reason) => [
      `a loading graph, ${reason}`,
      noRoute(reason),
      loading,
      true,
    ]),
    ['a loading graph, at the deadline', noRoute(), { ...loading, ...late }, false],
    ['a loading graph, without channels', noRoute('no_channels'), loading, false],
    [
      'a loading graph, without balance',
      noRoute('constrained', { local_balance: 1, local_offline: 1 }),
      loading,
      false,
    ],
    [
      'a loading graph, beyond our limits',
      noRoute('constrained', { local_balance: 1, local_htlc_limits: 1 }),
      loading,
      false,
    ],
    ['a peer that is expected back', noRoute('constrained', { local_offline: 1 }), starting, true],
    ['such a peer, at the deadline', noRoute('constrained', { local_offline: 1 }), { ...starting, ...late }, false],
    ['such a peer, which would not help', noRoute(), starting, false],
    ['an offline peer', noRoute('constrained', { local_offline: 1 }), {}, false],
  ])('that finds none waits only for what may come: %s', (_, result, sources, mayWait) => {
    const { event } = search([result], sources);
    expect([event.type, event.mayWait === true]).toEqual(['noRoute', mayWait]);
  });

  it('looks past a full channel only if another one is usable', () => {
    const over = () => found(routeOver(2n), routeOver(1n));
    expect(search([over()], { full: [1n] })).toMatchObject({
      event: { type: 'channelFull', shortChannelId: 1n },
      calls: { length: 1 },
    });
    expect(search([over(), noRoute()], { full: [1n], usable: 2 }).event.type).toBe('channelFull');
    const { event, calls } = search([over()], { full: [1n], usable: 2 });
    expect([event.routes, calls[1]?.[0].exclude.channels]).toEqual([[routeOver(9n)], [1n]]);
  });

  it('waits for the kind of slot that a part needs, also if the second search ends in a full channel', () => {
    const [dust, large] = [found(routeOver(1n, 353_999n)), found(routeOver(1n, 354_000n))];
    expect([dust, large].map((each) => search([each], { fullOfOutputs: [1n] }).event)).toMatchObject([
      { type: 'routesFound' },
      { type: 'channelFull', shortChannelId: 1n, slot: 'output' },
    ]);
    const { event } = search([dust, found(routeOver(2n, 354_000n))], { full: [1n], fullOfOutputs: [2n], usable: 2 });
    expect(event).toEqual({ type: 'channelFull', shortChannelId: 1n, slot: 'any' });
  });

  it('looks past at most ten parallel channels of a busy hop', () => {
    const { event, calls } = search([], {
      hops: { exclusionsOf: () => [{ nodes: ['a'] }], avoidedIn: () => ['parallel'] },
    });
    expect([event.type, calls.length, calls[2]?.[0].exclude]).toMatchObject([
      'routeBusy',
      11,
      { nodes: ['a'], directions: ['parallel'] },
    ]);
  });

  it.each([
    [490, 500, 100],
    [530, 530, 70],
    [700, 700, 0],
  ])(
    "counts from the later of the payee's height %i and ours, and locks funds no longer for that",
    (given, blockHeight, maxTotalCltvDelta) => {
      expect(search([], { request: { blockHeight: given, maxTotalCltvDelta: 100 } }).calls[0]?.[0]).toMatchObject({
        blockHeight,
        maxTotalCltvDelta,
      });
    },
  );

  it('leaves out the amount, fee, slots and liquidity of the parts in flight', () => {
    const hops = [
      { nodeId: 'b', shortChannelId: 1n, amountToForwardMsat: 1_010n },
      { nodeId: 'a', shortChannelId: 2n },
    ];
    const route = fake({ hops, amountMsat: 1_000n, totalFeeMsat: 30n, blindedPath: { index: 0 } });
    const reserved = [
      { shortChannelId: 2n, direction: 1, amountMsat: 1_010n },
      { shortChannelId: -1n, amountMsat: 1_000n },
    ];
    expect(search([], { parts: [{ route }, { route, outcome: {} }] }).calls).toMatchObject([
      [{ amountMsat: 4_000n, maxFeeMsat: 20n, reserved }, 2, expect.any(SearchBudget)],
    ]);
    expect(requestBeside(fake({ amountMsat: 5_000n, maxFeeMsat: 50n }), [route, route]).maxFeeMsat).toBe(0n);
  });

  it('fails the payment for a request that the router refuses, and hides no other error', () => {
    const throwing = (error: Error) => ({
      router: {
        findParts: vi.fn(() => {
          throw error;
        }),
      },
    });
    expect(search([], throwing(new RunnelError('too_far', 'too far'))).event.failure.code).toBe('too_far');
    expect(() => search([], throwing(new TypeError('a bug')))).toThrow('a bug');
  });
});

it.each<Fake[]>([
  ['probed', { kind: 'arrived' }, 'arrived', 'arrived'],
  ['failed', { kind: 'failed', failure: {} }, 'failed', 'stopped'],
  ['failed', { kind: 'failed', failure: { isLocal: true } }, 'failed', 'notSent'],
  ['waiting', undefined, 'inFlight', 'inFlight'],
])('a probe in the state %s shows how far it has come (%#)', (state, outcome, status, attempt) => {
  expect(probeRecord(fake({ state, learnt: new Map(), data: { parts: [{ outcome }] } }))).toMatchObject({
    status,
    attempts: [{ status: attempt }],
  });
});
