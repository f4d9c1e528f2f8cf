/** `runnel join` and `runnel invite` before a fake node. test/e2e/three-machines.test.ts has the real ones. */
import { once } from 'node:events';
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { onionKeyOf } from '../../../src/adapters/tor/onion-key.ts';
import { ApiError } from '../../../src/api/errors.ts';
import { unreachable } from '../../../src/cli/join/reach.ts';
import { Steps } from '../../../src/cli/join/steps.ts';
import { encodeInvitation, readInvitation, type Invitation } from '../../../src/common/input/invitation.ts';
import { loadConfig } from '../../../src/daemon/config/config.ts';
import { readEntryPoints, writeEntryPoints } from '../../../src/daemon/entry-points.ts';
import { exampleOutput } from '../../harness/api/fake-node.ts';
import { dataDir, fake, makeFolder, run, runnel, start, stop } from '../../harness/cli/in-process.ts';

beforeEach(makeFolder);
afterEach(stop);

const id = (digit: number): string => `02${String(digit).repeat(64)}`;
const info = exampleOutput('getinfo');
const cluster = { host: '127.0.0.1', chainPort: 1, faucetPort: 2, secret: '5a'.repeat(12) };
const ofCluster = (change = {}): string =>
  encodeInvitation({ network: 'regtest', entryPoints: [], cluster: { ...cluster, ...change } });
const write = (name: string, text: string): void => writeFileSync(join(dataDir, name), text);
const contents = () => readdirSync(dataDir).map((name) => [name, readFileSync(join(dataDir, name), 'utf8')]);

async function entryPoint() {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  return { nodeId: id(1), address: `/ip4/127.0.0.1/tcp/${(server.address() as AddressInfo).port}`, server };
}

async function runningOn(network: string, more = {}): Promise<void> {
  const peers = [{ nodeId: id(1), connected: true, numChannels: 0 }];
  await start({ getinfo: async () => ({ ...info, network, ...more }), peers: async () => ({ peers }) });
  const lock = lockDataFolder(dataDir);
  onTestFinished(() => lock.release());
  write('seed', '');
}

describe('runnel join', () => {
  it.each(['main', 'signet'] as const)('on %s adds entry points, and only reads from the node', async (network) => {
    await runningOn(network);
    write('runneld.toml', `# mine\nnetwork = "${network}"\n`);
    const { nodeId, address } = await entryPoint();
    const link = encodeInvitation({ network, entryPoints: [{ nodeId, address }] });
    const { status, stdout } = await runnel('join', link.slice(0, 50), link.slice(50));
    expect([status, stdout]).toEqual([0, expect.stringContaining('Nothing was spent')]);
    expect(new Set(fake.calls.map(({ name }) => name))).toEqual(new Set(['getinfo', 'peers']));
    expect(readEntryPoints(dataDir)).toEqual([{ nodeId, address }]);
    expect(readFileSync(join(dataDir, 'runneld.toml'), 'utf8')).toBe(`# mine\nnetwork = "${network}"\n`);
  });

  it('says that the port is at fault if no entry point listens, also for an existing node', async () => {
    await runningOn('main');
    const { nodeId, address, server } = await entryPoint();
    await once(server.close(), 'close');
    const { status, stderr } = await runnel(
      'join',
      encodeInvitation({ network: 'main', entryPoints: [{ nodeId, address }] }),
    );
    expect([status, stderr]).toEqual([3, expect.stringContaining('the port is at fault')]);
    expect(readEntryPoints(dataDir)).toEqual([]);
  });

  const linkTo = (address: string, nodeId = id(1)): string =>
    encodeInvitation({ network: 'main', entryPoints: [{ nodeId, address }] });
  const strict = { tor: { mode: 'strict', state: 'ready', onionAddresses: [] } };

  it('dials nothing itself for a node that a flag has put behind Tor', async () => {
    await runningOn('main', strict);
    const { address, server } = await entryPoint();
    const dials: unknown[] = [];
    server.on('connection', (socket) => dials.push(socket));
    expect([(await runnel('join', linkTo(address))).status, dials]).toEqual([0, []]);
  });

  it('calls no faucet for such a node', async () => {
    await runningOn('regtest', strict);
    write('runneld.toml', '[chain]\npeers = ["127.0.0.1:1"]\n');
    expect((await runnel('join', ofCluster())).stderr).toContain('the node hides its address by Tor');
  });

  it('blames Tor, and not the link, if Tor is missing', async () => {
    const onion = onionKeyOf(new Uint8Array(32).fill(1)).host.replace('.onion', '');
    expect((await runnel('join', linkTo(`/onion3/${onion}:9736`))).stderr).toContain('run Tor');
    write('runneld.toml', 'network = "main"\n[tor]\nmode = "strict"\nsocks = "127.0.0.1:1"\n');
    expect((await runnel('join', linkTo((await entryPoint()).address))).stderr).toContain('Tor does not answer');
  });

  it('keeps no entry point at which another node answers', { tags: 'extra' }, async () => {
    await runningOn('main');
    const { stderr } = await runnel('join', linkTo((await entryPoint()).address, id(2)));
    expect([stderr, readEntryPoints(dataDir)]).toEqual([expect.stringContaining('the address is at fault'), []]);
  });

  it('goes by the network of a running node, which a flag may have set', async () => {
    await runningOn('main');
    write('runneld.toml', '[chain]\npeers = ["127.0.0.1:1"]\n');
    expect((await runnel('join', ofCluster())).stderr).toContain('the link is for regtest, but the node in');
  });

  const plain = (network: Invitation['network']): string =>
    encodeInvitation({ network, entryPoints: [{ nodeId: id(1), address: '/ip4/127.0.0.1/tcp/1' }] });
  const guest = { 'runneld.toml': '[chain]\npeers = ["127.0.0.1:1"]\n', 'invitation.txt': ofCluster() };
  it.each([
    ['is on main', { 'runneld.toml': 'network = "main"' }, ofCluster()],
    ['is on regtest', guest, plain('main')],
    ['is on signet', { 'runneld.toml': 'network = "signet"' }, plain('custom signet')],
    ['belongs to another cluster', guest, ofCluster({ secret: '00'.repeat(12) })],
    ['does not use', guest, ofCluster({ chainPort: 3 })],
    ['is not running', { seed: '' }, ofCluster()],
    ['start it as you usually do', { ...guest, seed: '' }, ofCluster()],
    ['does not say where that chain is', {}, plain('regtest')],
  ])('changes nothing, and says "%s"', async (message, files, link) => {
    for (const [name, text] of Object.entries(files)) write(name, text);
    const before = contents();
    expect(await runnel('join', link)).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
    expect(contents()).toEqual(before);
  });

  it('refuses a name after the link, but takes a line that was pasted twice', async () => {
    expect((await runnel('join', ofCluster(), '--alias', 'Mary', 'Ann')).stderr).toContain('after the link, got Ann');
    expect((await runnel('join', ofCluster(), 'runnel', 'join', `${ofCluster()}.`)).stderr).toContain(
      'port is at fault',
    );
  });

  it('makes no node that a variable would put on another network', async () => {
    const { stderr } = await run(['join', ofCluster()], {
      environment: { RUNNEL_DIR: dataDir, RUNNEL_NETWORK: 'main' },
    });
    expect([stderr, contents()]).toEqual([expect.stringContaining('is on main'), []]);
  });

  it.each([
    ['unknown name', [], 'wrong_address'],
    ['silent', ['silent'], 'wrong_address'],
    ['silent', ['open'], 'wrong_port'],
    ['refused', [], 'wrong_port'],
  ] as const)('finds the fault if a port is %s, and others are %j', (reach, others, code) => {
    expect(unreachable('the node', { host: 'a', port: 1 }, reach, others).code).toBe(code);
  });
});

describe('runnel invite', () => {
  const peer = (digit: number, host: string, more = {}) => ({
    nodeId: id(digit),
    alias: 'bob',
    address: `/ip4/${host}/tcp/1`,
    connected: true,
    numChannels: 1,
    ...more,
  });

  it('names the addresses that others can reach, and no peer that has not announced itself', async () => {
    const addresses = ['/ip4/127.0.0.1/tcp/1', '/ip4/10.0.0.2/tcp/1', '/ip4/203.0.113.2/tcp/1', '203.0.113.2:9735'];
    const peers = [
      peer(1, '203.0.113.3'),
      peer(2, '203.0.113.4', { alias: undefined }),
      peer(3, '203.0.113.5', { connected: false }),
      peer(4, '203.0.113.6', { address: '203.0.113.6:9735' }),
    ];
    await start({ getinfo: async () => ({ ...info, network: 'signet', addresses }), peers: async () => ({ peers }) });
    write('invitation.txt', ofCluster());
    expect(readInvitation((await runnel('invite')).stdout)).toEqual({
      network: 'signet',
      entryPoints: [
        { nodeId: info.nodeId, address: addresses[2] },
        { nodeId: info.nodeId, address: addresses[1] },
        { nodeId: id(1), address: peers[0]?.address },
      ],
    });
  });

  it("passes on a guest's cluster, and otherwise needs an entry point", async () => {
    await start();
    expect((await runnel('invite')).stderr).toContain('other machines cannot reach this node');
    write('invitation.txt', ofCluster());
    expect((await runnel('invite')).stdout).toBe(`${ofCluster()}\n`);
  });
});

it('a step asks again if the node was too busy to read its request', async () => {
  const probe = vi.fn<() => Promise<object>>().mockResolvedValue({});
  probe.mockRejectedValueOnce(new ApiError('invalid', 'request_timeout', 'too late'));
  expect(await new Steps({ environment: {}, out() {}, err() {} }, false).until(probe)).toEqual({});
});

it('a node keeps its newest 16 entry points, and skips lines that it cannot read', () => {
  const at = (port: number) => ({ nodeId: id(1), address: `/ip4/10.0.0.1/tcp/${port}` });
  write('entry-points.txt', `\ufeff${id(1)}@/ip4/10.0.0.1/tcp/1\r\nnonsense\n\n`);
  expect(readEntryPoints(dataDir)).toEqual([at(1)]);
  for (let port = 1; port <= 20; port++) writeEntryPoints(dataDir, [at(port), at(port), ...readEntryPoints(dataDir)]);
  expect(readEntryPoints(dataDir)).toEqual(Array.from({ length: 16 }, (_, index) => at(20 - index)));
});

it('the setting shared_cluster is for play money only', () => {
  write('runneld.toml', 'network = "signet"\nshared_cluster = true');
  expect(() => loadConfig({ dataDir })).toThrow('regtest only');
});
