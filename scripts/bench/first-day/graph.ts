/** Holds the gossip that the Lightning peers of a rehearsal serve: mainnet's graph, and the channels of the real nodes. */
import { updateDirection } from '../../../protocols/gossip/channel-update.ts';
import { decodeGossip } from '../../../protocols/gossip/gossip-message.ts';
import { scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { CHAIN_HASHES } from '../../../src/bitcoin/chain/chain-hashes.ts';
import { announcementOf, gossipKeys, nodeAnnouncementOf, planChannels, updateOf } from '../gossip/signed-gossip.ts';
import type { ChannelPlan, GossipKeys } from '../gossip/signed-gossip.ts';
import { mainnetRows } from '../routing/graph-rows.ts';

export const chainHash = bytesOf(CHAIN_HASHES.main);
const DAY = 86_400;
/** lnd repeats its messages each day (`RebroadcastInterval`). One node in ten waits almost as long as BOLT 7 allows. */
const [USUAL_REFRESH, LONGEST_REFRESH] = [DAY, 13 * DAY];
/** One message in so many has a signature that does not fit: 50 announcements of mainnet's nodes, and 25 of channels. */
const FLAWED_EVERY = { node: 350, channel: 2_000, update: 1_000 };

/** A message is signed when it is first sent. */
export interface Served {
  /** Returns the time in the message, and 0 for an announcement of a channel. */
  time(): number;
  bytes(): Uint8Array;
  readonly isFlawed?: boolean;
}

export interface ServedChannel {
  readonly shortChannelId: bigint;
  readonly ends: readonly [NodeId, NodeId];
  readonly announcement: Served;
  readonly updates: [Served | undefined, Served | undefined];
}

export class ServedGraph {
  /** The made-up nodes have refreshed their messages up to this time. */
  nowSeconds = Math.floor(Date.now() / 1_000);
  /** The channels, in the order of their ids. */
  readonly channels = new Map<bigint, ServedChannel>();
  readonly nodes = new Map<NodeId, Served>();
  readonly #hasFlaws: boolean;
  #numMessages = 0;

  /** Takes so many of mainnet's channels, at even distances in its list. */
  constructor(numChannels: number, hasFlaws: boolean) {
    this.#hasFlaws = hasFlaws;
    const all = mainnetRows();
    const step = all.length / Math.min(numChannels, all.length);
    const rows = all.filter((_, index) => index % step < 1);
    const scidOf = (index: number): bigint =>
      scidFromParts({ blockHeight: 600_000 + 6 * index, transactionIndex: 1, outputIndex: 0 });
    for (const plan of planChannels(rows, scidOf)) this.#addChannel(plan);
  }

  /** Takes a message of a real node. */
  add(bytes: Uint8Array): void {
    const { message, raw } = decodeGossip(bytes);
    const served = { time: () => ('timestamp' in message ? message.timestamp : 0), bytes: () => raw };
    const isNewer = (known: Served | undefined): boolean => served.time() > (known?.time() ?? 0);
    if (message.type === 'node_announcement') {
      if (isNewer(this.nodes.get(hexOf(message.nodeId)))) this.nodes.set(hexOf(message.nodeId), served);
      return;
    }
    const { shortChannelId } = message;
    const known = this.channels.get(shortChannelId);
    if (message.type === 'channel_update') {
      const direction = updateDirection(message);
      if (known !== undefined && isNewer(known.updates[direction])) known.updates[direction] = served;
    } else if (known === undefined) {
      const ends = [hexOf(message.nodeId1), hexOf(message.nodeId2)] as const;
      this.channels.set(shortChannelId, {
        shortChannelId,
        ends,
        announcement: served,
        updates: [undefined, undefined],
      });
    }
  }

  #addChannel(plan: ChannelPlan): void {
    const { shortChannelId, ends, policies } = plan;
    const index = this.channels.size;
    const announce = (): Uint8Array => {
      // Each channel has funding keys of its own, as on mainnet.
      const { publicKey, sign, bitcoinKey, signWithBitcoinKey } = gossipKeys(`channel ${index}`);
      const first = { ...ends[0], bitcoinKey: publicKey, signWithBitcoinKey: sign };
      return announcementOf({ ...plan, ends: [first, { ...ends[1], bitcoinKey, signWithBitcoinKey }] }, chainHash);
    };
    const update = (direction: 0 | 1): Served | undefined => {
      const policy = policies[direction];
      if (policy === undefined) return undefined;
      const sign = (timestamp: number): Uint8Array => updateOf(plan, direction, policy, chainHash, { timestamp });
      return this.#served(sign, this.#refreshed(ends[direction]), (2 * index + direction) % FLAWED_EVERY.update === 20);
    };
    this.channels.set(shortChannelId, {
      shortChannelId,
      ends: [this.#addNode(ends[0]), this.#addNode(ends[1])],
      announcement: this.#served(announce, () => 0, index % FLAWED_EVERY.channel === 30),
      updates: [update(0), update(1)],
    });
  }

  #addNode(keys: GossipKeys): NodeId {
    const nodeId = hexOf(keys.publicKey);
    if (this.nodes.has(nodeId)) return nodeId;
    const sign = (timestamp: number): Uint8Array => nodeAnnouncementOf(keys, timestamp);
    this.nodes.set(nodeId, this.#served(sign, this.#refreshed(keys), this.nodes.size % FLAWED_EVERY.node === 40));
    return nodeId;
  }

  /** Returns a function that tells when a node has last repeated one of its messages. Each has its own time of day. */
  #refreshed({ publicKey }: GossipKeys): () => number {
    const period = (publicKey[1] ?? 0) < 26 ? LONGEST_REFRESH : USUAL_REFRESH;
    const offset = Math.imul(++this.#numMessages, 2_654_435_761) >>> 0;
    return () => this.nowSeconds - ((this.nowSeconds + offset) % period);
  }

  #served(sign: (timestamp: number) => Uint8Array, time: () => number, mayBeFlawed: boolean): Served {
    const isFlawed = this.#hasFlaws && mayBeFlawed;
    let last: { readonly time: number; readonly bytes: Uint8Array } | undefined;
    const bytes = (): Uint8Array => {
      if (last?.time === time()) return last.bytes;
      last = { time: time(), bytes: sign(time()) };
      // The first signature begins after the two bytes of the type.
      if (isFlawed) last.bytes[10] = (last.bytes[10] ?? 0) ^ 1;
      return last.bytes;
    };
    return { time, bytes, isFlawed };
  }
}
