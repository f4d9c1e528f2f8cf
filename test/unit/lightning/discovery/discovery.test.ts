// @module-tag long
import { describe, expect, it, vi } from 'vitest';
import { fromHostPort, type NodeAddress } from '../../../../protocols/gossip/node-address.ts';
import { signNodeAnnouncement } from '../../../../protocols/gossip/node-announcement.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { encodeMessage } from '../../../../protocols/wire/messages.ts';
import { DnsSources } from '../../../../src/adapters/dns-seeds/dns-sources.ts';
import { openDatabase } from '../../../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { Seeded } from '../../../../src/devnet/testing/seeded.ts';
import { signerOf } from '../../../../src/devnet/testing/simulated/signers.ts';
import { VirtualClock } from '../../../../src/devnet/testing/virtual-clock.ts';
import { Discovery } from '../../../../src/lightning/discovery/discovery.ts';
import type { Candidate } from '../../../../src/lightning/discovery/peer-sources.ts';
import { NetworkError } from '../../../../src/lightning/network/errors.ts';
import { initFeatures } from '../../../../src/lightning/peers/offered-features.ts';
import { PeerManager } from '../../../../src/lightning/peers/peer-manager.ts';
import { PeerStore } from '../../../../src/lightning/peers/peer-store.ts';
import { REGTEST_CHAIN_HASH } from '../../../harness/channel/pair.ts';
import { FakeNetwork, noteLog } from '../../../harness/node/node-parts.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const idOf = (index: number): string => `03${index.toString(16).padStart(64, '0')}`;
const at = (text: string): NodeAddress => fromHostPort(text)!;
/** Each of these nodes is in a network of its own. No test here opens a socket. */
const node = (index: number, address = `44.${index % 256}.0.1:9735`): Candidate => ({
  nodeId: idOf(index),
  address: at(address),
});
const nodes = (first: number, count: number): Candidate[] => Array.from({ length: count }, (_, i) => node(first + i));

interface World {
  readonly seed?: () => readonly Candidate[];
  readonly builtIn?: readonly Candidate[];
  /** The graph has one node, which announces these addresses. */
  readonly announced?: readonly string[];
  readonly names?: Readonly<Record<string, string>>;
  readonly isGraphEmpty?: boolean;
  readonly conduct?: (nodeId: string) => 'serves' | 'absent' | 'hangs up' | 'silent' | 'has no gossip';
}

function setUp({ seed = () => [], builtIn = [], announced = [], names = {}, isGraphEmpty, conduct }: World) {
  const clock = new VirtualClock(1_000);
  const { logger } = noteLog();
  const network = new FakeNetwork();
  const store = new PeerStore(openDatabase({ path: ':memory:' }));
  const shared = { network, clock, logger, features: initFeatures, chainHash: REGTEST_CHAIN_HASH };
  const peers = new PeerManager({ ...shared, store, peerLog: () => logger, timing: { pingIntervalMs: 99 * HOUR_MS } });
  peers.start({ onPeerUp() {}, onPeerDown() {}, onMessage() {}, onUnreadableGossip() {} });
  const greet = (nodeId: string, features = initFeatures): void =>
    peers.message(nodeId, encodeMessage({ type: 'init', globalfeatures: new Uint8Array(), features }));
  const dials: string[] = [];
  network.onDisconnect = (nodeId) => Promise.resolve().then(() => peers.linkDown(nodeId, 'ended'));
  network.connect = async (nodeId, address = '') => {
    dials.push(address);
    await Promise.resolve();
    const does = conduct?.(nodeId) ?? 'serves';
    if (does === 'absent') throw new NetworkError('peer_unreachable', 'nobody answers');
    peers.linkUp(nodeId, { inbound: false, address });
    if (does !== 'silent') greet(nodeId, does === 'has no gossip' ? new Uint8Array() : initFeatures);
    if (does === 'hangs up') clock.setTimer(7_000, () => peers.linkDown(nodeId, 'gone'));
  };
  const signer = signerOf('hub').node;
  const description = { nodeId: signer.nodeId, timestamp: 1, alias: 'hub', rgbColor: new Uint8Array(3) };
  const { raw } = signNodeAnnouncement(
    { ...description, features: initFeatures, addresses: announced.map(at) },
    (hash) => signer.signGossip(hash),
  );
  const real = new DnsSources({ seeds: [], nodes: [] }, new Dialer());
  const queries: string[] = [];
  const trusted = new Set<string>();
  const useless = new Set<string>();
  const random = new Seeded('discovery');
  const discovery = new Discovery({
    ...shared,
    peers,
    sources: {
      seeds: ['seed.test'],
      builtIn,
      askSeed: async (name) => (queries.push(name), seed()),
      resolve: async ({ host }) => (queries.push(host), [at(names[host] ?? '0.0.0.0:1')]),
      mayDial: (address) => real.mayDial(address),
    },
    graph: {
      channelCount: isGraphEmpty ? 0 : 1,
      nodeIds: () => [hexOf(signer.nodeId)].values(),
      channelsOf: () => [1n],
    },
    store: { nodeAnnouncement: () => raw },
    randomBytes: (size) => random.bytes(size),
    isTrusted: (nodeId) => trusted.has(nodeId),
    isNeeded: (nodeId) => trusted.has(nodeId),
    isOfNoUse: (nodeId) => useless.has(nodeId),
  });
  return {
    discovery,
    peers,
    store,
    dials,
    queries,
    trusted,
    useless,
    errors: vi.spyOn(logger, 'error'),
    dialIn: (nodeId: string) => (peers.linkUp(nodeId, { inbound: true, address: '' }), greet(nodeId)),
    connected: () => peers.list().flatMap(({ nodeId, isConnected }) => (isConnected ? [nodeId] : [])),
    pass: (durationMs: number) => clock.run({ untilMs: clock.now() + durationMs }),
  };
}

describe('the search for gossip peers', () => {
  it('takes one from a seed, the built-in list and the graph, stores none, and replaces one that goes', async () => {
    const world = setUp({ seed: () => nodes(1, 9), builtIn: nodes(21, 9), announced: ['44.99.0.1:9735'] });
    await world.pass(MINUTE_MS);
    expect([world.dials, world.queries]).toEqual([[], []]);
    world.discovery.start();
    await world.pass(10 * MINUTE_MS);
    expect(world.dials.join(' ')).toMatch(/^44\.\d\.\S+ 44\.2\d\.\S+ 44\.99\.\S+$/);
    expect(world.queries).toEqual(['seed.test']);
    const [gone = ''] = world.connected();
    expect(world.store.address(gone)).toBeUndefined();
    world.peers.linkDown(gone, 'gone');
    await world.pass(10_000);
    expect([world.connected().length, world.connected().includes(gone)]).toEqual([3, false]);
    world.discovery.stop();
    world.peers.linkDown(world.connected()[0]!, 'gone');
    await world.pass(10 * MINUTE_MS);
    expect(world.dials).toHaveLength(4);
  });

  it('dials no private or local address, whether a seed, a name or the graph gives it', async () => {
    const local = ['127.0.0.1:1', '10.0.0.1:1', '169.254.0.1:1', '[::1]:1', '[::ffff:10.0.0.1]:1', '[fd00::1]:1'];
    const others = ['44.1.0.1:0', `${'a'.repeat(56)}.onion:9735`];
    const names = Object.fromEntries(local.map((address, index) => [`n${index}.test`, address]));
    const given = [...local, ...others, ...Object.keys(names).map((name) => `${name}:1`)];
    const announced = ['192.168.1.1:9735', 'printer.test:9735'];
    const world = setUp({ seed: () => given.map((address, index) => node(index, address)), announced, names });
    world.discovery.start();
    await world.pass(10 * MINUTE_MS);
    expect([world.dials, new Set(world.queries)]).toEqual([[], new Set(['seed.test', ...Object.keys(names)])]);
  });

  it('keeps one peer of a network, however its address is given', async () => {
    const seed = () => [node(1, '44.1.0.1:1'), node(2, '44.1.9.9:1'), node(3, 'same.test:1')];
    const world = setUp({ seed, names: { 'same.test': '44.1.5.5:1' } });
    world.discovery.start();
    await world.pass(10 * MINUTE_MS);
    expect(world.dials).toHaveLength(1);
  });

  it.each(['absent', 'hangs up', 'silent', 'has no gossip'] as const)(
    'backs off from a seed with endless nodes, of which each is %s',
    async (does) => {
      let first = 0;
      const world = setUp({ seed: () => nodes((first += 500), 500), builtIn: nodes(0, 250), conduct: () => does });
      world.discovery.start();
      await world.pass(20 * MINUTE_MS);
      expect(world.dials.length).toBeGreaterThan(30);
      expect(world.dials.length).toBeLessThanOrEqual(3 * 26);
      expect(world.queries.length).toBeLessThanOrEqual(5);
      expect(world.peers.list().length).toBeLessThanOrEqual(3);
    },
  );

  it('finds the one built-in node that lives, among a seed and others that do not', async () => {
    const conduct = (nodeId: string) => (nodeId === idOf(105) ? 'serves' : 'absent');
    const world = setUp({ seed: () => nodes(1, 25), builtIn: nodes(100, 12), conduct });
    world.discovery.start();
    await world.pass(5 * MINUTE_MS);
    expect(world.connected()).toEqual([idOf(105)]);
  });

  it("counts the node's own peers but no stranger that dials in, and leaves out a peer that is kept apart", async () => {
    const world = setUp({ builtIn: nodes(1, 3) });
    for (const index of [11, 12, 13, 14]) world.dialIn(idOf(index));
    world.trusted.add(idOf(11)).add(idOf(12));
    await Promise.all([1, 2].map((index) => world.peers.keepApart(idOf(index))));
    world.discovery.start();
    await world.pass(10 * MINUTE_MS);
    expect(world.dials).toEqual(['44.3.0.1:9735']);
  });

  it('replaces peers that tell of no channel, except one that a channel needs', async () => {
    const world = setUp({ builtIn: nodes(1, 20), isGraphEmpty: true });
    world.discovery.start();
    await world.pass(MINUTE_MS);
    const before = world.connected();
    world.trusted.add(before[0]!);
    await world.pass(4.5 * MINUTE_MS);
    expect(world.connected().map((nodeId) => before.includes(nodeId))).toEqual([true, false, false]);
  });

  it('replaces a peer that gives no graph although the node has one, and does not count such a peer of its own', async () => {
    const world = setUp({ builtIn: nodes(1, 9) });
    world.dialIn(idOf(11));
    world.trusted.add(idOf(11));
    world.discovery.start();
    await world.pass(MINUTE_MS);
    const [own = '', found = ''] = world.connected();
    world.useless.add(own).add(found);
    await world.pass(MINUTE_MS);
    expect([own, found].map((nodeId) => world.connected().includes(nodeId))).toEqual([true, false]);
    expect(world.connected()).toHaveLength(4);
  });

  it('asks the seeds at once after a sleep, however long they had not answered', async () => {
    let isOnline = false;
    const world = setUp({ seed: () => (isOnline ? nodes(1, 3) : []) });
    world.discovery.start();
    await world.pass(2.2 * HOUR_MS);
    world.discovery.suspend();
    isOnline = true;
    world.discovery.resume();
    await world.pass(2_000);
    expect(world.connected()).toHaveLength(3);
  });

  it('logs a fault of the program as an error, and no node that is absent', async () => {
    const conduct = (nodeId: string) => {
      if (nodeId === idOf(1)) throw new TypeError('a fault');
      return 'absent' as const;
    };
    const world = setUp({ builtIn: nodes(1, 3), conduct });
    world.discovery.start();
    await world.pass(10_000);
    expect(world.errors.mock.calls.map(([fields]) => fields)).toEqual([{ err: new TypeError('a fault') }]);
  });

  it('dials nobody while the node wakes, and the same peers at once afterwards', async () => {
    const world = setUp({ builtIn: nodes(1, 3) });
    world.discovery.start();
    await world.pass(MINUTE_MS);
    for (const part of [world.peers, world.discovery]) part.suspend();
    await world.pass(10 * MINUTE_MS);
    expect([world.dials.length, world.queries.length, world.connected()]).toEqual([3, 1, []]);
    for (const part of [world.peers, world.discovery]) part.resume();
    await world.pass(2_000);
    expect(world.connected()).toHaveLength(3);
  });
});
