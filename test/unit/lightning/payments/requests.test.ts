/** Asks the `PaymentHub` of one node, whose payments and invoices are stand-ins wherever a rule does not need them. */
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { PaymentError } from '../../../../src/lightning/payments/errors.ts';
import { Circuits } from '../../../../src/lightning/payments/forwarding/circuits.ts';
import { ForwardQueue } from '../../../../src/lightning/payments/forwarding/forward-queue.ts';
import { PaymentService } from '../../../../src/lightning/payments/payment-service.ts';
import { InvoiceRegistry } from '../../../../src/lightning/payments/receiving/invoice-registry.ts';
import { IdempotencyKeys } from '../../../../src/lightning/payments/sending/idempotency-keys.ts';
import { PartSender } from '../../../../src/lightning/payments/sending/part-sender.ts';
import { PaymentSender } from '../../../../src/lightning/payments/sending/payment-sender.ts';
import { PaymentStarter } from '../../../../src/lightning/payments/sending/payment-starter.ts';
import { Refunds } from '../../../../src/lightning/payments/sending/refunds.ts';
import { InvoiceStore } from '../../../../src/lightning/payments/storage/invoice-store.ts';
import { Labels } from '../../../../src/lightning/payments/storage/labels.ts';
import { PaymentStore } from '../../../../src/lightning/payments/storage/payment-store.ts';
import { HtlcInterceptor } from '../../../../src/lightning/payments/switch/htlc-interceptor.ts';
import { HtlcResponder } from '../../../../src/lightning/payments/switch/htlc-responder.ts';
import { IncomingHtlcs } from '../../../../src/lightning/payments/switch/incoming-htlcs.ts';
import { MaskedFailures } from '../../../../src/lightning/payments/switch/masked-failures.ts';
import { OnionReplayLog } from '../../../../src/lightning/payments/switch/onion-replay-log.ts';
import { Tips } from '../../../../src/lightning/payments/tips/tips.ts';
import { fake, fakeTurn, filled, thrownBy, type Fake } from '../../../harness/fakes.ts';
import { FakeNet } from '../../../harness/payments/fixtures.ts';
import { after } from '../../../harness/payments/nets.ts';

let net: FakeNet;
let hub: PaymentService;

beforeEach(async () => {
  net = new FakeNet();
  net.open('alice', 'bob', 100_000_000n, 100_000_000n);
  ({ hub } = net.boot().node('alice'));
  await net.settle();
});
afterEach(() => net.close());

const done = <T>(call: Promise<T>): Promise<T> => after(net, call);
const codeOf = (call: Promise<unknown>) =>
  done(call).then(
    () => 'done',
    (error: Fake) => error.code,
  );
const bobsInvoice = () => done(net.node('bob').hub.createInvoice({ amountMsat: 1_000n, description: 'tea' }));
const keyOf = (terms: number, tokenId?: number) => ({ key: 'order', terms: filled(terms), tokenId });
const keysend = (members: object = {}) =>
  hub.keysend({ nodeId: net.node('bob').nodeId, amountMsat: 1_000n, ...members });

/** No payment is sent. Each one has this state. */
function paymentsIn(state: string | undefined) {
  vi.spyOn(PaymentSender.prototype, 'stateOf').mockReturnValue(fake(state));
  vi.spyOn(hub, 'getPayment').mockImplementation((paymentHash) => fake({ paymentHash }));
  return vi.spyOn(PaymentSender.prototype, 'pay').mockImplementation(fake(() => {}));
}

describe('an idempotency key', () => {
  it.each([
    ['succeeded', 1],
    ['inFlight', 1],
    ['failed', 2],
    [undefined, 2],
  ])('whose payment is %s leads to %i payments in two calls', async (state, count) => {
    const pay = paymentsIn(state);
    const first = await done(keysend({ key: keyOf(1) }));
    expect(hub.paymentOfKey(keyOf(1))).toEqual(count === 1 ? first : undefined);
    await done(keysend({ key: keyOf(1) }));
    expect(pay).toHaveBeenCalledTimes(count);
  });

  it("stands for its first invoice, refuses other terms, and is each token's own", async () => {
    const [first, second] = [await bobsInvoice(), await bobsInvoice()];
    paymentsIn('inFlight');
    const calls = [first, second].map(({ invoice }) => hub.pay({ invoice: invoice!, key: keyOf(1) }));
    expect(await done(Promise.all(calls))).toEqual([first, first].map(({ paymentHash }) => ({ paymentHash })));
    expect(thrownBy(() => hub.paymentOfKey(keyOf(2)))?.code).toBe('idempotency_key_taken');
    expect(hub.paymentOfKey(keyOf(2, 1))).toBeUndefined();
  });

  it('is forgotten with a discarded turn', async () => {
    paymentsIn('inFlight');
    net.node('alice').fate = 'discard';
    expect(await codeOf(keysend({ key: keyOf(1) }))).toBe('turn_discarded');
    expect(hub.paymentOfKey(keyOf(1))).toBeUndefined();
  });
});

describe('a request to pay', () => {
  it('refuses a new invoice or a chosen preimage only if that hash was paid before', async () => {
    const { invoice = '' } = await bobsInvoice();
    const outcomes = async () => [
      await codeOf(hub.pay({ invoice, isNew: true })),
      await codeOf(hub.pay({ invoice })),
      await codeOf(keysend({ preimage: hexOf(filled(1)) })),
      await codeOf(keysend()),
    ];
    paymentsIn('succeeded');
    expect(await outcomes()).toEqual(['payment_hash_used', 'done', 'preimage_used', 'done']);
    paymentsIn('failed');
    expect(await outcomes()).toEqual(['done', 'done', 'done', 'done']);
  });

  it('says of an expired invoice that it has expired only if no payment of it stands', async () => {
    const { invoice = '', expiresAtMs = 0 } = await bobsInvoice();
    net.clock.aheadMs = expiresAtMs - net.clock.now() - 1;
    paymentsIn(undefined);
    expect([hub.decode(invoice).isExpired, await codeOf(hub.pay({ invoice }))]).toEqual([false, 'done']);
    net.clock.aheadMs += 1;
    expect(hub.decode(invoice).isExpired).toBe(true);
    const outcomes = [];
    for (const state of [undefined, 'failed', 'inFlight', 'succeeded']) {
      paymentsIn(state);
      outcomes.push(await codeOf(hub.pay({ invoice })));
    }
    expect(outcomes).toEqual(['invoice_expired', 'invoice_expired', 'payment_in_flight', 'done']);
    expect(await codeOf(hub.pay({ invoice, isNew: true }))).toBe('invoice_expired');
    vi.spyOn(PaymentStarter.prototype, 'planInvoice').mockImplementation(() => {
      throw new PaymentError('invoice_wrong_network', 'another network');
    });
    expect(await codeOf(hub.pay({ invoice }))).toBe('invoice_wrong_network');
  });

  it("relabels no payment that succeeded for somebody else, unless it is the owner's", async () => {
    const { invoice = '' } = await bobsInvoice();
    paymentsIn(undefined);
    const set = vi.spyOn(Labels.prototype, 'set');
    for (const [label, tokenId, state] of [
      ['owner', undefined, 'succeeded'],
      ['payer', 1, 'succeeded'],
      ['other', 2, 'succeeded'],
      ['retry', 2, 'failed'],
      [undefined, 1, 'failed'],
    ] as const) {
      vi.spyOn(PaymentStore.prototype, 'get').mockReturnValue(fake({ state, tokenId: 1 }));
      await done(hub.pay({ invoice, label }, tokenId));
    }
    expect(set.mock.calls.map((call) => call[2])).toEqual(['owner', 'payer', 'retry']);
  });

  it.each([
    ['settling', undefined, [1, 0]],
    ['paid', { refundOf: filled(1) }, [0, 1]],
  ])(
    'a refund waits only for an invoice that is settling, and pays only what is planned (%s)',
    async (state, plan, calls) => {
      const { invoice = '' } = await bobsInvoice();
      const pay = paymentsIn(undefined);
      vi.spyOn(InvoiceStore.prototype, 'get').mockReturnValue(fake({ state }));
      vi.spyOn(Refunds.prototype, 'plan').mockReturnValue(fake(plan));
      const settled = vi.spyOn(Refunds.prototype, 'settled').mockResolvedValue();
      await done(hub.refund({ paymentHash: filled(1), invoice }));
      expect([settled.mock.calls.length, pay.mock.calls.length]).toEqual(calls);
    },
  );
});

describe('a refusal', () => {
  it('meets a rebalancing over one channel before an invoice is made for it', async () => {
    const rebalancing = hub.rebalance(fake({ amountMsat: 1n, from: 1n, to: 1n }));
    await expect(done(rebalancing)).rejects.toThrow('two different channels');
    expect(hub.listInvoices().total).toBe(0);
  });

  it('meets an unknown token that would lock funds', () => {
    expect(() => hub.checkLock(9, 1n)).toThrow(/token/);
  });
});

describe('an invoice', () => {
  it('is shown to its maker within the turn, and after a rewrite only while it is open', async () => {
    const [onMade, onDone] = [vi.fn(), vi.fn()];
    const { paymentHash } = await done(hub.createInvoice({ description: 'tea' }, onMade));
    await done(hub.rewriteInvoice(paymentHash, undefined, onDone));
    await done(hub.cancelInvoice(paymentHash));
    await done(hub.rewriteInvoice(paymentHash, undefined, onDone));
    expect([onMade.mock.calls, onDone.mock.calls]).toMatchObject([[[{ paymentHash }]], [[{ paymentHash }]]]);
  });

  it("shows an LSP's fee only if it was paid and there was one", async () => {
    const { paymentHash } = await done(hub.createInvoice({ description: 'tea' }));
    const paid = await done(keysend({ preimage: hexOf(filled(1)) }));
    const bob = net.node('bob').hub;
    expect([paid.paymentHash, bob.liquidityFeeMsat(paid.paymentHash)]).toEqual([sha256(filled(1)), 0n]);
    expect(bob.getInvoice(paid.paymentHash)).not.toHaveProperty('liquidityFeeMsat');
    vi.spyOn(PaymentService.prototype, 'liquidityFeeMsat').mockReturnValue(7n);
    const fees = [bob.getInvoice(paid.paymentHash), hub.getInvoice(paymentHash)].map((each) => each.liquidityFeeMsat);
    expect(fees).toEqual([7n, undefined]);
  });
});

describe('the actors', () => {
  const parts = {
    Circuits,
    ForwardQueue,
    HtlcInterceptor,
    InvoiceRegistry,
    Labels,
    MaskedFailures,
    OnionReplayLog,
    IdempotencyKeys,
    PaymentSender,
    PartSender,
    IncomingHtlcs,
    Tips,
    HtlcResponder,
  };

  /** Replaces this method of every part, and returns the names of those that `work` calls. */
  function reached(method: string, work: () => unknown, result?: boolean): string {
    const names: string[] = [];
    const spies = Object.entries(parts)
      .filter(([, { prototype }]) => method in prototype)
      .map(([name, { prototype }]) =>
        vi.spyOn(prototype as Fake, method).mockImplementation(() => {
          names.push(name);
          return result;
        }),
      );
    work();
    for (const spy of spies) spy.mockRestore();
    return names.sort().join(' ');
  }

  it('are all written, reset and stopped together, and all that have deadlines hear of blocks', () => {
    expect(reached('persist', () => hub.persist())).toBe(
      'Circuits IdempotencyKeys InvoiceRegistry Labels OnionReplayLog PaymentSender Tips',
    );
    expect(reached('reset', () => hub.reset())).toBe(
      'Circuits HtlcInterceptor IdempotencyKeys InvoiceRegistry Labels MaskedFailures OnionReplayLog PaymentSender Tips',
    );
    expect(reached('blockHeight', () => hub.handle({ type: 'blockHeight', height: 501 }, fakeTurn()))).toBe(
      'Circuits HtlcInterceptor InvoiceRegistry OnionReplayLog',
    );
    expect(reached('stop', () => hub.stop())).toBe(
      'Circuits HtlcInterceptor IncomingHtlcs InvoiceRegistry MaskedFailures PaymentSender Tips',
    );
  });

  it("give a channel's notice to a payment or an invoice only if it concerns no forward", () => {
    const notify = (type: string) => () =>
      hub.handle(
        { type: 'htlcNotice', channelIndex: 10, notice: fake({ type, htlc: { id: 1n }, removal: {} }) },
        fakeTurn(),
      );
    for (const name of ['Offered', 'Refused', 'Fulfilled', 'Failed', 'Returned']) {
      const hearers = [true, false].map((isForward) => reached(name.toLowerCase(), notify(`htlc${name}`), isForward));
      expect(hearers).toEqual(['Circuits', 'Circuits PartSender']);
    }
    expect([true, false].map((isForward) => reached('ended', notify('htlcEnded'), isForward))).toEqual([
      'Circuits HtlcInterceptor HtlcResponder IncomingHtlcs',
      'Circuits HtlcInterceptor HtlcResponder IncomingHtlcs InvoiceRegistry',
    ]);
  });

  it('settle open requests once in each turn, and repeat their warnings at the start', async () => {
    const turn = fakeTurn();
    const work = () => hub.handle({ type: 'continueQueued' }, turn);
    expect([reached('reconcile', work), reached('reconcile', work)]).toEqual(['Circuits PaymentSender', '']);
    expect(reached('continuePaused', work)).toBe('ForwardQueue');
    const repeat = vi.spyOn(Circuits.prototype, 'repeatWarnings');
    await done(hub.start());
    expect(repeat).toHaveBeenCalledOnce();
  });

  it('go on at the end of a turn while payments or forwards wait, one payment at a time', () => {
    const eventsOf = (work: (turn: Fake) => void) => {
      const turn = fakeTurn();
      work(turn);
      return turn.events.length;
    };
    const atEnd = (payments: boolean, forwards: boolean) => {
      vi.spyOn(PaymentSender.prototype, 'hasQueued', 'get').mockReturnValue(payments);
      vi.spyOn(ForwardQueue.prototype, 'waitsForPause', 'get').mockReturnValue(forwards);
      return eventsOf((turn) => hub.endTurn(turn));
    };
    expect([atEnd(false, false), atEnd(true, false), atEnd(false, true)]).toEqual([0, 1, 1]);
    const again = [true, false].map((hasSent) => {
      vi.spyOn(PaymentSender.prototype, 'continueQueued').mockReturnValue(hasSent);
      return eventsOf((turn) => hub.handle({ type: 'continueQueued' }, turn));
    });
    expect(again).toEqual([1, 0]);
  });
});
