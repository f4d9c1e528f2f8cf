/** Plays a Lightning node that has a graph and no channels, after the source of lnd 0.21 or of LDK 0.2. */
import { isBroadcast } from '../../../protocols/gossip/gossip-message.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { encodeFeatures } from '../../../protocols/wire/features.ts';
import { encodeMessage, readMessage, type MessageOf } from '../../../protocols/wire/messages.ts';
import { LightningLinks } from '../../../src/adapters/bolt8/lightning-links.ts';
import { Dialer } from '../../../src/adapters/tcp/dialer.ts';
import { createSigner } from '../../../src/bitcoin/keys/signer.ts';
import { systemClock } from '../../../src/common/runtime/clock.ts';
import { defaultNetworkLimits } from '../../../src/lightning/network/limits.ts';
import { chainHash, type ServedChannel, type ServedGraph } from './graph.ts';
import { limiter } from './internet.ts';

/** lnd sends each peer so much gossip, in bursts of twice that (`DefaultPeerMsgBytesPerSecond`). */
export const LND_BYTES_PER_SECOND = 50 * 1_024;
const CHANNELS_PER_REPLY = 4_000;
/** LDK sends its graph for a filter that begins longer ago than this. */
const LDK_FULL_SYNC_SECONDS = 6 * 3_600;
const ALL_BLOCKS = 0xffff_ffff;
const FEATURES = {
  option_data_loss_protect: 'required',
  var_onion_optin: 'required',
  option_static_remotekey: 'required',
  payment_secret: 'required',
  option_anchors: 'optional',
} as const;

export interface GossipPeerOptions {
  /** A `listener` offers no gossip. It enters what its peers announce into the graph. */
  readonly kind: 'lnd' | 'ldk' | 'listener';
  readonly serial: number;
  readonly graph: ServedGraph;
  readonly knows: (channel: ServedChannel) => boolean;
  readonly bytesPerSecond: () => number;
}

interface Connection {
  readonly pace: (bytes: number) => Promise<void>;
  hasFilter: boolean;
}

export class GossipPeer {
  readonly kind: GossipPeerOptions['kind'];
  readonly nodeId: NodeId;
  readonly links: LightningLinks;
  sentBytes = 0;
  readonly sentChannels = new Set<bigint>();
  readonly #options: GossipPeerOptions;
  readonly #connections = new Map<NodeId, Connection>();

  constructor(options: GossipPeerOptions) {
    const { node } = createSigner(new Uint8Array(64).fill(options.serial), 'main');
    this.#options = options;
    this.kind = options.kind;
    this.nodeId = hexOf(node.nodeId);
    this.links = new LightningLinks({
      nodeId: this.nodeId,
      key: { publicKey: node.nodeId, ecdh: (publicKey) => node.ecdh(publicKey) },
      limits: defaultNetworkLimits,
      clock: systemClock,
      dialer: new Dialer(),
      isRefused: () => false,
      handlers: {
        onPeerConnected: (peer) => this.#greet(peer),
        onPeerDisconnected: (peer) => void this.#connections.delete(peer),
        onMessage: (peer, bytes) => this.#take(peer, bytes),
        isKept: () => true,
      },
    });
  }

  /** Listens on loopback, and returns the port. */
  async listen(): Promise<number> {
    await this.links.listen([{ type: 'ipv4', host: '127.0.0.1', port: 0 }]);
    return Number(this.links.listenAddresses()[0]?.split(':')[1]);
  }

  #greet(peer: NodeId): void {
    const isListener = this.kind === 'listener';
    const features = encodeFeatures(isListener ? FEATURES : { gossip_queries: 'optional', ...FEATURES });
    this.#connections.set(peer, { pace: limiter(this.#options.bytesPerSecond, 2), hasFilter: false });
    this.links.send(peer, [encodeMessage({ type: 'init', globalfeatures: new Uint8Array(), features })]);
    const filter = { chainHash, firstTimestamp: 0, timestampRange: 0xffff_ffff };
    if (isListener) this.links.send(peer, [encodeMessage({ type: 'gossip_timestamp_filter', ...filter })]);
  }

  #take(peer: NodeId, bytes: Uint8Array): void {
    if (isBroadcast(bytes)) return this.kind === 'listener' ? this.#options.graph.add(bytes) : undefined;
    const message = readMessage(bytes);
    const connection = this.#connections.get(peer);
    if (connection === undefined) return;
    const isLdk = this.kind === 'ldk';
    if (message?.type === 'ping')
      this.links.send(peer, [encodeMessage({ type: 'pong', ignored: new Uint8Array(message.numPongBytes) })]);
    else if (message?.type === 'query_channel_range') void this.#send(peer, connection, this.#list());
    else if (message?.type === 'query_short_channel_ids' && !isLdk)
      void this.#send(peer, connection, this.#answer(message));
    else if (message?.type === 'gossip_timestamp_filter') {
      const isOld = message.firstTimestamp < this.#options.graph.nowSeconds - LDK_FULL_SYNC_SECONDS;
      if (!isLdk) void this.#send(peer, connection, this.#since(message.firstTimestamp));
      else if (isOld && !connection.hasFilter) void this.#send(peer, connection, this.#since(0));
      connection.hasFilter = true;
    }
  }

  /** The answers to a filter and to a query share the connection's rate, and neither waits for the other. */
  async #send(peer: NodeId, connection: Connection, messages: Iterable<Uint8Array>): Promise<void> {
    for (const message of messages) {
      await connection.pace(message.length);
      if (this.#connections.get(peer) !== connection) return;
      this.sentBytes += message.length;
      this.links.send(peer, [message]);
      while ((this.links.link(peer)?.queuedBytes ?? 0) > 1_000_000) await new Promise((go) => setTimeout(go, 10));
    }
  }

  #known(): ServedChannel[] {
    return [...this.#options.graph.channels.values()].filter(this.#options.knows);
  }

  /** lnd gives the times of updates but no checksums, and LDK neither. */
  *#list(): Generator<Uint8Array> {
    const known = this.#known().sort((a, b) => Number(a.shortChannelId - b.shortChannelId));
    const blockAt = (index: number): number | undefined =>
      known[index] && scidToParts(known[index].shortChannelId).blockHeight;
    for (let at = 0; at < known.length; at += CHANNELS_PER_REPLY) {
      const part = known.slice(at, at + CHANNELS_PER_REPLY);
      const [first, end] = [at === 0 ? 0 : (blockAt(at) ?? 0), blockAt(at + CHANNELS_PER_REPLY)];
      const timestamps = part.map(({ updates }) => ({
        timestampNodeId1: updates[0]?.time() ?? 0,
        timestampNodeId2: updates[1]?.time() ?? 0,
      }));
      yield encodeMessage({
        type: 'reply_channel_range',
        chainHash,
        firstBlocknum: first,
        numberOfBlocks: (end ?? ALL_BLOCKS) - first,
        syncComplete: end === undefined ? 1 : 0,
        shortChannelIds: part.map(({ shortChannelId }) => shortChannelId),
        ...(this.kind === 'lnd' && { timestamps }),
      });
    }
  }

  /** lnd ignores the query's flags. After each update it tells of the other end, once in each answer (`FetchChanAnns`). */
  *#answer({ shortChannelIds }: MessageOf<'query_short_channel_ids'>): Generator<Uint8Array> {
    const { graph, knows } = this.#options;
    const told = new Set<NodeId>();
    for (const channel of shortChannelIds.flatMap((id) => graph.channels.get(id) ?? []).filter(knows)) {
      yield* this.#announce(channel);
      for (const [direction, update] of channel.updates.entries()) {
        if (update === undefined) continue;
        yield update.bytes();
        const other = channel.ends[1 - direction] ?? '';
        const node = told.has(other) ? undefined : graph.nodes.get(other);
        told.add(other);
        if (node !== undefined) yield node.bytes();
      }
    }
    yield encodeMessage({ type: 'reply_short_channel_ids_end', chainHash, fullInformation: 1 });
  }

  /** Yields the channels with an update from that time on, and then the nodes (lnd's `UpdatesInHorizon`). */
  *#since(seconds: number): Generator<Uint8Array> {
    for (const channel of this.#known()) {
      if (channel.updates.every((update) => (update?.time() ?? 0) < seconds)) continue;
      yield* this.#announce(channel);
      for (const update of channel.updates) if (update !== undefined) yield update.bytes();
    }
    for (const node of this.#options.graph.nodes.values()) if (node.time() >= seconds) yield node.bytes();
  }

  *#announce({ shortChannelId, announcement }: ServedChannel): Generator<Uint8Array> {
    yield announcement.bytes();
    this.sentChannels.add(shortChannelId);
  }
}
