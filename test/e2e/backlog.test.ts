import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { defaultPolicy } from '../../machines/channel/policy.ts';
import { hexOf } from '../../protocols/hex.ts';
import { encodeMessage, readMessage } from '../../protocols/wire/messages.ts';
import { loadScriptVerifier } from '../../src/adapters/bitcore/load-verifier.ts';
import { LightningNetwork } from '../../src/adapters/bolt8/lightning-network.ts';
import { createLibp2pNetwork } from '../../src/adapters/libp2p/libp2p-network.ts';
/* A whole node on loopback, and peers without a channel that send faster than it works. */
import { packageVersion } from '../../src/adapters/process/version.ts';
import { openDatabase } from '../../src/adapters/sqlite/sqlite-database.ts';
import { MAX_UNREAD_BYTES } from '../../src/adapters/tcp/peer-link.ts';
import { TcpTowerTransport } from '../../src/adapters/tcp/tower-transport.ts';
import { EventHub } from '../../src/api/events.ts';
import { RpcChain } from '../../src/bitcoin/chain/rpc-chain.ts';
import { systemClock as clock } from '../../src/common/runtime/clock.ts';
import { embeddedRpc } from '../../src/devnet/regtest/in-process.ts';
import { signerOf } from '../../src/devnet/testing/simulated/signers.ts';
import { createNode, type Node, type NodeOptions } from '../../src/features/all/node.ts';
import { inlineSignatures } from '../../src/lightning/gossip/verify/signature-checker.ts';
import type { Network } from '../../src/lightning/network/network.ts';
import { initFeatures } from '../../src/lightning/peers/offered-features.ts';
import { Key, TestChain } from '../harness/chain/fixtures.ts';
import { REGTEST_CHAIN_HASH as chainHash } from '../harness/channel/pair.ts';
import { noteLog } from '../harness/node/node-parts.ts';
import { endFlooders, flooder, times, type Flooder } from './flooding.ts';
import { until } from './network-node.ts';

const signer = signerOf('bob');
const nodeId = hexOf(signer.node.nodeId);
const networks = {
  'BOLT 8': (): Network => {
    const key = { publicKey: signer.node.nodeId, ecdh: (other: Uint8Array) => signer.node.ecdh(other) };
    return new LightningNetwork({ nodeId, key, listen: ['127.0.0.1:0'], chainHash, findAddresses: () => [] });
  },
  libp2p: (): Network =>
    createLibp2pNetwork({ privateKey: signer.node.libp2pPrivateKey(), listen: ['/ip4/127.0.0.1/tcp/0'], chainHash }),
};

const init = encodeMessage({
  type: 'init',
  globalfeatures: new Uint8Array(),
  features: initFeatures,
  networks: [chainHash],
});
const warning = encodeMessage({ type: 'warning', channelId: new Uint8Array(32).fill(9), data: new Uint8Array(1_000) });

let running: Node | undefined;

afterEach(async () => {
  await endFlooders();
  await running?.stop();
});

async function start(network: Network, options: Partial<NodeOptions> = {}) {
  const rpc = embeddedRpc(TestChain.funded(1).chain);
  const { logger, lines } = noteLog();
  const node = (running = createNode({
    version: packageVersion(),
    loadScriptVerifier,
    database: openDatabase({ path: ':memory:' }),
    signer,
    chain: new RpcChain({ rpc, clock, pollIntervalMs: 10 }),
    chainName: 'regtest',
    chainHash,
    network,
    towerTransport: new TcpTowerTransport(clock),
    clock,
    signatures: inlineSignatures,
    randomBytes: (size) => crypto.getRandomValues(new Uint8Array(size)),
    logger,
    events: new EventHub(() => {}),
    channelPolicy: defaultPolicy,
    journalLimits: { checkpointEntries: 5, keepEntries: 0 },
    forwardingPolicy: { feeBaseMsat: 1_000, feeProportionalMillionths: 10, cltvExpiryDelta: 80 },
    profile: { alias: 'bob', rgbColor: Uint8Array.of(1, 2, 3), announce: [] },
    // As src/daemon/start-node.ts does.
    schedule: (run) => void setImmediate(run),
    onFatal: () => {},
    ...options,
  }));
  await node.start();
  const events = { queued: 0, done: 0, most: 0 };
  const run = node.dispatcher.run.bind(node.dispatcher);
  node.dispatcher.run = (work) => {
    events.most = Math.max(events.most, ++events.queued - events.done);
    run((turn) => (events.done++, work(turn)));
  };
  const target = { id: nodeId, address: network.listenAddresses()[0]! };
  async function connect(count: number): Promise<Flooder[]> {
    const peers = await Promise.all(times(count, target).map(flooder));
    for (const peer of peers) peer.send([init]);
    await until(() => expect(peers.map(({ id }) => node.peers.isUp(id))).not.toContain(false));
    await node.dispatcher.inTurn(() => {});
    return peers;
  }
  return { node, rpc, lines, events, connect };
}

describe.each(Object.entries(networks))('a node on %s', (_name, createNetwork) => {
  it.each([
    [1, 20_000],
    [4, 5_000],
  ])('holds few events of %d peers that send %d messages each', async (numPeers, count) => {
    const { node, events, connect } = await start(createNetwork());
    const peers = await connect(numPeers);
    for (const peer of peers) {
      peer.read();
      peer.send(times(count, warning));
    }
    while (events.done < numPeers * count) await sleep(20);
    const { most } = events;
    expect(most).toBeLessThan(5_000);
    expect(peers.map(({ id }) => node.peers.isUp(id))).toEqual(times(numPeers, true));
  });

  it('pauses strangers while it makes no turns, and logs few of their warnings', async () => {
    const held: (() => void)[] = [];
    let isHeld = false;
    const schedule = (run: () => void): void => void (isHeld ? held.push(run) : setImmediate(run));
    const { lines, events, connect } = await start(createNetwork(), { schedule });
    const peers = await connect(8);
    isHeld = true;
    for (const peer of peers) peer.send(times(300, warning));
    await until(() => expect(events.queued).toBeGreaterThanOrEqual(256));
    await sleep(100);
    expect(events.most).toBeLessThanOrEqual(256 + peers.length);
    isHeld = false;
    for (const run of held) run();
    await until(() => expect(events.done).toBeGreaterThanOrEqual(8 * 301));
    expect(lines.length).toBeLessThan(8 * 20);
  });

  it('stops reading a stranger that asks for pongs and takes none, until it takes them', async () => {
    const network = createNetwork();
    const { node, connect } = await start(network);
    const [peer] = (await connect(1)) as [Flooder];
    const ping = encodeMessage({ type: 'ping', numPongBytes: 65_000, ignored: new Uint8Array() });
    peer.send(times(300, ping));
    await until(() => expect(network.queuedBytes(peer.id)).toBeGreaterThan(MAX_UNREAD_BYTES));
    await sleep(100);
    expect(network.queuedBytes(peer.id)).toBeLessThan(MAX_UNREAD_BYTES + 66_000);
    let pongs = 0;
    peer.read((message) => (pongs += Number(readMessage(message)?.type === 'pong')));
    await until(() => expect(pongs).toBe(300));
    expect(node.peers.isUp(peer.id)).toBe(true);
  });
});

it('handles a block before the events of peers that wait', async () => {
  const held: (() => void)[] = [];
  let isHeld = false;
  const schedule = (run: () => void): void => void (isHeld ? held.push(run) : setImmediate(run));
  const { node, rpc } = await start(networks['BOLT 8'](), { schedule });
  await node.dispatcher.inTurn(() => {});
  const before = node.height;
  const heights: number[] = [];
  isHeld = true;
  for (let i = 0; i < 1_000; i++) node.backlog.run(nodeId, 0, () => void heights.push(node.height));
  await rpc.call('generatetoaddress', [1, new Key(1).address]);
  await until(() => expect(node.follower.isCurrent).toBe(false));
  isHeld = false;
  for (const run of held) run();
  await until(() => expect(heights).toEqual(times(1_000, before + 1)));
});
