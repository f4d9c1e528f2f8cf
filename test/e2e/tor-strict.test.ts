/**
 * Watches a daemon from outside, with strace, while it is given every kind of address. The test runs itself again in a
 * network namespace that leads nowhere, so that nothing leaves this machine even if the daemon is wrong.
 */
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { encodeFrame } from '../../protocols/bitcoin/framing.ts';
import { ADDRESS_NETWORKS, PROTOCOL_VERSION, SERVICES, type BitcoinMessage } from '../../protocols/bitcoin/messages.ts';
import { secp256k1 } from '../../protocols/crypto/secp256k1.ts';
import { onionHostOf } from '../../protocols/gossip/onion-address.ts';
import { hexOf } from '../../protocols/hex.ts';
import { peerIdOf } from '../../src/adapters/libp2p/node-ids.ts';
import { BITCOIN_NETWORKS } from '../../src/bitcoin/light/networks.ts';
import { repo } from '../harness/cluster/programs.ts';
import { FakeTor } from '../harness/tor/fake-tor.ts';
import { torNodes, type TorNode } from '../harness/tor/tor-nodes.ts';

const OWN_ADDRESS = '192.0.2.1';
const SET_UP = [
  'ip link set lo up',
  'ip link add name near type veth peer name far',
  `ip address add ${OWN_ADDRESS}/32 dev near`,
  'ip link set dev near up',
  'ip link set dev far up',
].join(' && ');
const inNamespace = (command: string): string[] => ['--map-root-user', '--net', 'sh', '-c', `${SET_UP} && ${command}`];
const isInside = Object.keys(networkInterfaces()).includes('near') && process.env['TOR_TEST_NAMESPACE'] === '1';
const isPossible =
  !isInside && spawnSync('unshare', inNamespace('strace -f --seccomp-bpf -e trace=bind true')).status === 0;

it.runIf(isPossible)('the strict mode holds in a network namespace (needs unshare, ip and strace)', async () => {
  const command = 'exec node node_modules/vitest/vitest.mjs run test/e2e/tor-strict.test.ts';
  const env = { ...process.env, TOR_TEST_NAMESPACE: '1', NO_COLOR: '1' };
  const { stdout } = await promisify(execFile)('unshare', inNamespace(command), { cwd: repo, env });
  expect(stdout).toMatch(/Tests +3 passed/);
});

const ONION = onionHostOf(new Uint8Array(32));
const idOf = (index: number): string => hexOf(secp256k1.publicKey(new Uint8Array(32).fill(index + 1)));

/** Each address that the daemon is given, with what the strict mode asks Tor for. */
const PEERS: Readonly<Record<string, string | undefined>> = {
  '203.0.113.5:9735': '203.0.113.5:9735',
  'lightning.test:9735': 'lightning.test:9735',
  [`${ONION}:9735`]: `${ONION}:9735`,
  '/ip4/203.0.113.6/tcp/9736': '203.0.113.6:9736',
  '/dns4/four.test/tcp/9736': 'four.test:9736',
  '/dns6/six.test/tcp/9736': 'six.test:9736',
  [`/onion3/${ONION.slice(0, 56)}:9736`]: `${ONION}:9736`,
  '/dns4/ws.test/tcp/443/wss': 'ws.test:443',
  [`/dns4/relay.test/tcp/9736/p2p/${peerIdOf(idOf(98)).toString()}/p2p-circuit`]: 'relay.test:9736',
  '/dnsaddr/records.test': undefined,
};

async function giveAddresses({ client }: TorNode, peers: readonly string[]): Promise<void> {
  await Promise.allSettled([
    ...peers.map((address, index) => client.connect({ nodeId: idOf(index), address })),
    client.addtower({ address: `${idOf(0)}@tower.test:9911` }),
    client.pay({ invoice: 'bob@shop.test', amountMsat: 1_000n }),
    client.pay({ invoice: 'lnurlp://pay.test/bob', amountMsat: 1_000n }),
  ]);
}

/** Runs a daemon at its default listeners, and returns the addresses in its system calls. */
async function traced(
  mode: 'onion' | 'strict',
  use: (node: TorNode, tor: FakeTor) => Promise<void>,
  flags: readonly string[] = [],
) {
  const tor = await new FakeTor().start();
  onTestFinished(() => tor.stop());
  const { folder, chainPort, start } = await torNodes();
  const trace = join(folder, 'trace');
  const strace = ['strace', '-f', '--seccomp-bpf', '-o', trace, '-e', 'trace=bind,connect,sendto,sendmsg,sendmmsg'];
  const others = [
    '--tower',
    '--addresses-resolver',
    '203.0.113.53',
    '--bootstrap',
    `${idOf(99)}@/dns/bootstrap.test/tcp/9736`,
  ];
  const node = await start('alice', [...tor.flags(mode), ...others, ...flags], strace);
  await use(node, tor);
  await node.stop();
  const lines = readFileSync(trace, 'utf8').split('\n');
  const addressesIn = (calls: RegExp): string[] => [
    ...new Set(
      lines
        .filter((line) => calls.test(line))
        .flatMap((line) =>
          [...line.matchAll(/sin6?_port=htons\((\d+)\).*?"([^"]+)"/g)].map(([, port, host]) => `${host}:${port}`),
        ),
    ),
  ];
  const torPorts = [tor.control, `127.0.0.1:${tor.socks.port}`];
  return {
    bound: addressesIn(/ bind\(/),
    reached: addressesIn(/connect|send/),
    torPorts,
    chain: `127.0.0.1:${chainPort}`,
  };
}

it.runIf(isInside)('a strict daemon reaches only Tor and its chain, with Tor up and down', async () => {
  const { bound, reached, torPorts, chain } = await traced('strict', async (node, tor) => {
    await giveAddresses(node, Object.keys(PEERS));
    const others = ['bootstrap.test:9736', 'tower.test:9911', '203.0.113.53:53', 'pay.test:443'];
    await expect
      .poll(() => new Set(tor.requests.map(({ target }) => target)))
      .toEqual(new Set([...Object.values(PEERS).filter((target) => target !== undefined), ...others]));
    expect((await node.client.getinfo()).addresses.filter((address) => !address.includes('onion'))).toEqual([]);
    await tor.stop();
    await giveAddresses(node, Object.keys(PEERS));
  });
  expect(reached.toSorted()).toEqual([...torPorts, chain].toSorted());
  expect(bound.toSorted()).toEqual([0, 9735, 9736, 9911].map((port) => `127.0.0.1:${port}`));
});

/** Starts a Bitcoin node of signet on loopback, which greets and names the node at `ONION`. Returns its port. */
async function bitcoinNode(): Promise<number> {
  const { magic, port } = BITCOIN_NETWORKS.signet;
  const services = SERVICES.witness | SERVICES.network;
  const nobody = { services: 0n, ip: new Uint8Array(16), port: 0 };
  const onion = { time: 0, services, network: ADDRESS_NETWORKS.torV3, address: new Uint8Array(32), port };
  const messages: BitcoinMessage[] = [
    {
      command: 'version',
      version: PROTOCOL_VERSION,
      services,
      time: 0n,
      receiver: nobody,
      sender: nobody,
      nonce: 1n,
      userAgent: new Uint8Array(),
      height: 0,
      relay: true,
    },
    { command: 'verack' },
    // A shorter list would not count as the answer to `getaddr`.
    { command: 'addrv2', addresses: Array.from({ length: 11 }, () => onion) },
  ];
  const server = createServer((socket) => {
    socket.on('error', () => {}).resume();
    for (const message of messages) socket.write(encodeFrame(magic, message));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

it.runIf(isInside)(
  'a strict light node hands the DNS seeds and the Bitcoin peers that they lead to only to Tor',
  async () => {
    const { seeds, port } = BITCOIN_NETWORKS.signet;
    const names = seeds.flatMap((seed) => [`${seed}:${port}`, `x49.${seed}:${port}`]);
    const peerPort = await bitcoinNode();
    const { reached, torPorts } = await traced(
      'strict',
      async (_node, tor) => {
        tor.routes.set(names[0]!, peerPort);
        await expect
          .poll(() => new Set(tor.requests.map(({ target }) => target)), { timeout: 120_000 })
          .toEqual(new Set([...names, `${ONION}:${port}`]));
      },
      ['--network', 'signet', '--chain-backend', 'p2p'],
    );
    expect(reached.toSorted()).toEqual(torPorts.toSorted());
  },
);

it.runIf(isInside)('the same trace shows what leaves a daemon in the onion mode', async () => {
  const { bound, reached } = await traced('onion', async (node) => {
    await giveAddresses(node, ['203.0.113.5:9735', '/dns4/four.test/tcp/9736']);
    const { addresses, tor } = await node.client.getinfo();
    expect(addresses).toEqual(expect.arrayContaining([`/ip4/${OWN_ADDRESS}/tcp/9736`, ...tor!.onionAddresses]));
  });
  expect(reached).toEqual(expect.arrayContaining(['203.0.113.5:9735', '203.0.113.53:53']));
  expect(reached.filter((address) => address.endsWith(':53')).length).toBeGreaterThan(1);
  expect(bound).toContain('0.0.0.0:9735');
});
