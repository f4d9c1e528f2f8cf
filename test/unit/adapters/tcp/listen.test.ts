// @module-tag long
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { createLibp2pNetwork } from '../../../../src/adapters/libp2p/libp2p-network.ts';
import { listenAt, listenError, listenProblem } from '../../../../src/adapters/tcp/listen.ts';
import { hintOf, kindOf } from '../../../../src/api/errors.ts';
import { loadConfig } from '../../../../src/daemon/config/config.ts';
import { findPortObstacle, listenersOf, withPortObstacle } from '../../../../src/daemon/port-obstacle.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((each) => each?.some(({ address }) => address === '::1'));
const portOf = (server: Server): number => (server.address() as AddressInfo).port;

async function open(address: NodeAddress, addresses?: readonly NodeAddress[]): Promise<Server> {
  const server = createServer((socket) => socket.end(address.type));
  await listenAt(server, address, addresses);
  onTestFinished(() => void server.close());
  return server;
}

async function freePort(): Promise<number> {
  const server = await open(
    hasIpv6 ? { type: 'ipv6', host: '::', port: 0 } : { type: 'ipv4', host: '0.0.0.0', port: 0 },
  );
  const port = portOf(server);
  await once(server.close(), 'close');
  return port;
}

const answerAt = async (host: string, port: number): Promise<string> => String(await once(connect(port, host), 'data'));

const configOf = (options: object) =>
  loadConfig({
    dataDir: '/nonexistent',
    options: { network: 'regtest', apiPort: 0, listen: [], lightning: { listen: [] }, ...options },
  }).config;
const obstacleOf = (options: object) => findPortObstacle(listenersOf(configOf(options)));

describe.runIf(hasIpv6)('IPv4 and IPv6 at one port', { tags: 'extra' }, () => {
  it.each(['first', 'last'])('each have a socket if both are named, with IPv6 %s', async (place) => {
    const port = await freePort();
    const pair: NodeAddress[] = [
      { type: 'ipv4', host: '0.0.0.0', port },
      { type: 'ipv6', host: '::', port },
    ];
    for (const address of place === 'first' ? pair.toReversed() : pair) await open(address, pair);
    expect([await answerAt('127.0.0.1', port), await answerAt('::1', port)]).toEqual(['ipv4', 'ipv6']);
  });

  it('share the socket of [::] if IPv4 is named only at another port', async () => {
    const address: NodeAddress = { type: 'ipv6', host: '::', port: await freePort() };
    await open(address, [address, { type: 'ipv4', host: '0.0.0.0', port: address.port - 1 }]);
    expect(await answerAt('127.0.0.1', address.port)).toBe('ipv6');
  });

  it('are no obstacle in one setting, but overlap in two', async () => {
    const port = await freePort();
    const [ipv4, ipv6] = [`0.0.0.0:${port}`, `[::]:${port}`];
    expect(await obstacleOf({ lightning: { listen: [ipv4, ipv6] } })).toBeUndefined();
    expect(await obstacleOf({ listen: [`/ip4/0.0.0.0/tcp/${port}`, `/ip6/::/tcp/${port}`] })).toBeUndefined();
    expect(await obstacleOf({ lightning: { listen: [ipv4] }, remote: { listen: [ipv6] } })).toEqual({
      message: `two of this node's own addresses overlap: ${ipv4} (lightning.listen) and ${ipv6} (remote.listen)`,
      advice: 'give one of them another port',
    });
  });
});

it('gives a setting for one socket [::] in place of the pair, and refuses any other two addresses', () => {
  const { tower, public: payers } = configOf({
    tower: { listen: '0.0.0.0:9911, [::]:9911' },
    public: { listen: ['[::]:9780', '0.0.0.0:9780'] },
  });
  expect([tower.listen, payers.listen]).toEqual(['[::]:9911', '[::]:9780']);
  expect(() => configOf({ public: { listen: '0.0.0.0:9780,[::]:9781' } })).toThrow('expected host:port');
  expect(() => configOf({ public: { listen: '127.0.0.1:9780,[::]:9780' } })).toThrow('expected host:port');
});

it('blames another program only once the port is still in use without our own listeners', async () => {
  const other = await open({ type: 'ipv4', host: '127.0.0.1', port: 0 });
  const port = portOf(other);
  const listen = [`/ip4/127.0.0.1/tcp/${port}`];
  const network = createLibp2pNetwork({
    privateKey: new Uint8Array(32).fill(1),
    listen,
    chainHash: new Uint8Array(32),
  });
  const error: unknown = await network.start({} as never).catch((thrown: unknown) => thrown);
  await network.stop();
  const inUse = `port ${port} of 127.0.0.1 is in use`;
  expect(error).toMatchObject({ code: 'listen_failed', message: `could not listen on ${listen[0]}: ${inUse}` });
  const listeners = listenersOf(configOf({ listen }));
  expect(await withPortObstacle(error, listeners)).toMatchObject({
    code: 'listen_failed',
    message: `cannot listen on 127.0.0.1:${port} (listen): ${inUse} by another program`,
    hint: 'stop that program, or choose another port with the setting listen or --listen',
  });
  await once(other.close(), 'close');
  expect(await withPortObstacle(error, listeners)).toBe(error);
});

it('names the setting whose address this machine lacks', async () => {
  expect(await obstacleOf({ public: { listen: '203.0.113.9:0' } })).toEqual({
    message: expect.stringMatching(
      /\(public\.listen\): this machine does not have the address 203\.0\.113\.9 .*127\.0\.0\.1/,
    ),
    advice: expect.stringContaining('--public-listen'),
  });
});

it.each([
  ['a:\n  /x: Error: listen EADDRNOTAVAIL: address not available 10.9.9.9:9735\n   at x', ['::1'], 'no_address'],
  ['listen EADDRNOTAVAIL: address not available fd00::9:9735', ['127.0.0.1', '::1'], 'no_address'],
  ['listen EADDRNOTAVAIL: address not available ::1:9735', ['127.0.0.1'], 'no_ipv6'],
  ['listen EAFNOSUPPORT: address family not supported :::9735', ['127.0.0.1'], 'no_ipv6'],
  ['listen EAFNOSUPPORT: address family not supported ::', ['127.0.0.1'], 'no_ipv6'],
  ['listen EACCES: permission denied 0.0.0.0:443', [], 'privileged'],
  ['listen EACCES: permission denied 0.0.0.0:1024', [], 'other'],
])('tells the causes apart: %j on a machine with %j', (text, hosts, kind) => {
  expect(listenProblem(new Error(text), () => hosts).kind).toBe(kind);
});

it.each([
  ['listen EACCES: permission denied /run/socket', 'permission denied /run/socket'],
  ['something else\nand where', 'something else'],
])('passes on any other error of the system: %j', (text, why) => {
  const error = listenError(['/x', '/y'], new Error(text));
  expect(error.message).toBe(`could not listen on /x, /y: ${why}`);
  expect(hintOf(error)).toContain('--listen');
  expect(kindOf(error)).toBe('unavailable');
});
