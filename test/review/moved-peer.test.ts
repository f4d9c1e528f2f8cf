/** The limits on DHT lookups must not hide a peer that has moved. All sockets are on 127.0.0.1. */
// @module-tag long
import { createHash } from 'node:crypto';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createLibp2pNetwork, type Libp2pNetworkOptions } from '../../src/adapters/libp2p/libp2p-network.ts';
import { LOOKUPS_OF_ALL, LOOKUPS_PER_PEER } from '../../src/adapters/libp2p/lookup-rate.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { Dialer } from '../../src/adapters/tcp/dialer.ts';
import { VirtualClock } from '../../src/devnet/testing/virtual-clock.ts';
import type { Network, NetworkHandlers } from '../../src/lightning/network/network.ts';
import { initFeatures } from '../../src/lightning/peers/offered-features.ts';
import { PeerManager } from '../../src/lightning/peers/peer-manager.ts';
import { PeerStore } from '../../src/lightning/peers/peer-store.ts';
import { fake, notedLog } from '../harness/chain/fakes.ts';

describe('a peer that moved to another port is found by its id', () => {
  const addressOf = (network: Network): string => network.listenAddresses()[0] ?? '';
  const create = (name: string, options: Partial<Libp2pNetworkOptions> = {}): Network =>
    createLibp2pNetwork({
      privateKey: createHash('sha256').update(name).digest(),
      listen: ['/ip4/127.0.0.1/tcp/0'],
      chainHash: new Uint8Array(32),
      ...options,
      limits: { pingTimeoutMs: 60_000, lookupTimeoutMs: 20_000 },
    });

  async function started(network: Network, handlers: Partial<NetworkHandlers> = {}): Promise<Network> {
    await network.start({
      onPeerConnected() {},
      onPeerDisconnected() {},
      onPeerAddress() {},
      onMessage() {},
      onGossip: async () => 'ignore',
      onGossipDistrusted: () => true,
      isKept: () => false,
      async *onSyncRequest() {},
      ...handlers,
    });
    onTestFinished(() => network.stop());
    return network;
  }

  /** The hub's timers stand still, so it dials only when the test says so. */
  async function hubAndDht() {
    const identified = new Set<string>();
    const dht = await started(create('dht'), { onPeerAddress: (nodeId) => void identified.add(nodeId) });
    const network = create('hub');
    const { logger } = notedLog();
    const store = new PeerStore(openDatabase({ path: ':memory:' }));
    const options = { network, clock: new VirtualClock(), logger, peerLog: () => logger, store };
    const peers = new PeerManager(fake({ ...options, features: initFeatures, chainHash: new Uint8Array(32) }));
    peers.start({ onPeerUp() {}, onPeerDown() {}, onMessage() {}, onUnreadableGossip() {} });
    const connected = Promise.withResolvers<string>();
    await started(network, {
      isSought: (nodeId) => peers.isSought(nodeId),
      isRedialled: (nodeId) => peers.isRedialled(nodeId),
      onPeerConnected: (nodeId) => void (nodeId !== dht.nodeId && connected.resolve('connected')),
    });
    await network.connect(dht.nodeId, addressOf(dht));
    // The peer that moves dials only the DHT's node.
    const dialer = new Dialer();
    const dial = dialer.dial.bind(dialer);
    dialer.dial = (target, more) =>
      addressOf(dht).endsWith(`/${target.port}`) ? dial(target, more) : Promise.reject(new Error('no route'));
    const moved = create('moved', { dialer });
    return {
      peers,
      nodeId: moved.nodeId,
      redial: (nodeId: string) => network.connect(nodeId).catch(() => {}),
      async comeBack(): Promise<void> {
        await (await started(moved)).connect(dht.nodeId, addressOf(dht));
        await expect.poll(() => identified.has(moved.nodeId)).toBe(true);
      },
      outcome: (attempt: Promise<unknown>) =>
        Promise.race([connected.promise, attempt.catch((error: Error) => error.message)]),
    };
  }

  it.each([LOOKUPS_PER_PEER.burst])('by `connect`, if it is named and was redialled %d times', async (count) => {
    const { peers, nodeId, redial, comeBack, outcome } = await hubAndDht();
    peers.name(nodeId);
    for (let round = 0; round < count; round++) await redial(nodeId);
    await comeBack();
    expect(await outcome(peers.connect(nodeId))).toBe('connected');
  });

  it.each([LOOKUPS_OF_ALL.burst])('if it has a channel, and %d named peers are offline', async (count) => {
    const { peers, nodeId, redial, comeBack, outcome } = await hubAndDht();
    const gone = Array.from({ length: count }, (_, index) => create(`gone ${index}`).nodeId);
    for (const each of gone) peers.name(each);
    await Promise.all(gone.map(redial));
    await comeBack();
    peers.want(nodeId);
    expect(await outcome(redial(nodeId).then(() => 'the redial has ended'))).toBe('connected');
  });
});
