// @module-tag long
import { Invoices, LookupModifier } from 'lightning/generated/invoices_pb.js';
import { Lightning, Invoice_InvoiceState as State, type Invoice } from 'lightning/generated/lightning_pb.js';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import { startInProcess } from '../../../../src/devnet/testing/in-process/mesh.ts';
import { START_MS } from '../../../../src/devnet/testing/simulated/chain.ts';
import { topologyOf } from '../../../../src/devnet/topology/topology.ts';
import { archiveBefore } from '../../../../src/features/history/archiver.ts';
import { MemoryArchive } from '../../../harness/books/archive.ts';
import { answered } from '../../../harness/books/books.ts';
import { filled } from '../../../harness/fakes.ts';
import { LndClient, type Stream } from '../../../harness/lnd-api/client.ts';

const { addInvoice, lookupInvoice, listInvoices, subscribeInvoices, decodePayReq } = Lightning.method;
const { addHoldInvoice, settleInvoice, cancelInvoice, lookupInvoiceV2, subscribeSingleInvoice } = Invoices.method;

let world: Awaited<ReturnType<typeof startInProcess>>;
let bob: LndClient;
beforeAll(async () => {
  const channels = [['alice', 'bob'], { from: 'carol', to: 'bob', private: true }] as const;
  world = await startInProcess(topologyOf({ channels }), { seed: 'lnd invoices', date: START_MS });
  bob = new LndClient(world.mesh.node('bob').lnd);
});
afterAll(() => world.mesh.stop());

const node = (name: string) => world.mesh.node(name);
const pay = (invoice: string, more = {}) => node('alice').pay({ invoice, ...more });
const lookUp = (rHash: Uint8Array, client = bob) => client.call(lookupInvoice, { rHash });
const refusal = (call: Promise<unknown>) => call.catch(({ code, message }) => `${code} ${message}`);
const last = (name: 'add_index' | 'settle_index') => BigInt(world.host.simulated('bob').node.payments.lastIndex(name));

async function sale(value = 5n) {
  const made = await bob.call(addInvoice, { value });
  await pay(made.paymentRequest);
  return lookUp(made.rHash);
}

async function clientThat(...can: ('read' | 'invoice')[]): Promise<LndClient> {
  return bob.with((await node('bob').createmacaroon({ can })).macaroon);
}

/** The call that follows on the same connection returns only once the subscription stands. */
async function subscribed(request = {}): Promise<Stream<Invoice>> {
  const stream = bob.stream(subscribeInvoices, request);
  onTestFinished(() => stream.cancel());
  await bob.call(listInvoices);
  return stream;
}

async function take(stream: Stream<Invoice>, count: number): Promise<string[]> {
  const lines: string[] = [];
  while (lines.length < count) lines.push(lineOf(await stream.next()));
  return lines;
}
const lineOf = ({ state, addIndex, settleIndex }: Invoice): string => `${State[state]} ${addIndex} ${settleIndex}`;

describe('an invoice', () => {
  it("has lnd's defaults, and shows its payment", async () => {
    const rPreimage = filled(1);
    const made = await bob.call(addInvoice, { valueMsat: 1_500n, memo: 'tea', rPreimage, rHash: sha256(rPreimage) });
    const { paymentRequest, paymentAddr, rHash } = made;
    expect(made).toMatchObject({ addIndex: 1n, paymentAddr: decodeInvoice(paymentRequest).paymentSecret });
    const terms = { memo: 'tea', value: 1n, expiry: 86_400n, paymentRequest, paymentAddr, rPreimage, private: false };
    expect(await lookUp(rHash)).toMatchObject({ ...terms, state: State.OPEN, features: { 14: { isRequired: true } } });
    expect(await bob.call(decodePayReq, { payReq: paymentRequest })).toMatchObject({
      destination: node('bob').nodeId,
      paymentHash: hexOf(rHash),
      numMsat: 1_500n,
      description: 'tea',
      features: { 17: { name: 'multi-path-payments', isKnown: true } },
    });
    await pay(paymentRequest);
    const { json } = await bob.rest(`GET /v1/invoice/${hexOf(rHash)}`);
    expect(json).toMatchObject({ state: 'SETTLED', settled: true, settle_index: '1', amt_paid_msat: '1500' });
    expect(json.htlcs).toMatchObject([
      { state: 'SETTLED', mpp_total_amt_msat: '1500', chan_id: expect.stringMatching(/^\d{10}/) },
    ]);
  });

  it('reveals private channels only if it is asked to', async () => {
    const hop = { nodeId: node('alice').nodeId, chanId: 2n ** 63n + 1n, feeBaseMsat: 7, cltvExpiryDelta: 40 };
    const routeHints = [{ hopHints: [hop] }];
    const hinted = async (terms: object): Promise<unknown[]> =>
      (await lookUp((await bob.call(addInvoice, terms)).rHash)).routeHints.map(({ hopHints }) => hopHints[0]);
    const carol = { nodeId: node('carol').nodeId };
    expect(await hinted({})).toEqual([]);
    expect(await hinted({ private: true })).toMatchObject([carol]);
    expect(await hinted({ routeHints })).toMatchObject([hop]);
    expect(await hinted({ routeHints, private: true })).toMatchObject([hop, carol]);
  });

  it('can have blinded paths, whose secret it keeps', async () => {
    const made = await bob.call(addInvoice, { value: 9n, isBlinded: true, blindedPathConfig: {} });
    expect((await bob.call(decodePayReq, { payReq: made.paymentRequest })).blindedPaths).not.toEqual([]);
    await pay(made.paymentRequest);
    const found = await lookUp(made.rHash);
    expect([made.paymentAddr, found.paymentAddr, found.isBlinded]).toEqual([filled(0), filled(0), true]);
  });

  it('shows its preimage only to the owner and its maker, until it is paid', async () => {
    const [maker, other, reader] = [await clientThat('invoice'), await clientThat('invoice'), await clientThat('read')];
    const { rHash, paymentRequest } = await maker.call(addInvoice, { value: 1n });
    const views = () => Promise.all([bob, maker, other, reader].map((client) => lookUp(rHash, client)));
    expect((await views()).map(({ rPreimage }) => rPreimage.length)).toEqual([32, 32, 0, 0]);
    const permissions = [{ entity: 'invoices', action: 'read' }];
    const baked = bob.with((await bob.call(Lightning.method.bakeMacaroon, { permissions })).macaroon);
    expect((await lookUp(rHash, baked)).rPreimage).toHaveLength(0);
    await pay(paymentRequest);
    expect((await views()).map(({ rPreimage }) => rPreimage.length)).toEqual([32, 32, 32, 32]);
    expect((await views()).map(({ htlcs }) => htlcs[0]!.chanId > 0n)).toEqual([true, false, false, true]);
    const hold = await node('bob').holdinvoice({ amountMsat: 1n });
    expect((await lookUp(bytesOf(hold.paymentHash))).rPreimage).toHaveLength(0);
    expect(await refusal(reader.call(addInvoice))).toMatch(/^2 permission denied/);
  });

  it("is refused in lnd's words, or by the name of a field", async () => {
    const paid = await sale();
    const mainnet =
      'lnbc1pvjluezsp5zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zyg3zygspp5qqqsyqcyq5rqwzqfqqqsyqcyq5rqwzqfqqqsyqcyq5rqwzqfqypqdpl2pkx2ctnv5sxxmmwwd5kgetjypeh2ursdae8g6twvus8g6rfwvs8qun0dfjkxaq9qrsgq357wnc5r2ueh7ck6q93dj32dlqnls087fxdwk8qakdyafkq3yap9us6v52vjjsrvywa6rt52cm9r9zqt8r2t7mlcwspyetp5h2tztugp9lfyql';
    const calls = [
      bob.call(addInvoice, { rPreimage: paid.rPreimage }),
      bob.call(addInvoice, { rPreimage: filled(2, 3) }),
      bob.call(addInvoice, { cltvExpiry: 2_000n }),
      bob.call(addInvoice, { isBlinded: true, blindedPathConfig: { numHops: 3 } }),
      lookUp(filled(2)),
      bob.call(lookupInvoiceV2, { invoiceRef: { case: 'paymentAddr', value: paid.paymentAddr } }),
      bob.call(cancelInvoice, { paymentHash: paid.rHash }),
      bob.call(settleInvoice, { preimage: filled(2) }),
      bob.call(decodePayReq, { payReq: mainnet }),
    ];
    expect(await Promise.all(calls.map(refusal))).toEqual([
      '2 invoice with payment hash already exists',
      '2 invalid preimage length of 3, want 32',
      expect.stringMatching(/^3 .* cltv_expiry:/),
      expect.stringMatching(/^3 .* blinded_path_config.num_hops:/),
      '5 unable to locate invoice',
      expect.stringMatching(/^3 .* payment_addr:/),
      '2 invoice already settled',
      '2 unable to locate invoice',
      "2 invoice not for current active network 'regtest'",
    ]);
  });

  it('counts as canceled once it has expired', async () => {
    const { rHash } = await bob.call(addInvoice, { expiry: 60n });
    const stream = bob.stream(subscribeSingleInvoice, { rHash });
    expect((await stream.next()).state).toBe(State.OPEN);
    await world.mesh.wait(60_000);
    expect(await stream.all()).toMatchObject([{ state: State.CANCELED }]);
  });
});

it.each([
  ['settled', filled(3), State.SETTLED, 'succeeded'],
  ['canceled', filled(4), State.CANCELED, 'failed'],
])('a hold invoice is followed from before it exists until it is %s', async (_, preimage, state, status) => {
  const hash = sha256(preimage);
  const stream = bob.stream(subscribeSingleInvoice, { rHash: hash });
  const { paymentRequest } = await bob.call(addHoldInvoice, { hash, value: 8n });
  const settle = () => refusal(bob.call(settleInvoice, { preimage }).then(() => 'done'));
  expect([(await stream.next()).state, await settle()]).toEqual([State.OPEN, '2 invoice still open']);
  const paying = pay(paymentRequest);
  expect(await stream.next()).toMatchObject({ state: State.ACCEPTED, amtPaidSat: 8n, settleIndex: 0n, htlcs: [{}] });
  if (state === State.CANCELED) await bob.call(cancelInvoice, { paymentHash: hash });
  for (const _time of [1, 2])
    expect(await settle()).toBe(state === State.SETTLED ? 'done' : '2 invoice already canceled');
  expect(await stream.all()).toMatchObject([{ state }]);
  expect((await paying).status).toBe(status);
});

it('lists pages in both directions, also beyond one batch', async () => {
  const first = last('add_index');
  await Promise.all(Array.from({ length: 105 }, () => node('bob').invoice({})));
  await sale();
  const list = async (request: object) => {
    const { invoices, firstIndexOffset, lastIndexOffset } = await bob.call(listInvoices, request);
    return [invoices.length, firstIndexOffset - first, lastIndexOffset - first];
  };
  expect(await list({ indexOffset: first })).toEqual([100, 1n, 100n]);
  expect(await list({ indexOffset: first, numMaxInvoices: 2n ** 64n - 1n })).toEqual([106, 1n, 106n]);
  expect(await list({ reversed: true, numMaxInvoices: 102n })).toEqual([102, 5n, 106n]);
  expect(await list({ reversed: true, numMaxInvoices: 2n, indexOffset: first + 5n })).toEqual([2, 3n, 4n]);
  expect(await list({ reversed: true, numMaxInvoices: 1n, pendingOnly: true })).toEqual([1, 105n, 105n]);
  await world.mesh.wait(2_000);
  const { creationDate } = await sale();
  expect(await list({ creationDateStart: creationDate })).toEqual([1, 107n, 107n]);
  expect(await list({ creationDateEnd: creationDate, reversed: true, numMaxInvoices: 1n })).toEqual([1, 107n, 107n]);
  const stream = await subscribed({ addIndex: first });
  for (let place = 1n; place <= 107n; place++) expect((await stream.next()).addIndex).toBe(first + place);
});

describe('a subscriber', () => {
  it('sees a keysend added and settled, and each AMP payment settled', async () => {
    const [added, settled, stream] = [last('add_index'), last('settle_index'), await subscribed()];
    const { preimage } = await node('alice').keysend({
      nodeId: node('bob').nodeId,
      amountMsat: 2_000n,
      records: ['70001=c0'],
    });
    expect(await take(stream, 1)).toEqual([`OPEN ${added + 1n} 0`]);
    const customRecords = { 70_001: bytesOf('c0'), 5_482_373_484: bytesOf(preimage!) };
    expect(await stream.next()).toMatchObject({
      isKeysend: true,
      value: 2n,
      settled: true,
      htlcs: [{ customRecords }],
    });

    const { paymentRequest, rHash, paymentAddr } = await bob.call(addInvoice, { value: 3n, isAmp: true });
    const single = bob.stream(subscribeSingleInvoice, { rHash });
    await single.next();
    const setIds: string[] = [];
    for (const again of [false, true]) {
      setIds.push((await pay(paymentRequest, { amp: true, again })).paymentHash);
      expect((await single.next()).htlcs).toHaveLength(setIds.length);
    }
    await bob.call(cancelInvoice, { paymentHash: rHash });
    expect(await single.all()).toMatchObject([{ amtPaidSat: 6n }]);
    const index = added + 2n;
    expect(await take(stream, 3)).toEqual([
      `OPEN ${index} 0`,
      `SETTLED ${index} ${settled + 2n}`,
      `SETTLED ${index} ${settled + 3n}`,
    ]);
    const setsOf = async (
      kind: 'setId' | 'paymentAddr',
      value: Uint8Array,
      lookupModifier = LookupModifier.DEFAULT,
    ) => {
      const found = await bob.call(lookupInvoiceV2, { invoiceRef: { case: kind, value }, lookupModifier });
      expect(found).toMatchObject({ rHash, amtPaidSat: 6n, isAmp: true });
      return found.htlcs.map(({ amp }) => hexOf(amp!.setId));
    };
    expect(await setsOf('setId', bytesOf(setIds[0]!))).toEqual(setIds);
    expect(await setsOf('setId', bytesOf(setIds[0]!), LookupModifier.HTLC_SET_ONLY)).toEqual([setIds[0]]);
    expect(await setsOf('paymentAddr', paymentAddr, LookupModifier.HTLC_SET_BLANK)).toEqual([]);
  });

  it('sees the invoice of an offer, and goes on past damaged rows', async () => {
    const addIndex = last('add_index');
    for (const _ of [1, 2]) await bob.call(addInvoice);
    const { database } = world.host.simulated('bob');
    database.run("UPDATE invoices SET state = 'opem' WHERE add_index = ?", addIndex + 1n);
    database.run("UPDATE invoices SET invoice = 'lnbcrt1damaged' WHERE add_index = ?", addIndex + 2n);
    const stream = await subscribed({ addIndex });
    await pay((await node('bob').offer({ amountMsat: 4_000n, description: 'tea' })).offer);
    expect(await take(stream, 2)).toEqual([`OPEN ${addIndex + 2n} 0`, `OPEN ${addIndex + 3n} 0`]);
    expect(await stream.next()).toMatchObject({ settled: true, paymentRequest: expect.stringMatching(/^lni1/) });
    database.run('DELETE FROM invoices WHERE add_index IN (?, ?)', addIndex + 1n, addIndex + 2n);
  });

  it('that is ahead of the node still sees what happens next', async () => {
    const stream = await subscribed({ addIndex: 2n ** 60n, settleIndex: 9_999n });
    const paid = await sale();
    expect(await take(stream, 2)).toEqual([`OPEN ${paid.addIndex} 0`, lineOf(paid)]);
  });

  it('sees no index of a discarded turn, and none of a deleted invoice again', async () => {
    const before = last('add_index');
    const { database } = world.host.simulated('bob');
    database.execute("CREATE TEMP TRIGGER fault BEFORE INSERT ON invoices BEGIN SELECT RAISE(ABORT, 'fault'); END");
    await expect(bob.call(addInvoice)).rejects.toThrow();
    database.execute('DROP TRIGGER fault');
    const { paymentHash } = await node('bob').invoice({ temporary: true, expirySeconds: 1 });
    expect((await lookUp(bytesOf(paymentHash))).addIndex).toBe(before + 1n);
    await world.mesh.wait(3_700_000);
    await world.mesh.restart('bob');
    expect(await refusal(lookUp(bytesOf(paymentHash)))).toBe('5 unable to locate invoice');
    expect((await bob.call(addInvoice)).addIndex).toBe(before + 2n);
  });

  it('that resumes after archiving and a restart misses nothing', async () => {
    const seen = await sale();
    const amp = await bob.call(addInvoice, { value: 3n, isAmp: true, expiry: 30n });
    const missed = await sale(7n);
    await pay(amp.paymentRequest, { amp: true });
    const ampPaid = await lookUp(amp.rHash);
    await world.mesh.wait(60_000);
    const { simulation } = world.host;
    const archived = world.host.simulated('bob').node;
    await answered(simulation, archiveBefore(archived, new MemoryArchive(), simulation.clock.now()));
    expect((await node('bob').invoices({ status: 'paid' })).total).toBe(0);
    await world.mesh.restart('bob');
    const kept = await sale();
    expect([kept.addIndex, kept.settleIndex]).toEqual([missed.addIndex + 1n, ampPaid.settleIndex + 1n]);

    const { rHash, settleDate, addIndex, settleIndex } = missed;
    const remains = { rHash, settleDate, addIndex, settleIndex, state: State.SETTLED, amtPaidSat: 7n };
    const ampRemains = { rHash: amp.rHash, settled: true, amtPaidSat: 3n, ampInvoiceState: ampPaid.ampInvoiceState };
    expect([await lookUp(rHash), await lookUp(amp.rHash)]).toMatchObject([remains, ampRemains]);
    expect(await refusal(lookUp(rHash.with(31, rHash[31]! ^ 1)))).toBe('5 unable to locate invoice');
    expect(await refusal(bob.call(cancelInvoice, { paymentHash: rHash }))).toBe('2 invoice already settled');
    await bob.call(settleInvoice, { preimage: missed.rPreimage });

    const [bySettling, byAdding] = [
      await subscribed({ settleIndex: seen.settleIndex }),
      await subscribed({ addIndex: seen.addIndex }),
    ];
    const live = await sale();
    expect([await bySettling.next(), await bySettling.next()]).toMatchObject([remains, ampRemains]);
    const rest = [lineOf(kept), `OPEN ${live.addIndex} 0`, lineOf(live)];
    expect(await take(bySettling, 3)).toEqual(rest);
    expect(await take(byAdding, 4)).toEqual([lineOf(missed), ...rest]);
  });
});
