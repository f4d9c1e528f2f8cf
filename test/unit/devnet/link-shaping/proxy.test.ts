/** Tests the proxy of a cluster's links, and a node's detours to it, with real sockets. */
// @module-tag long
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { Detours } from '../../../../src/adapters/tcp/detours.ts';
import { readKbps, readMilliseconds, readShare } from '../../../../src/common/input/link-figures.ts';
import { LinkProxy } from '../../../../src/devnet/cluster/links/link-proxy.ts';
import { LinkPlan } from '../../../../src/devnet/link-shaping/plan.ts';

let plan: LinkPlan;
let proxy: LinkProxy;
let bob: Server;
let bobsPort: number;
let folder: string;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-detours-'));
  bob = createServer({ allowHalfOpen: true }, (socket) => socket.on('error', () => {}));
  await once(bob.listen(0, '127.0.0.1'), 'listening');
  bobsPort = (bob.address() as AddressInfo).port;
  plan = new LinkPlan(() => ['alice', 'bob']);
  proxy = new LinkProxy(plan, (port) => (port === bobsPort ? 'bob' : undefined));
});

afterEach(() => {
  proxy.close();
  bob.close();
  rmSync(folder, { recursive: true });
});

async function open(host: string, port: number): Promise<Socket> {
  const socket = connect({ host, port }).on('error', () => {});
  await once(socket, 'connect');
  return socket;
}

const throughProxy = async (): Promise<Socket> => open('127.0.0.1', await proxy.portFor('alice', bobsPort));
const closed = (socket: Socket): Promise<unknown> => new Promise((resolve) => socket.resume().once('close', resolve));

/** Returns both ends of a new connection to Bob. */
async function ends(dial = throughProxy): Promise<[Socket, Socket]> {
  const [near, [far]] = await Promise.all([dial(), once(bob, 'connection')]);
  return [near, far as Socket];
}

describe('the proxy of links', () => {
  it.each([{}, { latencyMs: 5, jitterMs: 5, stall: 0.01, stallMs: 10, kbps: 500_000 }])(
    'passes more than its window, whole and in order, and then the end, at %o',
    async (shape) => {
      plan.shapeAll(shape);
      const [near, far] = await ends();
      far.pipe(far);
      const bytes = randomBytes(3_000_000);
      expect((await buffer(near.end(bytes))).equals(bytes)).toBe(true);
    },
  );

  it('holds back a muted direction alone, and loses nothing of it', async () => {
    const [near, far] = await ends();
    plan.cut('alice', 'bob', true);
    near.end('held');
    far.write('passes');
    expect(String(await once(near, 'data'))).toBe('passes');
    expect(far.bytesRead).toBe(0);
    plan.mend('alice', 'bob');
    proxy.planChanged();
    expect(String(await buffer(far))).toBe('held');
  });

  it('ends the connections of a cut link, and takes new ones only when it is mended', async () => {
    const [near, far] = await ends();
    plan.cut('bob', 'alice');
    proxy.planChanged();
    await Promise.all([closed(near), once(far.resume(), 'end')]);
    await closed(await throughProxy());
    plan.heal();
    const [again, accepted] = await ends();
    again.end('hello');
    expect(String(await buffer(accepted))).toBe('hello');
  });

  it('connects to no port but those of nodes', async () => {
    const other = createServer((socket) => socket.on('error', () => {}).end('reached'));
    onTestFinished(() => void other.close());
    await once(other.listen(0, '127.0.0.1'), 'listening');
    const { port } = other.address() as AddressInfo;
    const socket = await open('127.0.0.1', await proxy.portFor('alice'));
    socket.write(Uint8Array.of(port >> 8, port & 0xff));
    await closed(socket);
    expect(socket.bytesRead).toBe(0);
  });
});

describe('the detours of a node', () => {
  it('end its direct connection, and lead the next one through the proxy', async () => {
    const path = join(folder, 'detours.json');
    const detours = new Detours(path);
    const dial = (): Promise<Socket> => detours.dial('127.0.0.1', bobsPort, open);
    const [direct] = await ends(dial);
    expect(direct.remotePort).toBe(bobsPort);
    const proxyPort = await proxy.portFor('alice');
    writeFileSync(path, JSON.stringify({ proxyPort, ports: [bobsPort] }));
    await closed(direct);
    const [near, far] = await ends(dial);
    expect(near.remotePort).toBe(proxyPort);
    near.end('hello');
    expect(String(await buffer(far))).toBe('hello');
  });
});

it('reads the figures of a link as people type them', () => {
  expect(['150', '150ms', ' 1.5 S', '1,5s', '-1', '1m', '1.500s'].map(readMilliseconds).join()).toBe(
    '150,150,1500,,,60000,1500',
  );
  expect(['0.01', '.5', '7 %', '1e3'].map(readShare).join()).toBe('0.01,0.5,0.07,');
  expect(['256', '256kbps', '2 Mbit/s', '1g', '2MBps', '2 MB/s'].map(readKbps).join()).toBe('256,256,2000,1000000,,');
});
