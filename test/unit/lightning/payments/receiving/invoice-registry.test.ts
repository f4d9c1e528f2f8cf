import { describe, expect, it, vi } from 'vitest';
import { sha256 } from '../../../../../protocols/crypto/hash.ts';
import { hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import { signerOf } from '../../../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../../../src/devnet/testing/virtual-clock.ts';
import { InvoiceRegistry } from '../../../../../src/lightning/payments/receiving/invoice-registry.ts';
import { fake, fakeRows, fakeTurn, filled, thrownBy, type Fake } from '../../../../harness/fakes.ts';

const preimage = filled(8);
const hold = { hold: { paymentHash: sha256(preimage) } };
const at = (id: number) => ({ channelIndex: 1, id: BigInt(id) });

function setUp() {
  const [clock, turn] = [new VirtualClock(1_000_000), fakeTurn()];
  const world = fake({ height: 500, isChainOld: false, loss: undefined, archived: undefined });
  const store = fakeRows(({ data }) => hexOf(data.paymentHash));
  const open = () => store.inStates('open').map(({ data }: Fake) => data);
  Object.assign(store, {
    get: vi.fn((hash: Uint8Array) => store.rows.get(hexOf(hash))),
    delete: (hash: Uint8Array) => store.rows.delete(hexOf(hash)),
    saveText: vi.fn(),
    addIndexes: { next: vi.fn(), reset: vi.fn() },
    settleIndexes: { next: vi.fn(), reset: vi.fn() },
    beingPaid: () => store.inStates('collecting', 'held', 'settling'),
    hasAmpPart: () => false,
    archived: { invoice: () => world.archived, errorFor: () => undefined },
    nextExpiryMs: () =>
      open().length === 0 ? undefined : Math.min(...open().map(({ expiresAtMs }: Fake) => expiresAtMs)),
    expired: (nowMs: number) =>
      open().flatMap(({ expiresAtMs, paymentHash }: Fake) => (expiresAtMs <= nowMs ? [paymentHash] : [])),
    nextDeletionMs: () => undefined,
  });
  const done: string[] = [];
  let count = 0;
  const invoices = new InvoiceRegistry(
    fake({
      clock,
      store,
      paymentState: () => undefined,
      currency: 'bcrt',
      signer: signerOf('alice').node,
      randomBytes: (size) => filled(++count + 100, size),
      later: (work) => work(),
      currentTurn: turn,
      jit: () => ({ allowedFeeMsat: () => 100n, invoiceChanged: () => {} }),
      publish: ({ invoice, amountMsat }) => done.push(invoice?.status ?? `loss of ${amountMsat}`),
      onMoney: ({ type, amountMsat = '' }) => done.push(`${type} ${amountMsat}`.trim()),
      onSettled: () => done.push('settled'),
      onDeleted: () => done.push('deleted'),
      onUnexpected: ({ event }) => done.push(`unexpected ${event}`),
      upstream: {
        fulfill: ({ id }) => done.push(`fulfill ${id}`),
        fail: ({ id }, _secret, { type }) => done.push(`fail ${id} ${type.split('_')[0]}`),
      },
      directory: {
        inboundCandidates: () => [],
        blockHeight: () => world.height,
        isChainOld: () => world.isChainOld,
        lossOf: () => world.loss,
      },
    }),
  );
  /** Ends the turn, and returns what has happened since the last call. */
  const commit = () => {
    invoices.persist();
    turn.commit();
    return done.splice(0);
  };
  const create = (request = {}) => {
    const { paymentHash } = invoices.create({ amountMsat: 1_000n, ...request });
    expect(commit()).toEqual(['open']);
    return paymentHash;
  };
  const arrive = (paymentHash: Uint8Array, id: number, amountMsat = 1_000n, more = {}, extraFeeMsat?: bigint) => {
    const paymentData = { paymentSecret: store.rows.get(hexOf(paymentHash))?.data.paymentSecret, totalMsat: 1_000n };
    const payload = { amtToForwardMsat: amountMsat, outgoingCltvValue: 700, paymentData, ...more };
    invoices.arrived(
      fake({
        channelIndex: 1,
        sharedSecret: filled(1),
        htlc: { id: BigInt(id), amountMsat, cltvExpiry: 700, paymentHash, extraFeeMsat },
        payload,
      }),
    );
  };
  const end = (id: number, kind = 'fulfilled') => invoices.ended(at(id), fake({ kind }));
  return { invoices, clock, turn, world, store, commit, create, arrive, end };
}

describe('an invoice', () => {
  it('is reported as paid once, and as settled when its last HTLC has ended', () => {
    const { invoices, create, arrive, commit, end, clock } = setUp();
    const hash = create();
    arrive(hash, 0, 400n);
    arrive(hash, 1, 600n);
    expect(commit()).toEqual(['fulfill 0', 'fulfill 1', 'invoice.paid 1000', 'paid']);
    expect([invoices.received(at(0)), commit(), end(0), commit()]).toEqual([true, ['fulfill 0'], true, []]);
    expect([end(1), commit(), end(1), invoices.received(at(0)), invoices.live.size]).toEqual([
      true,
      ['settled'],
      false,
      false,
      0,
    ]);
    expect([thrownBy(() => invoices.cancel(hash)).code, thrownBy(() => invoices.withdraw(hash))]).toEqual([
      'invoice_not_open',
      undefined,
    ]);
    expect(clock.nextDueMs).toBe(4_600_000);
  });

  it.each<Fake[]>([
    [100n, 'fulfill 0'],
    [101n, expect.stringContaining('fail 0')],
  ])('lets an LSP deduct the agreed fee of 100 msat, and no more: %s', (feeMsat: bigint, answer: Fake) => {
    const { create, arrive, commit } = setUp();
    arrive(create(), 0, 1_000n - feeMsat, { amtToForwardMsat: 1_000n }, feeMsat);
    expect(commit()[0]).toEqual(answer);
  });

  it('reports what the chain takes back of its payment', () => {
    const { create, arrive, commit, end } = setUp();
    const hash = create();
    for (const [id, amountMsat] of [100n, 300n, 600n].entries()) arrive(hash, id, amountMsat);
    commit();
    end(0, 'failed');
    expect(commit()).toEqual(['invoice.reversed 100', 'loss of 100', 'paid']);
    end(1);
    end(2, 'failed');
    expect(commit()).toEqual(['invoice.reversed 600', 'loss of 600', 'settled', 'paid']);
  });

  it('gives its parts back a minute after the first, also across a discarded turn', () => {
    const { invoices, create, arrive, commit, clock, turn } = setUp();
    const hash = create();
    arrive(hash, 0, 400n);
    commit();
    arrive(hash, 1, 100n);
    turn.discard();
    invoices.reset();
    clock.advance(59_999);
    expect([commit(), invoices.received(at(1))]).toEqual([[], false]);
    clock.advance(1);
    expect(commit()).toEqual(['fail 0 mpp', 'open']);
  });

  it('expires on time, also if a later one was made first, and has no timer once none is open', () => {
    const { invoices, create, commit, clock } = setUp();
    const later = create();
    create({ expirySeconds: 10 });
    clock.advance(9_999);
    expect(commit()).toEqual([]);
    clock.advance(1);
    expect(commit()).toEqual(['invoice.expired', 'expired']);
    invoices.withdraw(later);
    expect([commit(), clock.pending]).toEqual([['canceled'], 0]);
  });

  it('is deleted on request unless a payment has come, or the turn is discarded', () => {
    const { invoices, create, arrive, commit, store, clock, turn } = setUp();
    const [kept, open, expired, paid] = [create(), create(), create({ expirySeconds: 1 }), create()];
    invoices.discard(kept);
    turn.discard();
    invoices.reset();
    arrive(paid, 0);
    clock.advance(1_000);
    commit();
    for (const hash of [open, expired, paid, filled(1)]) invoices.discard(hash);
    expect([commit(), [...store.rows.keys()]]).toEqual([
      ['deleted', 'deleted', 'canceled'],
      [hexOf(kept), hexOf(paid)],
    ]);
    expect(thrownBy(() => invoices.cancel(open)).code).toBe('invoice_unknown');
  });

  it("gets an LSP's route hint, two more blocks and the offer's expiry only while it is open", () => {
    const { invoices, create, commit, store } = setUp();
    const hash = create();
    const hop = {
      nodeId: signerOf('bob').node.nodeId,
      shortChannelId: 5n,
      feeBaseMsat: 0,
      feeProportionalMillionths: 0,
      cltvExpiryDelta: 144,
    };
    const before = decodeInvoice(invoices.get(hash)!.invoice!);
    expect([invoices.rewrite(hash, { hop, isOnePart: true, expiresAtMs: 1_100_999 }), commit()]).toEqual([true, []]);
    const after = decodeInvoice(store.saveText.mock.calls[0][1]);
    expect(after).toMatchObject({
      timestamp: 1_000,
      expirySeconds: 100,
      routeHints: [[hop]],
      minFinalCltvExpiryDelta: before.minFinalCltvExpiryDelta + 2,
    });
    expect(after.features).not.toEqual(before.features);
    invoices.rewrite(hash, undefined);
    commit();
    expect(decodeInvoice(store.saveText.mock.calls[1][1])).toEqual(before);
    invoices.cancel(hash);
    expect([invoices.rewrite(hash, undefined), store.get.mock.calls]).toEqual([false, []]);
  });
});

describe('a hold invoice', () => {
  function held(request: object = hold) {
    const all = setUp();
    const hash = all.create(request);
    expect(thrownBy(() => all.invoices.settle(hash, request === hold ? preimage : undefined)).code).toBe(
      'invoice_not_accepted',
    );
    all.arrive(hash, 0);
    expect(all.commit()).toEqual(['invoice.accepted', 'accepted']);
    return { ...all, hash };
  }

  it('for a given hash is settled only with its preimage, and twice like once', () => {
    const { invoices, hash, commit } = held();
    expect([hash, thrownBy(() => invoices.create(hold)) !== undefined]).toEqual([sha256(preimage), true]);
    expect([filled(7), undefined].map((given) => thrownBy(() => invoices.settle(hash, given)).code)).toEqual([
      'preimage_wrong',
      'preimage_missing',
    ]);
    for (const tokenId of [3, 4]) expect(invoices.settle(hash, preimage, tokenId).status).toBe('paid');
    expect(commit()).toEqual(['fulfill 0', 'invoice.paid 1000', 'paid']);
  });

  it.each<Fake[]>([
    [3, undefined],
    [undefined, undefined],
    [4, 'invoice_of_another'],
  ])('of the token 3 is settled without a preimage only by that token or the owner: %s', (tokenId, code) => {
    const { invoices, hash } = held({ hold: {}, tokenId: 3 });
    expect(thrownBy(() => invoices.settle(hash, undefined, tokenId))?.code).toBe(code);
  });

  const canceled = ['fail 0 incorrect', 'invoice.canceled', 'canceled'];
  it.each<Fake[]>([
    ['the chain is old', { isChainOld: true }, 'chain_old', []],
    ['its HTLC is about to expire', { height: 699 }, 'invoice_not_accepted', canceled],
    ['a force close has taken its HTLC', { loss: 'confirmed' }, 'invoice_not_accepted', canceled],
  ])('keeps its preimage secret if %s', (_, change, code, result) => {
    const [asked, left] = [held(), held()];
    for (const { world } of [asked, left]) Object.assign(world, change);
    left.invoices.blockHeight(left.world.height);
    expect([thrownBy(() => asked.invoices.settle(asked.hash, preimage)).code, asked.commit(), left.commit()]).toEqual([
      code,
      result,
      result,
    ]);
  });
});

describe('a keysend payment', () => {
  const keysend = { keysendPreimage: preimage, paymentData: undefined };

  it('that is refused leaves no trace', () => {
    const { invoices, arrive, commit, store } = setUp();
    arrive(sha256(preimage), 0, 1_000n, { ...keysend, amtToForwardMsat: 1_001n });
    expect([invoices.live.size, commit(), store.saved]).toEqual([0, ['fail 0 final'], []]);
  });

  it('is refused with the preimage of an archived invoice', () => {
    const { invoices, arrive, commit, world } = setUp();
    world.archived = {};
    arrive(sha256(preimage), 0, 1_000n, keysend);
    expect([commit(), thrownBy(() => invoices.create(hold)) !== undefined]).toEqual([['fail 0 incorrect'], true]);
  });
});
