import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { toString } from 'uint8arrays';
import { beforeEach, describe, expect, it } from 'vitest';
import { secp256k1 } from '../../../../protocols/crypto/secp256k1.ts';
import { decodeGossip, type GossipOf } from '../../../../protocols/gossip/gossip-message.ts';
import { LightningNetwork } from '../../../../src/adapters/bolt8/lightning-network.ts';
import { DnsSources } from '../../../../src/adapters/dns-seeds/dns-sources.ts';
import { Dialer } from '../../../../src/adapters/tcp/dialer.ts';
import { joinNetworks } from '../../../../src/adapters/tcp/joined-network.ts';
import { NetworkError } from '../../../../src/lightning/network/errors.ts';
import type { Network, NetworkHandlers } from '../../../../src/lightning/network/network.ts';
import { CHAIN_HASH, keysOf, nodeAnnouncement } from '../../../harness/graph/gossip.ts';

const self = keysOf(1);
const peer = keysOf(2).nodeId;
const info = { inbound: true, address: 'somewhere' };

/** A network that tells what the test says, and writes down what it is told. */
class Scripted implements Network {
  readonly nodeId = self.nodeId;
  readonly calls: string[] = [];
  handlers!: NetworkHandlers;
  onStart = async (): Promise<void> => {};
  onConnect = async (): Promise<void> => {};

  canDial = async (): Promise<boolean> => false;

  async start(handlers: NetworkHandlers): Promise<void> {
    this.handlers = handlers;
    await this.onStart();
  }

  stop = (): Promise<void> => Promise.resolve();
  listenAddresses = (): readonly string[] => [];
  connect = (): Promise<void> => this.onConnect();

  disconnect(nodeId: string): Promise<void> {
    this.calls.push('disconnect');
    this.handlers.onPeerDisconnected(nodeId, 'hung up');
    return Promise.resolve();
  }

  send = (): unknown => this.calls.push('send');
  queuedBytes = (): number => 0;
  startGossip = (): void => {};
  isLightningPeer = (): boolean => false;
  publishGossip = (): Promise<void> => Promise.resolve();
  tellGossip = (): unknown => this.calls.push('tell');
  distrustGossip = (): unknown => this.calls.push('distrust');
  async *requestSync(): AsyncGenerator<Uint8Array> {}
}

let mesh: Scripted;
let lightning: Scripted;
let joined: Network;
let told: string[];

const handlers: NetworkHandlers = {
  onPeerConnected: () => void told.push('+'),
  onPeerAddress: (_, address) => void told.push(address),
  onPeerDisconnected: () => void told.push('-'),
  onMessage: (_, message) => void told.push(message.join('.')),
  onGossip: () => Promise.resolve('accept'),
  onGossipDistrusted: () => true,
  isKept: () => false,
  async *onSyncRequest() {},
};

beforeEach(async () => {
  told = [];
  [mesh, lightning] = [new Scripted(), new Scripted()];
  joined = joinNetworks(mesh, lightning);
  await joined.start(handlers);
});

describe('a peer with links over both networks', () => {
  it('is heard over the mesh, whichever came first', async () => {
    lightning.handlers.onPeerConnected(peer, info);
    await lightning.handlers.onMessage(peer, Uint8Array.of(1));
    mesh.handlers.onPeerConnected(peer, info);
    await lightning.handlers.onMessage(peer, Uint8Array.of(2));
    await mesh.handlers.onMessage(peer, Uint8Array.of(3));
    lightning.handlers.onPeerConnected(peer, info);
    await lightning.handlers.onMessage(peer, Uint8Array.of(4));
    mesh.handlers.onPeerAddress(peer, '/said');
    lightning.handlers.onPeerAddress(peer, 'not heard');
    joined.send(peer, []);
    expect(told).toEqual(['+', '1', '-', '+', '3', '/said']);
    expect([mesh.calls, lightning.calls]).toEqual([['send'], ['disconnect', 'disconnect']]);
    mesh.handlers.onPeerDisconnected(peer, 'gone');
    lightning.handlers.onPeerConnected(peer, info);
    expect(told.slice(6)).toEqual(['-', '+']);
  });

  it('is connected where the one that was dialled has lost to the other', async () => {
    lightning.onConnect = () => {
      mesh.handlers.onPeerConnected(peer, info);
      lightning.handlers.onPeerConnected(peer, info);
      return Promise.reject(new NetworkError('stream_failed', 'it ended at once'));
    };
    await joined.connect(peer, '203.0.113.5:9735');
    expect(told).toEqual(['+']);
  });
});

it('a liar is remembered though it has hung up, over whichever network it lied', () => {
  joined.distrustGossip(peer);
  expect([mesh.calls, lightning.calls]).toEqual([['distrust'], ['distrust']]);
  lightning.handlers.onPeerConnected(peer, info);
  joined.distrustGossip(peer);
  expect([mesh.calls, lightning.calls]).toEqual([['distrust'], ['distrust', 'distrust']]);
});

it('can dial a public address, an onion address only with Tor, and whatever the mesh finds', async () => {
  const canDial = (announced: string[], dialer = new Dialer()): Promise<boolean> => {
    const key = { publicKey: self.publicKey, ecdh: () => new Uint8Array(32) };
    const findAddresses = () => new DnsSources({ seeds: [], nodes: [] }, dialer).dialable(announced);
    const options = { nodeId: self.nodeId, key, listen: [], chainHash: CHAIN_HASH, findAddresses, dialer };
    return joinNetworks(mesh, new LightningNetwork(options)).canDial(peer);
  };
  const [onion, inLan, inPublic] = [`${'a'.repeat(55)}d.onion:9735`, '10.0.0.1:9735', '11.0.0.1:9735'];
  const withTor = new Dialer({ tor: { socks: { type: 'ipv4', host: '127.0.0.1', port: 1 }, isStrict: false } });
  expect([await canDial([]), await canDial([inLan]), await canDial([onion])]).toEqual([false, false, false]);
  expect([await canDial([onion, inPublic]), await canDial([onion], withTor)]).toEqual([true, true]);
  mesh.canDial = async () => true;
  expect(await canDial([inLan])).toBe(true);
});

it('can dial an address of this machine only while somebody listens there', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const addresses = [`127.0.0.1:${(server.address() as AddressInfo).port}`];
  const key = { publicKey: self.publicKey, ecdh: () => new Uint8Array(32) };
  const options = { nodeId: self.nodeId, key, listen: [], chainHash: CHAIN_HASH, findAddresses: () => addresses };
  expect(await new LightningNetwork(options).canDial(peer)).toBe(true);
  await once(server.close(), 'close');
  expect(await new LightningNetwork(options).canDial(peer)).toBe(false);
});

it('what the mesh tells before Lightning runs, or after it has stopped, is judged all the same', async () => {
  const key = {
    publicKey: self.publicKey,
    ecdh: (other: Uint8Array) => secp256k1.ecdh(other, new Uint8Array(32).fill(1)),
  };
  const real = new LightningNetwork({
    nodeId: toString(self.publicKey, 'hex'),
    key,
    listen: [],
    chainHash: CHAIN_HASH,
    findAddresses: () => [],
  });
  const both = joinNetworks(mesh, real);
  const verdicts: string[] = [];
  const hear = async (): Promise<void> =>
    void verdicts.push(await mesh.handlers.onGossip(nodeAnnouncement(self), peer));
  mesh.onStart = hear;
  await both.start(handlers);
  await hear();
  await both.stop();
  await hear();
  both.tellGossip({
    gossip: decodeGossip(nodeAnnouncement(self)) as GossipOf<'node_announcement'>,
    from: peer,
    isFirst: false,
    isSpent: () => false,
    introduction: () => undefined,
  });
  expect(verdicts).toEqual(['accept', 'accept', 'accept']);
});
