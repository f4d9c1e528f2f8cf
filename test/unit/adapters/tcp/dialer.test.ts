/** Every target here is a server of the test, or a name that only the fake Tor knows. */
import dns from 'node:dns';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { isValidOnionHost, onionHostOf } from '../../../../protocols/gossip/onion-address.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';

const ONION = onionHostOf(new Uint8Array(32).fill(7));
let tor: FakeTor;
let port: number;
let connections: number;
const echo = createServer((socket) => {
  connections += 1;
  socket.on('error', () => {}).pipe(socket);
});

beforeEach(async () => {
  connections = 0;
  tor = await new FakeTor().start();
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  ({ port } = echo.address() as AddressInfo);
  for (const host of [ONION, 'localhost', '127.0.0.1']) tor.routes.set(`${host}:${port}`, port);
  vi.spyOn(dns, 'lookup').mockImplementation(() => {
    throw new Error('a name was looked up');
  });
});
afterEach(async () => {
  const lookUps = vi.mocked(dns.lookup).mock.calls.slice();
  vi.restoreAllMocks();
  echo.close();
  await tor.stop();
  expect(lookUps).toEqual([]);
});

const dialerIn = (mode: 'onion' | 'strict'): Dialer =>
  new Dialer({ tor: { socks: tor.socks, isStrict: mode === 'strict' } });

async function echoed(
  dialer: Dialer,
  host: string,
  identity = '',
  signal = new AbortController().signal,
): Promise<string> {
  const socket = await dialer.dial({ host, port }, { signal, identity });
  socket.write('hello');
  const [answer] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return answer.toString();
}

it('sends only onion addresses through Tor in the onion mode', async () => {
  for (const host of [ONION, '127.0.0.1']) expect(await echoed(dialerIn('onion'), host)).toBe('hello');
  expect(tor.requests).toMatchObject([{ target: `${ONION}:${port}`, isName: true }]);
});

it('sends everything through Tor in the strict mode, and names as they are', async () => {
  for (const host of [ONION, 'localhost', '127.0.0.1']) expect(await echoed(dialerIn('strict'), host)).toBe('hello');
  expect(tor.requests.map(({ isName }) => isName)).toEqual([true, true, false]);
});

it('gives each peer and each identity credentials of its own', async () => {
  const dialer = dialerIn('strict');
  for (const [host, identity] of [
    [ONION, ''],
    [ONION, ''],
    [ONION, 'other'],
    ['localhost', ''],
  ] as const)
    await echoed(dialer, host, identity);
  await echoed(dialerIn('strict'), ONION);
  const all = tor.requests.map(({ credentials }) => credentials);
  expect(all.map((each) => all.indexOf(each))).toEqual([0, 0, 2, 3, 4]);
});

it.each([ONION, ONION.toUpperCase(), `${ONION}.`, `www.${ONION}`, 'short.onion'])(
  'says what to set for %s without Tor',
  async (host) => {
    await expect(echoed(new Dialer(), host)).rejects.toThrow('run Tor, and start this node with --tor-mode onion');
  },
);

it('tells a mistyped onion address from a service that is offline', async () => {
  await expect(echoed(dialerIn('onion'), `b${ONION.slice(1)}`)).rejects.toThrow('is mistyped or cut off');
  expect(tor.requests).toEqual([]);
  tor.routes.clear();
  await expect(echoed(dialerIn('onion'), ONION)).rejects.toThrow(
    'Tor made no connection: the host is unknown or offline',
  );
  await expect(echoed(dialerIn('strict'), '127.0.0.1')).rejects.toThrow('it reaches no private network');
});

it("accepts the example of Tor's specification as an address", () => {
  expect(isValidOnionHost('pg6mmjiyjmcrsslvykfwnntlaru7p5svn6y2ymmju6nubxndf4pscryd.onion')).toBe(true);
});

it('never connects directly while Tor is down', async () => {
  await tor.stop();
  for (const host of [ONION, 'localhost', '127.0.0.1'])
    await expect(echoed(dialerIn('strict'), host)).rejects.toThrow(
      `Tor does not answer at 127.0.0.1:${tor.socks.port}`,
    );
  expect(connections).toBe(0);
});

it.each([
  ['is aborted', 'too slow'],
  ['loses Tor', 'Socket closed'],
])('ends a dial that %s while Tor builds its circuit', async (what, reason) => {
  tor.building = new Promise(() => {});
  const ending = new AbortController();
  const outcome = echoed(dialerIn('onion'), ONION, '', ending.signal).catch((error: Error) => error.message);
  await expect.poll(() => tor.requests).toHaveLength(1);
  if (what === 'is aborted') ending.abort(new Error('too slow'));
  else await tor.stop();
  expect(await outcome).toBe(`Tor made no connection: ${reason}`);
});

it("is the only way out for the adapters, apart from the owner's bitcoind, PostgreSQL and resolvers", () => {
  const folder = join(import.meta.dirname, '../../../../src/adapters');
  const wayOut =
    /import \{[^}]*\b(?:connect|createConnection|get|request)\b[^}]*\} from 'node:(?:net|https?)'|node:(?:dgram|dns|http2)|\bfetch\(/;
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  const textOf = (name: string): string => readFileSync(join(folder, name), 'utf8');
  // This speaks HTTP over a socket that it gets from the dialer.
  const overDialer = 'tcp/http.ts';
  for (const mark of ['.dial(', 'createConnection']) expect(textOf(overDialer)).toContain(mark);
  // These only accept connections.
  const servers = ['lnd/grpc.ts', 'lnd/server.ts'];
  for (const name of servers) expect(textOf(name)).not.toMatch(/\b(connect|createConnection|fetch)\b|node:(dgram|dns)/);
  // Three of these ask the system's resolvers. The tests of each show that it does not in Tor's strict mode.
  expect(
    files.filter((name) => wayOut.test(textOf(name)) && ![overDialer, ...servers].includes(name)).toSorted(),
  ).toEqual([
    'bitcoin-p2p/tcp-transport.ts',
    'bitcoind/block-notices.ts',
    'bitcoind/rpc.ts',
    'dns-seeds/dns-sources.ts',
    'lightning-address/dns/system-resolvers.ts',
    'postgres/connection.ts',
    'tcp/dialer.ts',
  ]);
});
