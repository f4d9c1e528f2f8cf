/** nginx answers 502 to a response whose headers exceed 4,096 bytes, and 400 to a request with a line above 8,192. */
// @module-tag long
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startMesh, type MeshWith } from '../../../../src/devnet/testing/testing.ts';
import type { Price } from '../../../../src/sdk/paywall/paywall.ts';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';
import { listenFor } from '../../../harness/paywall/listen.ts';
import { paywallFor } from '../../../harness/paywall/mesh-paywall.ts';
import { challengesOf, invoiceOf } from '../../../harness/paywall/shop.ts';

/** Returns the bytes of a 402 before its body. */
async function headerBytes(url: string, headers = ''): Promise<number> {
  const socket = connect(Number(new URL(url).port), '127.0.0.1');
  socket.write(`GET /forecast HTTP/1.0\r\nHost: shop.example\r\n${headers}\r\n`);
  let answer = '';
  for await (const bytes of socket) answer += (bytes as Buffer).toString('latin1');
  expect(answer).toMatch(/^HTTP\/1.1 402/);
  return answer.indexOf('\r\n\r\n') + 4;
}

const waysOf = (response: Response): string[] =>
  challengesOf(response).map(({ scheme, parameters }) =>
    scheme === 'l402' ? scheme : `${parameters.get('method')}/${parameters.get('intent')}`,
  );

it('the 402 of a shop with two private channels and a short description fits nginx', async () => {
  const mesh = await meshFor({ channels: [1, 2].map(() => ({ from: 'hub', to: 'shop', private: true }) as const) });
  const price = { msat: 1_000n, description: 'Hourly weather forecast for one place, with wind and rain' };
  const url = await listenFor(createServer(paywallFor(mesh.shop).http(price, (_, response) => response.end('sunny'))));
  expect(await headerBytes(url)).toBeLessThanOrEqual(4_096);
});

describe('the headers of a 402', () => {
  let mesh: MeshWith<'buyer' | 'hidden' | 'known'>;
  /** An invoice has hints for four channels at most. */
  const hidden = [1, 2, 3, 4].map(() => ({ from: 'buyer', to: 'hidden', private: true }) as const);
  const name = 'n'.repeat(64);
  const description = 'Wetter ☀️ '.repeat(200);

  beforeAll(async () => {
    mesh = await startMesh({ channels: [['buyer', 'known'], ...hidden] });
  });
  afterAll(() => mesh.stop());

  const open = (node: 'hidden' | 'known', price: Price, options = {}): Promise<string> =>
    listenFor(createServer(paywallFor(mesh[node], options).http(price, (_, response) => response.end('sunny'))));

  it('have all ways to pay where there is room', async () => {
    const refused = await fetch(await open('known', { msat: 1_000n, description: 'the weather now' }));
    expect(waysOf(refused)).toEqual(['l402', 'runnel/session', 'lightning/charge', 'lightning/session']);
  });

  it('give way to the app’s own headers, and to a long URL, which nginx’s cache keeps beside them', async () => {
    const paid = paywallFor(mesh.known).http({ msat: 1_000n }, (_, response) => response.end('sunny'));
    const url = await listenFor(
      createServer((request, response) => {
        if (request.url === '/forecast') response.setHeader('content-security-policy', 'x'.repeat(1_100));
        void paid(request, response);
      }),
    );
    expect(await headerBytes(url)).toBeLessThanOrEqual(4_096 - 400);
    const long = `${url}/?${'x'.repeat(1_000)}`;
    expect(waysOf(await fetch(long))).toEqual(['l402', 'runnel/session', 'lightning/session']);
    expect(waysOf(await fetch(long, { headers: { 'accept-payment': 'lightning/charge' } }))).toContain(
      'lightning/charge',
    );
  });

  it('leave a long description whole in the invoice where there is room', async () => {
    const text = 'x'.repeat(100);
    const refused = await fetch(await open('known', { msat: 1_000n, description: text }));
    expect(await mesh.buyer.decode({ invoice: invoiceOf(refused) })).toMatchObject({ description: text });
  });

  it.each([
    [1_050, 'no private channel', 'known', 'weather'],
    [700, 'four private channels', 'hidden', 'weather'],
    [650, 'the longest name too', 'hidden', name],
    [550, 'a name that is all escapes', 'hidden', '"'.repeat(64)],
  ] as const)('leave %i bytes to an app with %s', async (room, _, node, its) => {
    const url = await open(node, { msatPerSecond: 1_000_000n, description }, { name: its });
    for (const accepted of ['', 'lightning/charge', 'lightning/session', 'other/charge']) {
      const bytes = await headerBytes(url, accepted && `Accept-Payment: ${accepted}\r\n`);
      expect(bytes, accepted).toBeLessThanOrEqual(4_096 - room);
    }
    for (const accepted of ['*/*', 'lightning/*']) {
      expect(await headerBytes(url, `Accept-Payment: ${accepted}\r\n`), accepted).toBeLessThanOrEqual(4_096 - 650);
    }
  });

  it('keep what Runnel’s payers need, and the start of the description', async () => {
    const refused = await fetch(await open('hidden', { msat: 1_000n, description }, { name }));
    expect(waysOf(refused)).toEqual(['l402', 'runnel/session', 'lightning/session']);
    expect(await mesh.buyer.decode({ invoice: invoiceOf(refused) })).toMatchObject({
      description: expect.stringMatching(/^Wetter ☀️ Wetter[^\uFFFD]*…$/u),
      routeHints: { length: 4 },
    });
    expect(await refused.json()).toMatchObject({ description });
  });
});
