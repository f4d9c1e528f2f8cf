/** Whole nodes: alice funds stream channels, and bob has a paywall. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach } from 'vitest';
import { formatPaymentCredential } from '../../../protocols/http402/payment-scheme.ts';
import { parsePurse } from '../../../protocols/stream/purse.ts';
import { startMesh, type TestMesh, type TestNode } from '../../../src/devnet/testing/testing.ts';
import { fundingFor } from '../../../src/sdk/pay/stream/funding.ts';
import { streamOfferOf, type StreamOffer } from '../../../src/sdk/pay/stream/stream-offer.ts';
import { paywall, type Paywall, type PaywallOptions } from '../../../src/sdk/paywall/paywall.ts';
import { offerOf } from '../streams/stream-pair.ts';

export const URL_OF_QUOTE = 'http://localhost/quote';
export let mesh: TestMesh;
export let alice: TestNode;
export let bob: TestNode;
export let pay: Paywall;
let folder: string;
let token: string;

/** Gives each test of a file new nodes and a new paywall. */
export function useShop(): void {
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
}

/** Opens the paywall again with other options. */
export async function reopen(options: Partial<PaywallOptions>): Promise<void> {
  await pay.close();
  pay = paywall({ node: bob.url, token, folder, ...options });
}

export function sell(msat: bigint) {
  const handler = pay.fetch({ msat }, () => new Response('42'));
  const fetch: typeof globalThis.fetch = (input, init) => handler(new Request(input, init));
  return { fetch, offer: async () => streamOfferOf(await fetch(URL_OF_QUOTE)) as StreamOffer };
}

export const credential = ({ challenge }: StreamOffer, payload: object) => ({
  headers: { authorization: formatPaymentCredential({ challenge, payload: { ...payload } }) },
});

export async function fund(payee: string, { terms }: StreamOffer) {
  const { purse } = await alice.fundstream(fundingFor(payee, terms, 50_000n));
  await mesh.mine(3);
  await mesh.wait(2_000);
  return { text: purse, ...parsePurse(forServer(purse)) };
}

/** `parsePurse` reads only purses for servers. The keys are the same. */
function forServer(purse: string): string {
  const [prefix, body = ''] = purse.split('.');
  const content = { ...JSON.parse(Buffer.from(body, 'base64url').toString()), payee: URL_OF_QUOTE };
  return `${prefix}.${Buffer.from(JSON.stringify(content)).toString('base64url')}`;
}

export function opening(purse: Parameters<typeof offerOf>[0], totalMsat: bigint) {
  const { shop: _, capacitySat, ...rest } = offerOf(purse, totalMsat);
  return { ...rest, action: 'open', capacitySat: String(capacitySat), totalMsat: String(totalMsat) };
}
