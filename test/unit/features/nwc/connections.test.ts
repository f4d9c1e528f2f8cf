/** How a connection is made, and how its relays are named and dialled. */
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { openRelaySocket } from '../../../../src/adapters/nostr/relay-socket.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { selfSigned } from '../../../../src/daemon/self-signed.ts';
import { relayUrl } from '../../../../src/features/nwc/contract.ts';
import { meshFor } from '../../../harness/mesh/test-meshes.ts';
import { startRelay } from '../../../harness/nwc/relay.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';

const outcomeOfDial = (dialer: Dialer, url: string) =>
  new Promise<string>((resolve) => {
    const socket = openRelaySocket(dialer, url, { onOpen: () => resolve('open'), onClose: resolve, onMessage() {} });
    onTestFinished(socket.close);
  });

it.each([
  ['relay.test', 'wss://relay.test'],
  ['relay.test:7447', 'wss://relay.test:7447'],
  [' "WSS://Relay.test/" ', 'wss://relay.test'],
  ['https://relay.test/v1', 'wss://relay.test/v1'],
  ['http://[::1]:7447', 'ws://[::1]:7447'],
  ['wss://me:secret@relay.test', undefined],
  ['wss//relay.test', undefined],
  ['ftp://relay.test', undefined],
  ['two words', undefined],
  ['', undefined],
])('reads the relay %j as %s', (typed, url) => {
  expect(relayUrl.safeParse(typed).data).toBe(url);
});

it('makes no connection unless a relay works, and puts that relay first', async () => {
  const { alice } = await meshFor({ nodes: ['alice'], seed: 'relays' });
  const { url } = await startRelay();
  const wrong = url.replace('ws:', 'wss:');
  const problem = 'it speaks no TLS, so write it with ws://';
  await expect(alice.createnwc({ name: 'phone', relays: [wrong] })).rejects.toMatchObject({
    code: 'nwc_relay_failed',
    message: expect.stringContaining(`${wrong}: ${problem}`),
  });
  expect([await alice.nwcs(), await alice.tokens()]).toEqual([{ connections: [] }, { tokens: [] }]);
  const { uri, relays } = await alice.createnwc({ name: 'phone', relays: [wrong, url, `${url}/`] });
  expect(new URL(uri).searchParams.getAll('relay')).toEqual([url, wrong]);
  expect(relays).toEqual([
    { url: wrong, connected: false, problem },
    { url, connected: true },
  ]);
});

it('gives each connection a name and a key of its own, and revokes no other token', async () => {
  const { alice } = await meshFor({ nodes: ['alice'], seed: 'names' });
  const [first, second] = await Promise.all([alice.createnwc(), alice.createnwc()]);
  expect([first.name, second.name]).toEqual(['nwc-1', 'nwc-2']);
  expect(first.walletPubkey).not.toBe(second.walletPubkey);
  await alice.createtoken({ name: 'shop', can: ['invoice'] });
  await expect(alice.revokenwc({ connection: 'shop' })).rejects.toMatchObject({ code: 'nwc_unknown' });
  await alice.revokenwc({ connection: '1' });
  expect((await alice.nwcs()).connections).toMatchObject([{ name: 'nwc-2', can: ['invoice'] }]);
});

it("dials through Tor by the relay's name in the strict mode, and not at all without Tor", async () => {
  const [relay, tor] = await Promise.all([startRelay(), new FakeTor().start()]);
  onTestFinished(() => tor.stop());
  const dialer = new Dialer({ tor: { socks: tor.socks, isStrict: true } });
  tor.routes.set('relay.test:80', relay.port);
  expect(await outcomeOfDial(dialer, 'ws://relay.test')).toBe('open');
  expect(tor.requests).toMatchObject([{ target: 'relay.test:80', isName: true }]);
  await tor.stop();
  expect(await outcomeOfDial(dialer, relay.url)).toContain('Tor does not answer');
  expect(relay.dials).toBe(1);
});

it('refuses a certificate that no authority has signed', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = selfSigned(privateKey, ['127.0.0.1'], Date.now());
  const server = createServer({ cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  expect(await outcomeOfDial(new Dialer(), `wss://127.0.0.1:${port}`)).toContain('certificate');
});
