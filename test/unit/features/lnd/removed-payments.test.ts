// @module-tag long
import { Failure_FailureCode as FailureCode, Lightning } from 'lightning/generated/lightning_pb.js';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { startMesh } from '../../../../src/devnet/testing/testing.ts';
import { MAX_PAYMENTS_OF_STREAM } from '../../../../src/features/lnd/limits.ts';
import { RemovedLightning, RemovedRouter } from '../../../../src/features/lnd/removed-calls.ts';
import { LndClient } from '../../../harness/lnd-api/client.ts';

const { sendPaymentSync, sendPayment, sendToRouteSync, sendToRoute } = RemovedLightning.method;

// Bob's fee exceeds 5 % of 2,000 sat.
const start = () =>
  startMesh({
    seed: 'removed calls',
    nodes: ['alice', { name: 'bob', policy: { feeBaseMsat: 101_000, feePpm: 0 } }, 'carol'],
    channels: [
      ['alice', 'bob'],
      ['bob', 'carol'],
    ],
  });
let mesh: Awaited<ReturnType<typeof start>>;
let alice: LndClient;
beforeAll(async () => {
  mesh = await start();
  alice = new LndClient(mesh.alice.lnd);
});
afterAll(() => mesh.stop());

const invoiceOf = async (amountMsat = 500_000n) => (await mesh.carol.invoice({ amountMsat })).invoice;
const holdInvoice = (terms = {}) => mesh.carol.holdinvoice({ amountMsat: 500_000n, ...terms });
const untilHeld = (paymentHash: string) =>
  expect.poll(async () => (await mesh.carol.invoices({ paymentHash })).invoices[0]!.status).toBe('accepted');

describe('SendPaymentSync', () => {
  test('returns the preimage and the route, and ignores what the invoice says itself', async () => {
    const leftovers = { amt: 7n, dest: new Uint8Array(33), paymentHashString: 'zz', finalCltvDelta: 9 };
    const request = { paymentRequest: await invoiceOf(), ...leftovers };
    const paid = await alice.call(sendPaymentSync, request);
    expect(paid).toMatchObject({ paymentError: '', paymentRoute: { totalAmt: 601n, totalFeesMsat: 101_000n } });
    expect(sha256(paid.paymentPreimage)).toEqual(paid.paymentHash);
    expect((await alice.call(sendPaymentSync, request)).paymentError).toBe('invoice is already paid');
  });

  test('allows a fee of 5 % above 1,000 sat, unless the request has a limit', async () => {
    const paymentRequest = await invoiceOf(2_000_000n);
    const errorWith = async (limit?: { case: 'fixed' | 'fixedMsat' | 'percent'; value: bigint }) =>
      (await alice.call(sendPaymentSync, { paymentRequest, ...(limit && { feeLimit: { limit } }) })).paymentError;
    expect(await errorWith()).toBe('no_route');
    expect(await errorWith({ case: 'fixed', value: 100n })).toBe('no_route');
    expect(await errorWith({ case: 'fixedMsat', value: 100_999n })).toBe('no_route');
    for (const kind of ['fixed', 'fixedMsat', 'percent'] as const)
      await expect(errorWith({ case: kind, value: -1n })).rejects.toMatchObject({ code: 3 });
    expect(await errorWith({ case: 'percent', value: 6n })).toBe('');
  });

  test('sends a keysend over REST, with the keys in hex', async () => {
    const preimage = new Uint8Array(32).fill(3);
    const { json } = await alice.rest('POST /v1/channels/transactions', {
      dest_string: mesh.bob.nodeId,
      amt: 12,
      payment_hash_string: hexOf(sha256(preimage)),
      dest_custom_records: { 5482373484: Buffer.from(preimage).toString('base64') },
    });
    expect(json).toMatchObject({ payment_error: '', payment_preimage: Buffer.from(preimage).toString('base64') });
  });

  test('refuses an invalid request, and one beyond the budget, with a status', async () => {
    await expect(alice.call(sendPaymentSync, { amt: 1n })).rejects.toThrow('invalid key length');
    const app = alice.with((await mesh.alice.createmacaroon({ budgetSat: 700n })).macaroon);
    expect((await app.call(sendPaymentSync, { paymentRequest: await invoiceOf() })).paymentError).toBe('');
    await expect(app.call(sendPaymentSync, { paymentRequest: await invoiceOf() })).rejects.toMatchObject({ code: 7 });
  });

  test.each([
    ['settles', 'invoice is already paid'],
    ['cancels', 'the earlier payment of this hash has failed'],
  ])('answers a repeated request only when the payee %s the payment in flight', async (action, paymentError) => {
    const { invoice: paymentRequest, paymentHash } = await holdInvoice();
    const first = alice.call(sendPaymentSync, { paymentRequest });
    await untilHeld(paymentHash);
    const answers: string[] = [];
    const repeated = [{}, { feeLimit: { limit: { case: 'fixed', value: -1n } as const } }].map((terms) =>
      alice.call(sendPaymentSync, { paymentRequest, ...terms }).then(
        (response) => answers.push(response.paymentError),
        (error: Error) => answers.push(error.message),
      ),
    );
    await alice.call(Lightning.method.getInfo);
    await mesh.wait(5_000);
    expect(answers).toEqual([]);
    await mesh.carol[action === 'settles' ? 'settleinvoice' : 'cancelinvoice']({ paymentHash });
    expect((await first).paymentError).toBe(action === 'settles' ? '' : 'incorrect_payment_details');
    await Promise.all(repeated);
    expect(answers).toContain(paymentError);
  });
});

test('SendPayment answers each request when it ends, and outlasts invalid requests and a half-close', async () => {
  const { invoice, paymentHash } = await holdInvoice();
  const payments = alice.duplex(sendPayment);
  payments.send({ paymentRequest: invoice });
  payments.send({ amt: 1n });
  expect((await payments.next()).paymentError).toBe('invalid key length');
  payments.send({ paymentRequest: await invoiceOf() });
  payments.end();
  expect((await payments.next()).paymentPreimage).toHaveLength(32);
  await mesh.carol.settleinvoice({ paymentHash });
  expect(await payments.all()).toMatchObject([{ paymentError: '', paymentHash: bytesOf(paymentHash) }]);
});

test('a malformed request does not end a stream with a code that says that nothing was sent', async () => {
  const { invoice, paymentHash } = await holdInvoice();
  const body = `${JSON.stringify({ payment_request: invoice })}{"amt":"x"}`;
  const { json } = await alice.rest('POST /v1/channels/transaction-stream', body);
  await untilHeld(paymentHash);
  expect(json.error.code).toBe(2);
  await mesh.carol.cancelinvoice({ paymentHash });
});

test('the streams of a restricted token share one limit on open payments', async () => {
  const { invoice, paymentHash } = await holdInvoice();
  const paying = alice.call(sendPaymentSync, { paymentRequest: invoice });
  await untilHeld(paymentHash);
  const app = alice.with((await mesh.alice.createmacaroon({ budgetSat: 1n })).macaroon);
  // A refusal waits while a payment of its hash is in flight, and any other comes at once.
  const [waiting, refused] = [{ paymentHashString: paymentHash }, { amt: 1n }];
  const [first, second] = [app.duplex(sendPayment), app.duplex(sendPayment)];
  for (let count = 1; count < MAX_PAYMENTS_OF_STREAM; count++) first.send(waiting);
  first.send(refused);
  await first.next();
  second.send(waiting);
  second.send(refused);
  const answer = second.next();
  for (let count = 0; count < 5; count++) await app.call(Lightning.method.getInfo);
  await mesh.carol.settleinvoice({ paymentHash });
  await paying;
  expect((await answer).paymentError).toBe('invoice is already paid');
  expect((await second.next()).paymentError).toBe('invalid key length');
  app.close();
});

describe('the calls that take a route', () => {
  async function part() {
    const payReq = await invoiceOf();
    const { paymentHash, paymentAddr } = await alice.call(Lightning.method.decodePayReq, { payReq });
    const { routes } = await alice.call(Lightning.method.queryRoutes, { pubKey: mesh.carol.nodeId, amt: 500n });
    const route = routes[0]!;
    route.hops[1]!.mppRecord = { $typeName: 'lnrpc.MPPRecord', paymentAddr, totalAmtMsat: 500_000n };
    return { paymentHash: bytesOf(paymentHash), route };
  }
  const unknown = new Uint8Array(32).fill(1);

  test.each([sendToRouteSync, sendToRoute])('$name gives the preimage, or the failure and its hop', async (method) => {
    const { paymentHash, route } = await part();
    const failed = await alice.call(method, { paymentHash: unknown, route });
    expect(failed.paymentError).toBe('IncorrectOrUnknownPaymentDetails@2');
    const paid = await alice.call(method, { paymentHashString: hexOf(paymentHash), route });
    expect([sha256(paid.paymentPreimage), paid.paymentRoute?.totalAmt]).toEqual([paymentHash, 601n]);
  });

  test("the router's SendToRoute gives the preimage, or the failure", async () => {
    const { paymentHash, route } = await part();
    const { failure } = await alice.call(RemovedRouter.method.sendToRoute, { paymentHash: unknown, route });
    expect(failure).toMatchObject({ code: FailureCode.INCORRECT_OR_UNKNOWN_PAYMENT_DETAILS, failureSourceIndex: 2 });
    const paid = await alice.call(RemovedRouter.method.sendToRoute, { paymentHash, route });
    expect([sha256(paid.preimage), paid.failure]).toEqual([paymentHash, undefined]);
  });
});
