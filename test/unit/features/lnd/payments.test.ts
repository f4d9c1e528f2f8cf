// @module-tag long
import { createHash, randomBytes } from 'node:crypto';
import { create, toBinary } from '@bufbuild/protobuf';
import {
  Failure_FailureCode as FailureCode,
  HTLCAttempt_HTLCStatus as HtlcStatus,
  Lightning,
  Payment_PaymentStatus as Status,
  PaymentFailureReason as Reason,
} from 'lightning/generated/lightning_pb.js';
import { Router, SendPaymentRequestSchema } from 'lightning/generated/router_pb.js';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { parseScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { Router as PathFinder } from '../../../../src/lightning/routing/router.ts';
import { frame, LndClient, read } from '../../../harness/lnd-api/client.ts';

const { sendPaymentV2: send, trackPaymentV2: track, trackPayments, sendToRouteV2 } = Router.method;
const { listPayments } = Lightning.method;

const start = () =>
  startMesh({
    seed: 'lnd payments',
    channels: [
      ['alice', 'bob'],
      ['bob', 'carol'],
      ['alice', 'dave'],
      ['dave', 'carol'],
      { from: 'carol', to: 'erin', private: true },
    ],
  });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
});
afterAll(() => mesh.stop());

const bytes = (hex: string) => new Uint8Array(Buffer.from(hex, 'hex'));
const sha256 = (data: Uint8Array) => new Uint8Array(createHash('sha256').update(data).digest());
const invoiceOf = async (name: 'alice' | 'bob' | 'carol', amountMsat = 10_000n) => {
  const { invoice, paymentHash } = await mesh[name].invoice({ amountMsat });
  return { paymentRequest: invoice, paymentHash: bytes(paymentHash), hash: paymentHash };
};
const chanIdOf = async (from: string, to: string) =>
  parseScid((await mesh.node(from).channel({ channel: to })).shortChannelId!);
const withBudget = async (budgetSat: bigint, can: ('read' | 'pay')[] = ['pay']) =>
  alice.with((await mesh.alice.createmacaroon({ budgetSat, can })).macaroon);
async function held(client: LndClient, terms = {}) {
  const { invoice, paymentHash } = await mesh.carol.holdinvoice({ amountMsat: 10_000n });
  const paying = client.stream(send, { paymentRequest: invoice, feeLimitSat: 5n, ...terms });
  expect((await paying.next()).status).toBe(Status.IN_FLIGHT);
  return { paying, paymentRequest: invoice, hash: paymentHash, paymentHash: bytes(paymentHash) };
}

describe('SendPaymentV2', () => {
  test('shows the attempt in flight and then the preimage, with the amounts that each hop forwards', async () => {
    const { paymentRequest, paymentHash } = await invoiceOf('carol');
    const [first, last, ...more] = await alice.stream(send, { paymentRequest, feeLimitSat: 5n }).all();
    expect([first!.status, first!.feeMsat, first!.paymentPreimage, more]).toEqual([
      Status.IN_FLIGHT,
      0n,
      '00'.repeat(32),
      [],
    ]);
    expect(sha256(bytes(last!.paymentPreimage))).toEqual(paymentHash);
    expect(last!.feeMsat).toBeGreaterThan(0n);
    expect(last!.htlcs[0]!.route!.hops).toMatchObject([
      { amtToForwardMsat: 10_000n, feeMsat: last!.feeMsat },
      { amtToForwardMsat: 10_000n, feeMsat: 0n, mppRecord: { totalAmtMsat: 10_000n } },
    ]);
    await expect(alice.call(send, { paymentRequest })).rejects.toMatchObject({
      code: 6,
      message: 'invoice is already paid',
    });
  });

  test('a fee limit of 0 allows no fee, and limits beyond the largest ones are lowered', async () => {
    const { paymentRequest } = await invoiceOf('carol');
    expect(await alice.call(send, { paymentRequest })).toMatchObject({ failureReason: Reason.FAILURE_REASON_NO_ROUTE });
    const huge = { feeLimitSat: 2n ** 63n - 1n, timeoutSeconds: 2 ** 31 - 1, maxParts: 1_000 };
    expect((await alice.call(send, { paymentRequest, ...huge })).status).toBe(Status.SUCCEEDED);
  });

  test.each(['bob', 'dave'])('leaves over the channel to %s by the field that lnd has removed, too', async (peer) => {
    const chanId = await chanIdOf('alice', peer);
    const { paymentRequest, hash } = await invoiceOf('carol');
    const request = create(SendPaymentRequestSchema, { paymentRequest, feeLimitSat: 5n });
    const data = Uint8Array.from({ length: 9 }, (_, i) => Number((chanId >> BigInt(7 * i)) & 127n) | (i < 8 ? 128 : 0));
    request.$unknown = [{ no: 8, wireType: 0, data }];
    const stream = alice.open('/routerrpc.Router/SendPaymentV2');
    stream.end(frame(toBinary(SendPaymentRequestSchema, request)));
    for await (const _ of read(stream, () => {}));
    const firstHopOf = async (paymentHash: string) =>
      (await mesh.alice.payment({ paymentHash })).attempts.map(({ route }) => route.hops[0]!.nodeId);
    expect(await firstHopOf(hash)).toEqual([mesh.node(peer).nodeId]);

    const other = await invoiceOf('carol');
    await alice.rest(
      'POST /v2/router/send',
      `{"payment_request":"${other.paymentRequest}","fee_limit_sat":5,"outgoing_chan_id":${chanId}}`,
    );
    expect(await firstHopOf(other.hash)).toEqual([mesh.node(peer).nodeId]);
  });

  test.each([
    ['first_hop_custom_records', { firstHopCustomRecords: { 65537: Uint8Array.of(1) } }],
    ['max_shard_size_msat', { maxShardSizeMsat: 5_000n }],
  ])('refuses %s by its name, and pays nothing', async (field, terms) => {
    const { paymentRequest, paymentHash } = await invoiceOf('bob');
    const refusal = { code: 3, message: expect.stringContaining(`the field ${field}:`) };
    await expect(alice.call(send, { paymentRequest, ...terms })).rejects.toMatchObject(refusal);
    await expect(alice.call(track, { paymentHash })).rejects.toMatchObject({
      code: 5,
      message: "payment isn't initiated",
    });
  });

  test('skips unknown ids among the outgoing channels, and leaves over no other channel', async () => {
    const { paymentRequest } = await invoiceOf('carol');
    const request = { paymentRequest, feeLimitSat: 5n, amp: true };
    const failed = await alice.call(send, { ...request, outgoingChanIds: [7n, await chanIdOf('bob', 'carol')] });
    expect([failed.status, failed.htlcs]).toEqual([Status.FAILED, []]);
    const chanId = await chanIdOf('alice', 'dave');
    const paid = await alice.call(send, { ...request, outgoingChanIds: [7n, chanId] });
    expect([paid.status, paid.htlcs[0]!.route!.hops[0]!.chanId]).toEqual([Status.SUCCEEDED, chanId]);
  });

  test("a cltv_limit that the invoice's delta exceeds gives the error that Boltz's backend looks for", async () => {
    const { invoice: paymentRequest } = await mesh.bob.invoice({ amountMsat: 1_000n, finalCltvDelta: 80 });
    await expect(alice.call(send, { paymentRequest, cltvLimit: 82 })).rejects.toThrow(
      'cltv limit 82 should be greater than 83',
    );
    // lnd refuses this limit too, although it is enough for a payment to a peer.
    expect((await alice.call(send, { paymentRequest, cltvLimit: 83 })).status).toBe(Status.SUCCEEDED);
  });

  test('weighs a failed attempt by time_pref, which LNbits always sends', async () => {
    const findParts = vi.spyOn(PathFinder.prototype, 'findParts');
    onTestFinished(() => findParts.mockRestore());
    const { paymentRequest } = await invoiceOf('bob');
    expect((await alice.call(send, { paymentRequest, timePref: 0.9 })).status).toBe(Status.SUCCEEDED);
    expect(findParts.mock.lastCall?.[0].weights).toMatchObject({ attemptCostMsat: 95_263, attemptCostPpm: 4_763 });
  });

  test('fetches no invoice for an offer or an address', async () => {
    const { offer } = await mesh.bob.offer({ description: 'tea', amountMsat: 1_000n });
    const before = (await mesh.alice.payments()).total;
    await expect(alice.call(send, { paymentRequest: offer })).rejects.toMatchObject({ code: 2 });
    expect((await mesh.alice.payments()).total).toBe(before);
  });

  test('keysend takes records, a final delta and hints to a private node', async () => {
    const preimage = new Uint8Array(randomBytes(32));
    const { routeHints } = (await mesh.alice.decode({ invoice: (await mesh.erin.invoice({})).invoice })) as never as {
      routeHints: { nodeId: string; shortChannelId: string }[][];
    };
    const { nodeId, shortChannelId } = routeHints[0]![0]!;
    const hop = { nodeId, chanId: parseScid(shortChannelId), feeBaseMsat: 5_000, cltvExpiryDelta: 200 };
    const request = {
      dest: bytes(mesh.erin.nodeId),
      amt: 21n,
      paymentHash: sha256(preimage),
      destCustomRecords: { 5482373484: preimage, 696969: Uint8Array.of(7) },
      finalCltvDelta: 99,
      feeLimitSat: 10n,
    };
    expect((await alice.call(send, request)).failureReason).toBe(Reason.FAILURE_REASON_NO_ROUTE);
    const paid = await alice.call(send, { ...request, routeHints: [{ hopHints: [hop] }] });
    expect(paid.htlcs[0]!.route!.hops.at(-1)!.expiry).toBe((await mesh.alice.getinfo()).blockHeight + 99 + 3);
    const { invoices } = await mesh.erin.invoices({ paymentHash: paid.paymentHash });
    expect(invoices).toMatchObject([{ paidMsat: 21_000n, records: [{ type: 696969n, hex: '07' }] }]);
    await expect(alice.call(send, request)).rejects.toMatchObject({ code: 6 });
    await expect(alice.call(send, { ...request, paymentHash: new Uint8Array(32) })).rejects.toThrow('payment_hash');
  });

  test("sends custom records with an invoice's payment", async () => {
    const { paymentRequest, hash } = await invoiceOf('bob');
    await alice.call(send, { paymentRequest, destCustomRecords: { 65537: Uint8Array.of(1, 2) } });
    const { layers } = await mesh.alice.onion({ paymentHash: hash, attempt: 0 });
    expect(layers[0]!.otherRecords).toContainEqual({ name: '65537', sizeBytes: 2 });
  });

  test('pays its own invoice only with allow_self_payment', async () => {
    const { paymentRequest } = await invoiceOf('alice');
    await expect(alice.call(send, { paymentRequest })).rejects.toMatchObject({
      code: 2,
      message: 'self-payments not allowed',
    });
    const circle = await alice.call(send, { paymentRequest, allowSelfPayment: true, feeLimitSat: 20n });
    expect([circle.status, circle.htlcs.at(-1)!.route!.hops.length]).toEqual([Status.SUCCEEDED, 4]);
  });

  test('pays an AMP invoice each time, and only with the flag', async () => {
    const { invoice: paymentRequest } = await mesh.bob.invoice({ amountMsat: 1_000n, amp: true });
    await expect(alice.call(send, { paymentRequest })).rejects.toThrow('the AMP flag');
    const [one, two] = [
      await alice.call(send, { paymentRequest, amp: true }),
      await alice.call(send, { paymentRequest, amp: true }),
    ];
    expect([one.status, two.status, one.paymentHash === two.paymentHash]).toEqual([
      Status.SUCCEEDED,
      Status.SUCCEEDED,
      false,
    ]);
  });
});

describe('a payment that is in flight', () => {
  test('outlasts its client, its timeout and a restart, and never shows a failure', async () => {
    const { paying, paymentRequest, paymentHash, hash } = await held(alice, { timeoutSeconds: 1 });
    paying.cancel();
    const tracking = alice.stream(track, { paymentHash });
    expect((await tracking.next()).status).toBe(Status.IN_FLIGHT);
    await mesh.wait(300_000);
    await expect(alice.call(send, { paymentRequest })).rejects.toMatchObject({
      code: 6,
      message: 'payment is in transition',
    });
    await mesh.restart('alice');
    await expect(tracking.all()).rejects.toMatchObject({ code: 14 });
    const again = alice.stream(track, { paymentHash, noInflightUpdates: true });
    await mesh.carol.settleinvoice({ paymentHash: hash });
    expect((await again.all()).map(({ status }) => status)).toEqual([Status.SUCCEEDED]);
  });

  test('does not look unknown to a call that comes before the payment is stored', async () => {
    const { paymentRequest, paymentHash } = await invoiceOf('bob');
    const [sent, tracked] = await Promise.all([
      alice.call(send, { paymentRequest }),
      alice.call(track, { paymentHash }),
    ]);
    expect([sent.status, tracked.status]).toEqual([Status.SUCCEEDED, Status.SUCCEEDED]);
  });

  test.each([
    ['settleinvoice', Status.SUCCEEDED, Reason.FAILURE_REASON_NONE],
    ['cancelinvoice', Status.FAILED, Reason.FAILURE_REASON_CANCELED],
  ] as const)('with cancelable, waits after a hangup for the payee to %s', async (end, status, failureReason) => {
    const { paying, paymentHash, hash } = await held(alice, { cancelable: true });
    paying.cancel();
    const tracking = alice.stream(track, { paymentHash });
    expect((await tracking.next()).status).toBe(Status.IN_FLIGHT);
    await mesh.carol[end]({ paymentHash: hash });
    expect((await tracking.all()).at(-1)).toMatchObject({ status, failureReason });
  });

  test('ends its stream with no code of a refusal when the macaroon is revoked', async () => {
    const { macaroon, name } = await mesh.alice.createmacaroon({ budgetSat: 100n });
    const { paying, hash } = await held(alice.with(macaroon));
    await mesh.alice.revoketoken({ token: name });
    await mesh.carol.settleinvoice({ paymentHash: hash });
    await expect(paying.all()).rejects.toMatchObject({ code: 2, message: expect.stringContaining('revoked') });
  });
});

describe('a macaroon with a budget', () => {
  test('can spend the end of it whatever its fee limit, and then gets PERMISSION_DENIED', async () => {
    const app = await withBudget(20n);
    const pay = async (name: 'bob' | 'carol') =>
      app.call(send, { paymentRequest: (await invoiceOf(name)).paymentRequest, feeLimitSat: 1_000n });
    expect((await pay('bob')).status).toBe(Status.SUCCEEDED);
    expect((await pay('carol')).status).toBe(Status.FAILED);
    expect((await pay('bob')).status).toBe(Status.SUCCEEDED);
    await expect(pay('bob')).rejects.toMatchObject({ code: 7 });
  });

  test("sees only its own payments without the right to read, and does not take another's for unknown", async () => {
    const app = await withBudget(20n);
    const all = app.stream(trackPayments, { noInflightUpdates: true });
    const [others, own] = [await invoiceOf('bob'), await invoiceOf('bob')];
    await app.call(Lightning.method.getInfo);
    await alice.call(send, { paymentRequest: others.paymentRequest });
    await app.call(send, { paymentRequest: own.paymentRequest });
    expect((await all.next()).paymentHash).toBe(own.hash);
    expect(await app.call(listPayments, { countTotalPayments: true })).toMatchObject({
      payments: [{ paymentHash: own.hash }],
      totalNumPayments: 1n,
    });
    await expect(app.call(track, { paymentHash: others.paymentHash })).rejects.toMatchObject({ code: 2 });
    all.cancel();
  });
});

describe('SendToRouteV2', () => {
  async function routeTo(feeMsat: bigint) {
    const { paymentRequest, paymentHash } = await invoiceOf('carol');
    const { paymentSecret } = (await mesh.alice.decode({ invoice: paymentRequest })) as never as {
      paymentSecret: string;
    };
    const expiry = (await mesh.alice.getinfo()).blockHeight + 50;
    const mppRecord = { paymentAddr: bytes(paymentSecret), totalAmtMsat: 10_000n };
    const hops = [
      { chanId: await chanIdOf('alice', 'bob'), amtToForwardMsat: 10_000n, expiry },
      { chanId: await chanIdOf('bob', 'carol'), amtToForwardMsat: 10_000n, expiry, mppRecord },
    ];
    return { paymentHash, route: { hops, totalAmtMsat: 10_000n + feeMsat, totalTimeLock: expiry + 200 } };
  }

  test("returns the failing hop's update, and pays any fee that the route names", async () => {
    const cheap = await routeTo(0n);
    expect((await alice.call(sendToRouteV2, cheap)).failure).toMatchObject({
      code: FailureCode.FEE_INSUFFICIENT,
      failureSourceIndex: 1,
      htlcMsat: 10_000n,
    });
    const rich = { ...cheap, route: { ...cheap.route, totalAmtMsat: 90_000n } };
    const attempt = await alice.call(sendToRouteV2, rich);
    expect([attempt.status, sha256(attempt.preimage)]).toEqual([HtlcStatus.SUCCEEDED, cheap.paymentHash]);
    await expect(alice.call(sendToRouteV2, rich)).rejects.toMatchObject({ code: 6 });
  });

  test('fails a route whose records do not fit into the onion', async () => {
    const request = await routeTo(5_000n);
    Object.assign(request.route.hops[1]!, { customRecords: { 65537: new Uint8Array(1_250) } });
    await expect(alice.call(sendToRouteV2, request)).resolves.toMatchObject({ status: HtlcStatus.FAILED });
    expect((await alice.call(track, { paymentHash: request.paymentHash })).status).toBe(Status.FAILED);
  });

  test("charges the route's fee to the budget", async () => {
    await expect((await withBudget(20n)).call(sendToRouteV2, await routeTo(11_000n))).rejects.toMatchObject({
      code: 7,
    });
  });
});

test('ListPayments pages by index in both directions, and lists failures only if asked', async () => {
  for (let count = 0; count < 25; count++) await mesh.alice.keysend({ nodeId: 'bob', amountMsat: 1_000n });
  const indexes = async (request: object) =>
    (await alice.call(listPayments, request)).payments.map(({ paymentIndex }) => paymentIndex);
  const all = await indexes({ includeIncomplete: true });
  expect(all).toEqual(all.toSorted((a, b) => Number(a - b)));
  expect((await indexes({})).length).toBeLessThan(all.length);
  const page = { includeIncomplete: true, maxPayments: 22n };
  expect(await indexes({ ...page, indexOffset: all[1] })).toEqual(all.slice(2, 24));
  expect(await indexes({ ...page, indexOffset: all.at(-2), reversed: true })).toEqual(all.slice(-24, -2));
  expect(await indexes({ indexOffset: 2n ** 64n - 1n, creationDateEnd: 2n ** 64n - 1n })).toEqual([]);
  expect(await indexes({ creationDateEnd: 1n })).toEqual([]);
  const { payments } = await alice.call(listPayments, { omitHops: true, maxPayments: 1n });
  expect(payments[0]!.htlcs[0]!.route).toMatchObject({ hops: [], totalAmtMsat: expect.any(BigInt) });
});
