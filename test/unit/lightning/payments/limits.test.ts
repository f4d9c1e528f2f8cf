// @module-tag long
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeInvoice } from '../../../../protocols/invoice/encode.ts';
import { makeRefund } from '../../../../protocols/offer/invoice-request.ts';
import { makeInvoice, writeBolt12Invoice } from '../../../../protocols/offer/invoice.ts';
import { MAX_MSAT } from '../../../../protocols/units.ts';
import { encodeFeatures } from '../../../../protocols/wire/features.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { hintOf } from '../../../../src/api/errors.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { settled, VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { Budgets, costOf } from '../../../../src/lightning/payments/budgets/budgets.ts';
import { TokenCharges } from '../../../../src/lightning/payments/budgets/token-charges.ts';
import { Purchases } from '../../../../src/lightning/payments/http-records/purchases.ts';
import { invoiceChange, paymentChange } from '../../../../src/lightning/payments/money-changes.ts';
import { checkAmount } from '../../../../src/lightning/payments/receiving/invoice-maker.ts';
import { planInvoice, planKeysend } from '../../../../src/lightning/payments/sending/payment-request.ts';
import { Refunds } from '../../../../src/lightning/payments/sending/refunds.ts';
import { paymentsMigrations } from '../../../../src/lightning/payments/storage/schema.ts';
import { OnionReplayLog } from '../../../../src/lightning/payments/switch/onion-replay-log.ts';
import { TipStore } from '../../../../src/lightning/payments/tips/tip-store.ts';
import { Tips } from '../../../../src/lightning/payments/tips/tips.ts';
import { fake, fakeTurn, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';

const DAY_MS = 86_400_000;
const bob = signerOf('bob').node;
const moment = { nowMs: 0, blockHeight: 500 };
const payer = fake({ currency: 'bcrt' });

const invoiceOf = (more = {}, features = {}) =>
  encodeInvoice(
    fake({
      currency: 'bcrt',
      timestamp: 0,
      description: '',
      paymentHash: filled(2),
      paymentSecret: filled(3),
      features: encodeFeatures({ var_onion_optin: 'required', payment_secret: 'required', ...features }),
      ...more,
    }),
    (hash) => bob.signInvoice(hash),
  );

function newDatabase() {
  const database = openDatabase({ path: ':memory:' });
  onTestFinished(() => database.close());
  return database;
}

/** A payment in flight, which may cost its amount and a fee of 10 msat. */
const inFlight = (amountMsat: bigint, more = {}) =>
  fake({
    actor: { state: 'waiting', data: { purpose: 'payment', amountMsat, paymentHash: filled(7), parts: [] } },
    search: { request: { maxFeeMsat: 10n } },
    ...more,
  });

describe('the plan of a payment', () => {
  it('lets no blinded path take the whole amount if the invoice requires MPP, unless that is 1 msat', () => {
    const [key, chainHash] = [filled(7), filled(9)];
    const nodeId = secp256k1.publicKey(key);
    const fees = { feeBaseMsat: 0n, feeProportionalMillionths: 0, cltvExpiryDelta: 40 };
    const payInfo = { ...fees, htlcMinimumMsat: 1n, htlcMaximumMsat: 9_000n, features: new Uint8Array() };
    const path = { firstNode: nodeId, firstPathKey: nodeId, hops: [{ blindedNodeId: nodeId, encryptedData: key }] };
    function maxMsat(amountMsat: bigint, maxParts = 2) {
      const refund = makeRefund({ metadata: key, payerId: nodeId, amountMsat, description: 'tea', chainHash });
      const features = encodeFeatures({ basic_mpp: 'required' });
      const terms = { paths: [{ path, payInfo }], createdAt: 0, paymentHash: key, amountMsat, nodeId, features };
      const invoice = writeBolt12Invoice(makeInvoice(refund, terms, (hash) => secp256k1.signSchnorr(hash, key)));
      const plan = planInvoice(
        { invoice, maxParts },
        fake({ chainHash, isOwnInvoice: () => false, randomBytes: (size: number) => filled(1, size) }),
        moment,
      );
      return fake(plan.search.request).blindedPaths[0].policy.htlcMaximumMsat;
    }
    expect([maxMsat(5_000n), maxMsat(20_000n), maxMsat(1n, 1)]).toEqual([4_999n, 9_000n, 9_000n]);
    expect(thrownBy(() => maxMsat(5_000n, 1)).code).toBe('parts_required');
  });

  it('has by default 16 parts, 100 attempts, a minute, 2016 blocks, and a fee of 1 % or 5 sat', () => {
    const plan = (amountMsat: bigint, limits = {}) =>
      planInvoice({ invoice: invoiceOf({}, { basic_mpp: 'optional' }), amountMsat, ...limits }, payer, moment);
    expect(plan(1_000n)).toMatchObject({
      maxAttempts: 100,
      deadlineMs: 60_000,
      search: { maxParts: 16, request: { maxFeeMsat: 5_000n, maxTotalCltvDelta: 2_016, invoiced: true } },
    });
    expect(plan(600_000n, { maxCltvExpiryDelta: 3_000, timeoutSeconds: 9_999 })).toMatchObject({
      deadlineMs: 3_600_000,
      search: { request: { maxFeeMsat: 6_000n, maxTotalCltvDelta: 2_016 } },
    });
  });

  it('has one part without basic_mpp, and for keysend also 42 final blocks', () => {
    expect(planInvoice({ invoice: invoiceOf(), amountMsat: 5n, maxParts: 4 }, payer, moment).search.maxParts).toBe(1);
    const { search, ...plan } = planKeysend(
      { nodeId: hexOf(bob.nodeId), amountMsat: 5n, preimage: hexOf(filled(6)) },
      () => filled(1),
      moment,
    );
    expect([plan, search, search.details]).toMatchObject([
      { isKeysend: true, deadlineMs: 60_000 },
      { maxParts: 1, request: { finalCltvDelta: 42 } },
      { keysendPreimage: filled(6) },
    ]);
    expect(search.details).not.toHaveProperty('customRecords');
  });

  it('needs an amount from 1 msat to all bitcoin', () => {
    expect([0n, 1n, MAX_MSAT, MAX_MSAT + 1n].map((each) => thrownBy(() => checkAmount(each))?.code)).toEqual([
      'amount_invalid',
      undefined,
      undefined,
      'amount_invalid',
    ]);
    expect(thrownBy(() => planInvoice({ invoice: invoiceOf(), amountMsat: 0n }, payer, moment)).code).toBe(
      'amount_invalid',
    );
  });
});

describe('a change of money', () => {
  it.each<Fake[]>([
    ['payment', 'waiting', 'succeeded', 'payment.succeeded'],
    ['payment', undefined, 'failed', 'payment.failed'],
    ['payment', 'succeeded', 'succeeded', undefined],
    ['payment', 'sending', 'waiting', undefined],
    ['probe', 'waiting', 'failed', undefined],
  ])('of a %s that goes from %s to %s is %s', (purpose, before, state, type) => {
    expect(paymentChange(fake({ state, data: { purpose } }), before)?.type).toBe(type);
  });

  it('is none if an invoice stays as it was', () => {
    expect(invoiceChange(fake({ state: 'held', data: {}, saved: { state: 'held', data: {} } }))).toBeUndefined();
  });
});

describe('a refund', () => {
  const paid = filled(1);

  /** The invoice has received 100,000 msat. A route costs `feeMsat`, and carries up to `roomMsat`. */
  function setUp({
    feeMsat = 0n,
    roomMsat = MAX_MSAT,
    refundedMsat = 0n,
    liquidityFeeMsat = 0n,
    invoice,
    stored,
    live = [],
    isOwn,
  }: Fake = {}) {
    const clock = new VirtualClock();
    const findParts = ({ amountMsat, maxFeeMsat }: Fake) => ({
      found: maxFeeMsat >= feeMsat && amountMsat <= roomMsat,
      totalFeeMsat: feeMsat,
    });
    const refunds = new Refunds(
      fake({
        payer,
        clock,
        router: { findParts },
        invoices: {
          get: (hash) =>
            hash[0] === 1 || isOwn
              ? { state: 'paid', tokenId: 3, data: { receivedMsat: 100_000n }, ...invoice }
              : undefined,
          archived: { errorFor: () => undefined },
          transfers: { transferredMsat: () => 0n },
        },
        payments: { get: () => stored, refundedMsat: () => refundedMsat, damagedMsat: () => 0n },
        live: () => live,
        liquidityFeeMsat: () => liquidityFeeMsat,
      }),
    );
    return { refunds, clock };
  }

  function outcomeOf(world: Fake, { asked, tokenId, ...request }: Fake) {
    let plan: Fake;
    const invoice = invoiceOf(asked === undefined ? {} : { amountMsat: asked });
    const error = thrownBy(
      () => (plan = setUp(world).refunds.plan({ paymentHash: paid, invoice, ...request }, tokenId, moment)),
    );
    return error?.code ?? (plan ? `${plan.amountMsat} + ${plan.search.request.maxFeeMsat}` : 'nothing new');
  }

  it.each<Fake[]>([
    ['is all without a fee', {}, {}, '100000 + 0'],
    ['leaves twice a small fee', { feeMsat: 300n }, {}, '99400 + 600'],
    ['leaves a large fee and 1 %', { feeMsat: 2_000n }, {}, '97000 + 3000'],
    ['leaves at most the limit for fees', { feeMsat: 2_000n }, { maxFeeMsat: 2_500n }, '97500 + 2500'],
    ['leaves a limit of 1 msat', { feeMsat: 1n }, { maxFeeMsat: 1n }, '99999 + 1'],
    ['gives the payee at least 1 msat', { feeMsat: 2_000n }, { amountMsat: 10n }, '1 + 9'],
    ['may be the last msat', { refundedMsat: 99_999n, feeMsat: 5n }, {}, '1 + 0'],
    ['is what the payer asks, with the rest for fees', {}, { asked: 99_000n }, '99000 + 1000'],
    ['may be all that the payer asks', {}, { asked: 100_000n }, '100000 + 0'],
    ['keeps to the usual limit for fees', {}, { asked: 1_000n }, '1000 + 5000'],
    ['is not more than was paid', {}, { asked: 100_001n }, 'refund_exceeds'],
    ['is not more than is left', { refundedMsat: 1n }, { amountMsat: 100_000n }, 'refund_exceeds'],
    ['is not more than the owner allows', {}, { asked: 501n, amountMsat: 500n }, 'refund_exceeds'],
    ['needs something left', { refundedMsat: 100_000n }, {}, 'refund_exceeds'],
    [
      'counts its own kind in flight',
      { live: [inFlight(990n, { refundOf: paid }), inFlight(5n, { refundOf: filled(9) }), inFlight(5n)] },
      {},
      '99000 + 0',
    ],
    ["includes an LSP's fee", { liquidityFeeMsat: 7_000n }, {}, '107000 + 0'],
    ["leaves an LSP's fee that the node lacks", { liquidityFeeMsat: 7_000n, roomMsat: 100_000n }, {}, '100000 + 0'],
    [
      'does not leave it if an amount is named',
      { liquidityFeeMsat: 7_000n, roomMsat: 100_000n },
      { amountMsat: 107_000n },
      '102000 + 5000',
    ],
    [
      'does not leave it if nothing else is left',
      { liquidityFeeMsat: 7_000n, refundedMsat: 100_000n, roomMsat: 0n },
      {},
      '2000 + 5000',
    ],
    ['is for the token that made the invoice', {}, { tokenId: 3 }, '100000 + 0'],
    ['is for no other token', {}, { tokenId: 4 }, 'invoice_unknown'],
    ['needs a known invoice', {}, { paymentHash: filled(5) }, 'invoice_unknown'],
    ['needs a settled invoice', { invoice: { state: 'settling' } }, {}, 'invoice_settling'],
    ['needs a paid invoice', { invoice: { state: 'open' } }, {}, 'invoice_not_paid'],
    ['pays no invoice of this node', { isOwn: true }, {}, 'return_invoice_own'],
    ['is not repeated after its success', { stored: { state: 'succeeded', refundOf: paid } }, {}, 'nothing new'],
    [
      'is not repeated in flight',
      { live: [inFlight(5n, { key: hexOf(filled(2)), refundOf: paid })] },
      {},
      'nothing new',
    ],
    ['is repeated after its failure', { stored: { state: 'failed', refundOf: paid } }, {}, '100000 + 0'],
    ['pays no invoice that a payment used', { stored: { state: 'succeeded' } }, {}, 'return_invoice_used'],
    [
      'pays no invoice that another refund used',
      { stored: { state: 'succeeded', refundOf: filled(9) } },
      {},
      'return_invoice_used',
    ],
  ])('%s', (_, world, request, outcome) => expect(outcomeOf(world, request)).toBe(outcome));

  it('waits until its invoice is settled, or for ten seconds', async () => {
    const { refunds, clock } = setUp();
    const woken: string[] = [];
    const wait = (name: string, hash: Uint8Array) =>
      void refunds.settled(hash).then(() => woken.push(`${name} at ${clock.now()}`));
    wait('first', paid);
    clock.advance(5_000);
    wait('second', paid);
    wait('other', filled(9));
    await clock.run({ untilMs: 11_000 });
    refunds.invoiceSettled(paid);
    await settled();
    expect(clock.pending).toBe(1);
    await clock.run();
    expect(woken).toEqual(['first at 10000', 'second at 11000', 'other at 15000']);
  });
});

describe('a budget', () => {
  function setUp(live: Fake[] = []) {
    const clock = new VirtualClock(10 * DAY_MS);
    const purchases = new Purchases(newDatabase());
    const since = vi.fn((_id: number, _sinceMs: number) => 100n);
    const tokens = {
      valid: (id: number) => ({ id, budget: id === 1 ? { amountMsat: 1_000n, per: 'day' } : undefined }),
    };
    const budgets = new Budgets(
      fake({
        clock,
        purchases,
        tokens,
        store: { charges: { since }, damagedMsat: () => 0n },
        live: () => live,
        lockedSince: () => 20n,
      }),
    );
    return { budgets, purchases, clock, since };
  }
  const refusal = (work: () => unknown) => thrownBy(work)?.code;

  it.each<Fake[]>([
    ['payment', 'waiting', false, 1_010n],
    ['payment', 'waiting', true, 10n],
    ['payment', 'succeeded', false, 1_003n],
    ['payment', 'succeeded', true, 3n],
    ['payment', 'failed', false, 0n],
    ['probe', 'waiting', false, 0n],
  ])('charges a %s that is %s (circular: %s) with %s msat', (purpose, state, circular, costMsat) => {
    const parts = ['failed', 'succeeded'].map((kind) => ({
      outcome: { kind },
      route: { totalAmountMsat: 1_003n, totalFeeMsat: 3n },
    }));
    expect(
      costOf(
        fake({
          state,
          data: { purpose, parts, amountMsat: 1_000n },
          search: { request: { maxFeeMsat: 10n, ...(circular && { circular }) } },
        }),
      ),
    ).toBe(costMsat);
  });

  it("of a token counts its period's payments, its stream channels, and its payments in flight without refunds", () => {
    const { budgets, since } = setUp([
      inFlight(290n, { tokenId: 1 }),
      inFlight(5n, { tokenId: 2 }),
      inFlight(5n, { tokenId: 1, refundOf: filled(1) }),
    ]);
    const checks = (neededMsat: bigint) =>
      [
        () => budgets.check(inFlight(neededMsat - 10n, { tokenId: 1 })),
        () => budgets.checkLock(1, neededMsat),
        () => budgets.checkPayout(1, neededMsat),
      ].map(refusal);
    expect([checks(580n), checks(581n)]).toEqual([Array(3).fill(undefined), Array(3).fill('budget_exceeded')]);
    expect([
      since.mock.calls[0],
      refusal(() => budgets.checkLock(2, 1n)),
      refusal(() => budgets.check(inFlight(9_999n))),
    ]).toEqual([[1, 9 * DAY_MS], 'budget_exceeded', undefined]);
  });

  it("of a day counts a token's purchases in flight, in all and for each host", () => {
    const live = [
      inFlight(90n, { tokenId: 1 }),
      inFlight(190n, { tokenId: 1 }),
      inFlight(5n, { tokenId: 2 }),
      inFlight(5n, { tokenId: 1 }),
    ];
    const { budgets, purchases } = setUp(live);
    for (const [at, host] of ['a', 'b', 'a'].entries())
      purchases.begin(live[at], fake({ url: `https://${host}.example/` }));
    const check = (limits: object) =>
      refusal(() =>
        budgets.checkPurchase(inFlight(40n, { tokenId: 1 }), fake({ url: 'https://a.example/x', ...limits })),
      );
    const limits = [{ perDayMsat: 350n }, { perDayMsat: 349n }, { perHostDayMsat: 150n }, { perHostDayMsat: 149n }];
    expect(limits.map(check)).toEqual([undefined, 'budget_exceeded', undefined, 'budget_exceeded']);
  });

  it.each(['perDayMsat', 'perHostDayMsat'])('of a day has a hint that names the daily limit (%s)', (limit) => {
    const purchase = { url: 'https://a.example/', [limit]: 1n };
    const error = thrownBy(() => setUp([]).budgets.checkPurchase(inFlight(40n, { tokenId: 1 }), fake(purchase)));
    expect(hintOf(error)).toMatch(/^raise the daily limit/);
  });

  it('of a day gives allowances what is left, and counts each for a day after its ten minutes', () => {
    const { budgets, purchases, clock } = setUp();
    const allow = (id: string, amountMsat: bigint, leastMsat = 0n) =>
      budgets.allow(fake({ id, tokenId: 1, host: 'a', amountMsat }), leastMsat, fake({ perDayMsat: 1_000n }));
    expect([allow('first', 300n), allow('first', 600n), allow('second', 300n), allow('second', 900n, 400n)]).toEqual([
      300n,
      600n,
      300n,
      400n,
    ]);
    expect(refusal(() => allow('second', 900n, 401n))).toBe('budget_exceeded');
    clock.advance(DAY_MS + 599_999);
    expect(allow('third', 900n)).toBe(0n);
    clock.advance(1);
    expect([allow('fourth', 900n), purchases.allowances.amountOf(1, 'first')]).toEqual([900n, 0n]);
  });

  it('keeps a sliding sum, which it adds up anew after an hour, a clock that went back, or a discarded turn', () => {
    const ended: [number, bigint][] = [
      [1_000, 1n],
      [2_000, 20n],
    ];
    const get = vi.fn((_sql: string, _id: number, afterMs: number, untilMs: number) => ({
      sum_msat: ended.reduce(
        (sum, [atMs, amountMsat]) => (atMs > afterMs && atMs <= untilMs ? sum + amountMsat : sum),
        0n,
      ),
    }));
    const charges = new TokenCharges(fake({ get }));
    expect([charges.since(1, 999), charges.since(1, 1_000)]).toEqual([21n, 20n]);
    charges.add(1, 1_000, 300n);
    charges.add(1, 1_001, 4_000n);
    expect([
      charges.since(1, 1_000),
      charges.since(1, 3_601_000),
      charges.since(1, 7_201_001),
      charges.since(1, 999),
    ]).toEqual([4_020n, 4_000n, 0n, 21n]);
    charges.add(1, 5_000, 300n);
    charges.reset();
    expect(charges.since(1, 999)).toBe(21n);
  });
});

describe('a tip', () => {
  const nodeIdOf = (name: string) => `02${name}`.padEnd(66, 'f');
  const [a, b, c] = [nodeIdOf('a'), nodeIdOf('b'), nodeIdOf('c')];
  const share = (nodeId: string) => ({ nodeId, split: 1, isFee: false });

  function setUp() {
    const [clock, turn] = [new VirtualClock(10_000), fakeTurn()];
    const world = fake({ payment: undefined, roomMsat: MAX_MSAT, reason: 'constrained' });
    const paid: string[] = [];
    const turns: number[] = [];
    const commit = () => {
      tips.persist();
      turn.commit();
    };
    const tips: Tips = new Tips(
      fake({
        clock,
        store: new TipStore(newDatabase()),
        currentTurn: turn,
        payments: { get: () => world.payment },
        later(work) {
          world.before?.();
          work();
          turns.push(paid.length);
          commit();
        },
        router: {
          findParts: ({ amountMsat }) =>
            amountMsat <= world.roomMsat
              ? { found: true }
              : { found: false, reason: world.reason, sendable: { onePartMsat: world.roomMsat } },
          diagnose: () => ({ cause: 'no room' }),
        },
        plan: (request) => ({ paymentHash: filled(1), search: { request } }),
        pay: ({ search: { request } }) =>
          paid.push(`${request.amountMsat} + ${request.maxFeeMsat} to ${request.nodeId} at ${clock.now()}`),
      }),
    );
    const add = (amountMsat: bigint, shares = [share(a)], subject = {}) => {
      tips.add({ amountMsat, shares, subject });
      commit();
    };
    return { tips, clock, world, paid, turns, add, commit };
  }

  it('is paid with the others of its minute, for a fee of a tenth at most, and is forgotten once that has succeeded', () => {
    const { add, clock, paid, world, tips } = setUp();
    add(400n);
    add(600n);
    add(1_000_000n, [share(b)]);
    clock.advance(170_000);
    expect([paid, tips.list().map(({ state }) => state)]).toEqual([
      [`1000 + 100 to ${a} at 60000`, `1000000 + 10000 to ${b} at 60000`],
      ['inFlight', 'inFlight'],
    ]);
    world.payment = { state: 'succeeded' };
    clock.advance(600_000);
    expect([tips.list(), clock.pending, paid.length]).toEqual([[], 0, 2]);
  });

  it('is owed again if its payment fails', () => {
    const { add, clock, world, tips } = setUp();
    add(400n);
    world.payment = { state: 'failed', data: { failure: { message: 'no luck' } } };
    clock.advance(110_000);
    expect(tips.list()).toMatchObject([{ state: 'waiting', owedMsat: 400n, problem: 'no luck' }]);
  });

  it.each<Fake[]>([
    [1_100n, 'constrained', [`1000 + 100 to ${a} at 60000`]],
    [2n, 'constrained', [`1 + 0 to ${a} at 60000`]],
    [1n, 'constrained', []],
    [1_100n, 'disconnected', []],
  ])('is paid in part, with room for the fee, if only %s msat fit (%s)', (roomMsat, reason, result) => {
    const { add, clock, world, paid } = setUp();
    Object.assign(world, { roomMsat, reason });
    add(5_000n);
    clock.advance(50_000);
    expect(paid).toEqual(result);
  });

  it('is refused above ten bitcoin, without a valid split, or with too long a message', () => {
    const { add, tips } = setUp();
    const refused = [
      () => add(0n),
      () => add(10n ** 12n + 1n),
      () => add(5n, []),
      () => add(5n, undefined, { message: 'x'.repeat(1_000) }),
    ];
    expect(refused.map((each) => thrownBy(each).code)).toEqual([
      'amount_invalid',
      'amount_invalid',
      'split_invalid',
      'records_invalid',
    ]);
    add(10n ** 12n);
    add(1n, [share(b), share(c)]);
    expect(tips.list().map(({ nodeId }) => nodeId)).toEqual([a, c]);
  });

  it('is one of 20 in a turn, and is not paid if that turn has canceled it', () => {
    const { add, clock, turns, world, tips } = setUp();
    add(
      22_000n,
      Array.from({ length: 22 }, (_, at) => share(nodeIdOf(String(at)))),
    );
    world.before = () => tips.cancel(nodeIdOf('0'));
    clock.advance(50_000);
    expect([turns, tips.list().length]).toEqual([[19, 21], 21]);
  });

  it('of a discarded turn is forgotten, and the stored ones keep their timer', () => {
    const { add, tips, clock, commit } = setUp();
    add(400n);
    tips.stop();
    expect(clock.pending).toBe(0);
    tips.add({ amountMsat: 5n, shares: [share(b)], subject: {} });
    tips.reset();
    expect(clock.nextDueMs).toBe(60_000);
    commit();
    expect(tips.list()).toHaveLength(1);
  });
});

it('an onion is accepted again only for its own HTLC, after a discarded turn, or after its expiry', () => {
  const database = newDatabase();
  database.migrate('payments', paymentsMigrations);
  const seen = new OnionReplayLog(database);
  const accept = (channelIndex: number, id: bigint) =>
    seen.accept({ replayKey: filled(1), channelIndex, id, cltvExpiry: 700 });
  accept(9, 9n);
  seen.reset();
  expect([accept(1, 0n), accept(1, 1n), accept(2, 0n), accept(1, 0n)]).toEqual([true, false, false, true]);
  const acceptedAfter = (height: number) => {
    seen.blockHeight(height);
    seen.persist();
    return accept(1, 1n);
  };
  expect([acceptedAfter(700), acceptedAfter(701)]).toEqual([false, true]);
});
