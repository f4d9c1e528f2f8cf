import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { nodeOfHostname } from '../../../../protocols/gossip/dns-seed.ts';
import { fromHostPort } from '../../../../protocols/gossip/node-address.ts';
import { bytesOf } from '../../../../protocols/hex.ts';
import { DnsSources } from '../../../../src/adapters/dns-seeds/dns-sources.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { loadConfig } from '../../../../src/daemon/config/config.ts';
import { dialableOf, discoveryOf } from '../../../../src/daemon/discovery.ts';
import { PUBLIC_NETWORKS } from '../../../../src/lightning/discovery/public-networks.ts';
import { FakeTor } from '../../../harness/tor/fake-tor.ts';

/** This label is from the examples of BOLT 10. */
const LABEL = 'ln1qwktpe6jxltmpphyl578eax6fcjc2m807qalr76a5gfmx7k9qqfjwy4mctz';
const [A, SRV] = [1, 33];
const { signal } = new AbortController();

const u16 = (...values: number[]): Buffer => Buffer.from(values.flatMap((value) => [value >> 8, value & 0xff]));
const nameOf = (text: string): Buffer =>
  Buffer.concat([...text.split('.'), ''].map((label) => Buffer.from([label.length, ...Buffer.from(label)])));

/** Starts a DNS server on loopback, which knows the seed only under the alias that lnd asks for. */
async function startResolver(): Promise<{ readonly servers: string[]; readonly queries: number[] }> {
  const zone: [string, number, Buffer][] = [
    ...[`${LABEL}.seed.test`, `${LABEL.slice(0, -1)}q.seed.test`, 'localhost'].map(
      (target): [string, number, Buffer] => [
        '_nodes._tcp.seed.test',
        SRV,
        Buffer.concat([u16(10, 10, 6331), nameOf(target)]),
      ],
    ),
    [`${LABEL}.seed.test`, A, Buffer.of(203, 0, 113, 5)],
    ['home.test', A, Buffer.of(192, 168, 1, 1)],
    ['node.test', A, Buffer.of(44, 1, 0, 1)],
  ];
  const queries: number[] = [];
  const socket = createSocket('udp4', (query, { port, address }) => {
    const end = query.indexOf(0, 12) + 1;
    const [asked, type] = [query.subarray(12, end).toString('latin1').toLowerCase(), query.readUInt16BE(end)];
    queries.push(type);
    const answers = zone
      .filter((record) => nameOf(record[0]).toString('latin1') === asked && record[1] === type)
      .map(([, , data]) => Buffer.concat([u16(0xc00c, type, 1, 0, 60, data.length), data]));
    const header = u16(query.readUInt16BE(0), 0x8180, 1, answers.length, 0, 0);
    socket.send(Buffer.concat([header, query.subarray(12, end + 4), ...answers]), port, address);
  }).bind(0, '127.0.0.1');
  await once(socket, 'listening');
  onTestFinished(() => void socket.close());
  return { servers: [`127.0.0.1:${socket.address().port}`], queries };
}

const network = { seeds: ['seed.test'], nodes: [] };

it('reads the nodes that a seed names, skips what is none, and looks up their addresses', async () => {
  const { servers } = await startResolver();
  const sources = new DnsSources(network, new Dialer(), servers);
  const found = await sources.askSeed('seed.test', signal);
  expect(found).toEqual([
    { nodeId: expect.stringMatching(/^03acb0e7/), address: fromHostPort(`${LABEL}.seed.test:6331`) },
  ]);
  expect(nodeOfHostname(`Ln${LABEL.slice(2)}.seed.test`)).toBe(found[0]!.nodeId);
  expect(await sources.resolve(found[0]!.address, signal)).toEqual([fromHostPort('203.0.113.5:6331')]);
  await expect(sources.askSeed('other.test', signal)).rejects.toThrow('ENODATA');
});

it("makes no query in Tor's strict mode, and leaves names to Tor", async () => {
  const { servers, queries } = await startResolver();
  const tor = await new FakeTor().start();
  onTestFinished(() => tor.stop());
  const dialer = new Dialer({ tor: { socks: tor.socks, isStrict: true } });
  const sources = new DnsSources(network, dialer, servers);
  const address = fromHostPort('node.test:9735')!;
  await expect(sources.askSeed('seed.test', signal)).rejects.toThrow('strict');
  expect([sources.seeds, await sources.resolve(address, signal), queries]).toEqual([[], [address], []]);
  const given = ['node.test:1', `${'a'.repeat(56)}.onion:1`, '10.0.0.1:1'];
  expect(given.map((text) => sources.mayDial(fromHostPort(text)!))).toEqual([true, true, false]);
});

async function listed(addresses: Iterable<string> | AsyncIterable<string>): Promise<string[]> {
  const all = [];
  for await (const address of addresses) all.push(address);
  return all;
}

it('leaves a dial by node id only public addresses, and few of them', async () => {
  const { servers } = await startResolver();
  const sources = new DnsSources(network, new Dialer(), servers);
  const announced = ['127.0.0.1:1', '44.2.0.1:1', '[fd00::1]:1', 'home.test:1', 'gone.test:1', 'node.test:1'];
  expect(await listed(sources.dialable(announced))).toEqual(['44.2.0.1:1', '44.1.0.1:1']);
  const ports = Array.from({ length: 200 }, (_, index) => `44.2.0.1:${1 + index}`);
  expect(await listed(sources.dialable(ports))).toHaveLength(8);
  const on = (flags: Record<string, string>, hasChannel = false) =>
    listed(dialableOf(loadConfig({ dataDir: '/nowhere', flags }).config, new Dialer(), ['10.0.0.1:1'], hasChannel));
  await expect(on({ network: 'signet' })).rejects.toThrow('no public address');
  expect(await on({ network: 'signet' }, true)).toEqual(['10.0.0.1:1']);
  const customSignet = { network: 'signet', 'chain.signet_challenge': '51' };
  for (const flags of [{ network: 'regtest' }, customSignet]) expect(await on(flags)).toEqual(['10.0.0.1:1']);
});

it('has built-in nodes that can all be read', () => {
  for (const each of Object.values(PUBLIC_NETWORKS)) {
    const { builtIn } = new DnsSources(each!, new Dialer());
    expect(builtIn.filter(({ nodeId }) => secp256k1.isPublicKey(bytesOf(nodeId)))).toHaveLength(each!.nodes.length);
  }
});

it.each([
  [{ network: 'main' }, true],
  [{ network: 'signet' }, true],
  [{ network: 'regtest' }, false],
  [{ network: 'signet', 'chain.signet_challenge': '51' }, false],
  [{ network: 'main', 'lightning.no_discovery': 'true' }, false],
])('with the settings %j, whether a node looks for peers is %s', (flags, isOn) => {
  expect(discoveryOf(loadConfig({ dataDir: '/nowhere', flags }).config) !== undefined).toBe(isOn);
});
