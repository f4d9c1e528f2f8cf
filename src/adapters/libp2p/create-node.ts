import { noise } from '@chainsafe/libp2p-noise';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { GossipSub } from '@libp2p/gossipsub';
import { identify, identifyPush, type Identify, type IdentifyPush } from '@libp2p/identify';
import type { Connection, Libp2p, PeerId, PrivateKey } from '@libp2p/interface';
import type { KadDHT, KadDHTComponents } from '@libp2p/kad-dht';
import { ping, type Ping } from '@libp2p/ping';
import { CODE_UNIX, multiaddr, type Multiaddr } from '@multiformats/multiaddr';
import { createLibp2p } from 'libp2p';
import type { NodeId } from '../../../protocols/units.ts';
import { systemClock, type Clock } from '../../common/runtime/clock.ts';
import { NetworkError } from '../../lightning/network/errors.ts';
import type { MisbehavingPeers } from '../../lightning/network/misbehaving-peers.ts';
import { Budget } from '../tcp/budget.ts';
import { Dialer } from '../tcp/dialer.ts';
import { Admission, type AdmissionOptions } from './admission.ts';
import { dhtService } from './dht.ts';
import { gossipService } from './gossip-topic.ts';
import { forgetOldPeers } from './known-peers.ts';
import { isRelayed, sourceOf, withoutPeer } from './multiaddrs.ts';
import { nodeIdOf } from './node-ids.ts';
import { noiseCrypto } from './noise-crypto.ts';
import { guardConnection } from './patches/connection-guard.ts';
import { listConnectionsLinearly } from './patches/connection-list.ts';
import { dialledTcp } from './patches/dialled-tcp.ts';
import { wholeFrames } from './patches/fewer-writes.ts';
import { patchKeySignatures } from './patches/key-signatures.ts';
import { muxer } from './patches/muxer.ts';
import { keepPinging } from './patches/pings.ts';
import { recordOnlyGossip } from './patches/recorded-protocols.ts';
import { webSocketTransport } from './patches/websockets.ts';
import { circuitTransport } from './relay/circuit-transport.ts';
import { loggerOption } from './silent-logger.ts';
import { announceFilter, dnsaddrOutsideTor } from './tor-addresses.ts';

export type NodeServices = {
  identify: Identify;
  identifyPush: IdentifyPush;
  transports: Transports;
  ping: Ping;
  dht: KadDHT;
  pubsub: GossipSub;
};

/** What libp2p's transports do, beneath its queue of dials and its choice of addresses. */
interface Transports {
  dial(address: Multiaddr, options: { readonly signal: AbortSignal }): Promise<Connection>;
  getAddrs(): Multiaddr[];
}

export interface Libp2pNodeOptions extends AdmissionOptions {
  readonly privateKey: PrivateKey;
  readonly listen: readonly string[];
  readonly announce: readonly string[];
  readonly topic: string;
  readonly misbehavingPeers: Pick<MisbehavingPeers, 'isDistrusted' | 'isRefused'>;
  /** This node's addresses at relays, and the peers that may bring it circuits. */
  readonly reservations?: () => { readonly addresses: readonly Multiaddr[]; isRelay(nodeId: NodeId): boolean };
  readonly clock?: Clock;
  readonly dialer?: Dialer | undefined;
  readonly onion?: readonly string[] | undefined;
}

/**
 * The bytes that a slow reader may leave in memory for one stream. Up to this limit a stream is never reset for being
 * full.
 */
const STREAM_WINDOW_BYTES = 1024 * 1024;
const STREAM_BUFFER_BYTES = 4 * STREAM_WINDOW_BYTES;
const MAX_STREAMS_PER_CONNECTION = 256;
/** The pings of the DHT and of relay checks share this limit. A peer that is slow to answer has several open at once. */
const MAX_PING_STREAMS = 8;
/** Changes of this node's addresses within this time are told to the peers together. */
const PUSH_DELAY_MS = 10;

/**
 * Makes a libp2p node whose peer id is the node id, with TCP, WebSockets, circuits through relays, noise, yamux,
 * gossipsub and kad-dht. The caller starts it.
 * @throws NetworkError `invalid_config`
 */
export async function createNode(options: Libp2pNodeOptions): Promise<Libp2p<NodeServices>> {
  const { limits, privateKey, misbehavingPeers, clock = systemClock, dialer = new Dialer() } = options;
  patchKeySignatures();
  const isRefused = (peer: PeerId): boolean => {
    const nodeId = nodeIdOf(peer.toString());
    return nodeId === undefined || misbehavingPeers.isRefused(nodeId);
  };
  const tcp = dialledTcp(dialer);
  const withTor = announceFilter(dialer, options.onion ?? []);
  const admission = new Admission(clock, options);
  const listen = options.listen.map(listenAddress);
  const announce = options.announce.map(configuredAddress);
  // libp2p would hide a public address that it listens on until AutoNAT, which Runnel lacks, has confirmed it.
  const ownAddresses = (): Multiaddr[] =>
    [
      ...(announce.length > 0 ? announce : node.services.transports.getAddrs()),
      ...(options.reservations?.().addresses ?? []),
    ].map((address) => withoutPeer(address).encapsulate(`/p2p/${node.peerId.toString()}`));
  const node: Libp2p<NodeServices> = await createLibp2p({
    start: false,
    ...loggerOption(),
    privateKey,
    nodeInfo: { name: 'runnel', userAgent: 'runnel' },
    addresses: { listen: listen.map(String), announceFilter: () => withTor(ownAddresses()) },
    transports: [tcp, webSocketTransport(tcp, limits), circuitTransport(limits.maxCircuitsPerPeer)],
    connectionProtector: wholeFrames,
    connectionEncrypters: [noise({ crypto: noiseCrypto })],
    streamMuxers: [
      muxer({
        enableKeepAlive: false,
        maxInboundStreams: MAX_STREAMS_PER_CONNECTION,
        maxOutboundStreams: MAX_STREAMS_PER_CONNECTION,
        // All lookups that waited for a dial open their streams at once. If this node is busy, it reads those streams
        // together with the end of the handshake, and by default it would drop the connection at the eleventh.
        maxEarlyStreams: MAX_STREAMS_PER_CONNECTION,
        streamOptions: { maxStreamWindowSize: STREAM_WINDOW_BYTES, maxReadBufferLength: STREAM_BUFFER_BYTES },
      }),
    ],
    connectionManager: {
      // `Admission` limits inbound connections instead.
      maxConnections: Infinity,
      maxIncomingPendingConnections: Infinity,
      inboundConnectionThreshold: Infinity,
      // A dial to a peer with a channel must not wait for the DHT's dials. Both kinds are limited where they begin.
      maxParallelDials: Infinity,
      maxDialQueueLength: Infinity,
      // Silent connections would otherwise keep their few places twice as long.
      inboundUpgradeTimeout: limits.handshakeTimeoutMs,
      dialTimeout: limits.connectTimeoutMs,
      addressDialTimeout: limits.connectTimeoutMs,
      // The peer's chart reconnects, and it is more patient than libp2p.
      reconnectRetries: 0,
      resolvers: { dnsaddr: dnsaddrOutsideTor(dialer) },
    },
    // `keepPinging` and `forgetOldPeers` replace these two.
    connectionMonitor: { enabled: false },
    peerStore: { maxAddressAge: Infinity, maxPeerAge: Infinity },
    connectionGater: {
      denyDialPeer: isRefused,
      // The transport would open Unix sockets of this machine, and a peer can claim any address.
      // Only `dialPeer` dials through a relay. The DHT's visits would take up the circuits that links need.
      denyDialMultiaddr: (address) =>
        isRelayed(address) || address.getComponents().some(({ code }) => code === CODE_UNIX),
      denyInboundRelayedConnection: (relay) =>
        options.reservations?.().isRelay(nodeIdOf(relay.toString()) ?? '') !== true,
      denyInboundConnection: (connection) => !admission.beginHandshake(connection),
      denyInboundUpgradedConnection: (_peerId, connection) => {
        admission.endHandshake(connection);
        return false;
      },
      // Nodes have secp256k1 keys. No single node may use up all connections.
      denyInboundEncryptedConnection: (peerId, connection) =>
        isRefused(peerId) ||
        node.getConnections(peerId).length >= limits.maxConnectionsPerPeer ||
        !admission.takePlace(nodeIdOf(peerId.toString()) ?? '', connection),
    },
    services: {
      identify: identify(),
      identifyPush: identifyPush({ runOnSelfUpdate: false, debounce: PUSH_DELAY_MS }),
      transports: ({ transportManager }: { readonly transportManager: Transports }): Transports => ({
        dial: (address, dialOptions) => transportManager.dial(address, dialOptions),
        getAddrs: () => transportManager.getAddrs(),
      }),
      ping: ping({ maxInboundStreams: MAX_PING_STREAMS, maxOutboundStreams: MAX_PING_STREAMS }),
      dht: (components: KadDHTComponents) => dhtService(components, limits.dhtNeighbours),
      pubsub: gossipService(options.topic, misbehavingPeers, limits),
    },
  });
  listConnectionsLinearly(node);
  const budget = new Budget(limits);
  node.addEventListener('connection:open', ({ detail: connection }) => {
    const nodeId = nodeIdOf(connection.remotePeer.toString()) ?? '';
    guardConnection(connection, { budget, clock, isKept: () => options.isKept(nodeId) });
    recordOnlyGossip(connection);
    // Like libp2p's other timeouts, pings measure real sockets, whichever clock the node has.
    keepPinging(connection, systemClock, limits);
    const reserve = (): void => options.reserved?.seen(nodeId, sourceOf(connection.remoteAddr));
    reserve();
    connection.addEventListener('close', reserve);
  });
  forgetOldPeers(node, clock, limits);
  return node;
}

/**
 * Returns the node key in libp2p's form.
 * @throws NetworkError `invalid_config`
 */
export function nodeKey(bytes: Uint8Array): PrivateKey {
  try {
    const key = privateKeyFromRaw(bytes);
    if (key.type === 'secp256k1') return key;
  } catch {
    // The error below says what is wrong, and leaves out the secret bytes.
  }
  throw new NetworkError('invalid_config', `expected a secp256k1 private key of 32 bytes, got ${bytes.length} bytes`);
}

/** @throws NetworkError `invalid_config` */
function listenAddress(text: string): Multiaddr {
  const address = configuredAddress(text);
  const refuse = (advice: string): never => {
    throw new NetworkError('invalid_config', `cannot listen on ${text}: ${advice}`, { address: text });
  };
  if (isRelayed(address)) refuse('name the relay with --relay-via <node id>@<multiaddr>');
  if (address.getComponents().some(({ name }) => name === 'tls' || name === 'wss'))
    refuse('listen on /ws behind a proxy that has the certificate, such as nginx, and announce the address with /wss');
  return address;
}

/** @throws NetworkError `invalid_config` */
export function configuredAddress(address: string): Multiaddr {
  try {
    return multiaddr(address);
  } catch (error) {
    const example = '/ip4/127.0.0.1/tcp/9735';
    throw new NetworkError(
      'invalid_config',
      `expected a multiaddr such as ${example}, got "${address}"`,
      { address },
      {
        cause: error,
      },
    );
  }
}
