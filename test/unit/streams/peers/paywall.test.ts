/** A payer shows one channel both to a node, as its peer, and to the paywall of that node. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { formatPaymentCredential } from '../../../../protocols/http402/payment-scheme.ts';
import { parsePurse } from '../../../../protocols/stream/purse.ts';
import { createClient } from '../../../../src/api/client.ts';
import { fundingFor } from '../../../../src/pay/stream/funding.ts';
import { streamOfferOf, type StreamOffer } from '../../../../src/pay/stream/stream-offer.ts';
import { paywall, type Paywall } from '../../../../src/paywall/paywall.ts';
import { StreamAccepter } from '../../../../src/streams/stream-accepter.ts';
import { startMesh, type TestMesh, type TestNode } from '../../../../src/testing/testing.ts';
import { offerOf, signatureOf } from '../../../harness/streams/stream-pair.ts';

const URL_OF_QUOTE = 'http://localhost/quote';
let mesh: TestMesh;
let alice: TestNode;
let bob: TestNode;
let pay: Paywall;
let folder: string;
let token: string;

beforeEach(async () => {
  mesh = await startMesh({ channels: [['alice', 'bob', 1_000_000n]] });
  [alice, bob] = [mesh.node('alice'), mesh.node('bob')];
  folder = mkdtempSync(join(tmpdir(), 'runnel-peers-'));
  ({ token } = await bob.createtoken({ can: ['invoice', 'refund'] }));
  pay = paywall({ node: bob.url, token, folder });
});
afterEach(async () => {
  await pay.close();
  await mesh.stop();
  rmSync(folder, { recursive: true });
});

function sell(msat: bigint) {
  const handler = pay.fetch({ msat }, () => new Response('42'));
  const fetch: typeof globalThis.fetch = (input, init) => handler(new Request(input, init));
  return { fetch, offer: async () => streamOfferOf(await fetch(URL_OF_QUOTE)) as StreamOffer };
}

const credential = ({ challenge }: StreamOffer, payload: object) => ({
  headers: { authorization: formatPaymentCredential({ challenge, payload: { ...payload } }) },
});

async function fund(payee: string, { terms }: StreamOffer) {
  const { purse } = await alice.fundstream(fundingFor(payee, terms, 50_000n));
  await mesh.mine(3);
  await mesh.wait(2_000);
  return parsePurse(forServer(purse));
}

/** `parsePurse` reads only purses for servers. The keys are the same. */
function forServer(purse: string): string {
  const [prefix, body = ''] = purse.split('.');
  const content = { ...JSON.parse(Buffer.from(body, 'base64url').toString()), payee: URL_OF_QUOTE };
  return `${prefix}.${Buffer.from(JSON.stringify(content)).toString('base64url')}`;
}

function opening(purse: Parameters<typeof offerOf>[0], totalMsat: bigint) {
  const { shop: _, capacitySat, ...rest } = offerOf(purse, totalMsat);
  return { ...rest, action: 'open', capacitySat: String(capacitySat), totalMsat: String(totalMsat) };
}

/** alice pays bob's node 30,000 sat by `stream pay`, through a channel with the key from his paywall's 402. */
async function paidAsPeer(offer: StreamOffer) {
  const purse = await fund(bob.nodeId, offer);
  await alice.paystream({ channel: purse.channel, amountMsat: 30_000_000n });
  expect((await bob.streams({})).streams).toMatchObject([{ paidMsat: 30_000_000n }]);
  return purse;
}

it('what a peer has paid to the node buys nothing at the paywall', async () => {
  const { fetch, offer } = sell(30_000_000n);
  const offered = await offer();
  const purse = await paidAsPeer(offered);
  const answer = await fetch(URL_OF_QUOTE, credential(offered, opening(purse, 30_000_000n)));
  expect(answer.status).toBe(402);
});

it('a peer cannot take back through the paywall what it has paid to the node', async () => {
  const { fetch, offer } = sell(1_000n);
  const offered = await offer();
  const purse = await paidAsPeer(offered);
  const before = (await bob.balance()).onchain.confirmedSat;
  await fetch(URL_OF_QUOTE, credential(offered, opening(purse, 0n)));
  const close = { action: 'close', channel: purse.channel, totalMsat: '0', signature: signatureOf(purse, 0n) };
  await fetch(URL_OF_QUOTE, credential(offered, close));
  await bob.closestream({ channel: purse.channel });
  await mesh.mine(3);
  const [stream] = (await bob.streams({ all: true })).streams;
  const gainedSat = (await bob.balance()).onchain.confirmedSat - before;
  expect({ paidMsat: stream?.paidMsat, hasGained: gainedSat > 0n }).toEqual({ paidMsat: 30_000_000n, hasGained: true });
});

it('a token that may invoice neither sees nor lowers what a peer has paid', async () => {
  const purse = await paidAsPeer(await sell(1_000n).offer());
  const shop = await bob.createtoken({ can: ['invoice'] });
  const report = { channel: purse.channel, totalMsat: 0n, signature: signatureOf(purse, 0n), close: true };
  const { streams } = await createClient({ url: bob.url, token: shop.token }).reportstreams({ streams: [report] });
  const { paidMsat } = (await bob.streams({})).streams[0]!;
  expect({ shown: streams.length, paidMsat }).toEqual({ shown: 0, paidMsat: 30_000_000n });
});

it('a channel that an earlier version gave to both pays the node on, and the paywall no more', async () => {
  const first = sell(35_000_000n);
  const offered = await first.offer();
  const purse = await paidAsPeer(offered);
  const { channel } = purse;
  // Earlier versions gave a known channel to whoever asked.
  const spy = vi.spyOn(StreamAccepter.prototype, 'accept');
  spy.mockImplementationOnce(function (this: StreamAccepter, offer) {
    spy.mockRestore();
    return this.accept({ ...offer, shop: alice.nodeId });
  });
  expect((await first.fetch(URL_OF_QUOTE, credential(offered, opening(purse, 35_000_000n)))).status).toBe(200);
  await pay.close();
  expect((await bob.streams({})).streams).toMatchObject([{ state: 'open', paidMsat: 35_000_000n }]);

  pay = paywall({ node: bob.url, token, folder });
  const voucher = { action: 'voucher', channel, totalMsat: '36000000', signature: signatureOf(purse, 36_000_000n) };
  expect((await sell(1_000_000n).fetch(URL_OF_QUOTE, credential(offered, voucher))).status).toBe(402);
  await alice.paystream({ channel, amountMsat: 10_000_000n });
  await alice.closestream({ channel });
  await mesh.mine(3);
  expect((await bob.streams({ all: true })).streams).toMatchObject([{ paidMsat: 40_000_000n, returnedSat: 10_000n }]);
});
