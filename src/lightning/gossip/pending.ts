import type { Gossip, GossipOf } from '../../../protocols/gossip/gossip-message.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { MessageOf } from '../../../protocols/wire/messages.ts';
import { BoundedMap } from '../../common/runtime/bounded-map.ts';

/**
 * Several messages are kept for each channel or node, since any of them may be forged. When there are more, the oldest
 * is dropped.
 */
const MAX_PER_KEY = 4;

export interface Held<G extends Gossip = Gossip> {
  readonly gossip: G;
  /** The peer that sent the message. */
  readonly from: NodeId;
}

/**
 * Keeps messages that came too early: before their channel was announced, or before its funding was deep enough. They
 * may be forged, so their number is limited. A flood pushes out older ones, and the next sync brings those back.
 *
 * No sync brings back our own messages. So the messages of others about the same channel or node cannot push them out.
 */
export class PendingGossip {
  readonly #self: NodeId;
  readonly #updates: BoundedMap<bigint, readonly Held[]>;
  readonly #nodes: BoundedMap<string, readonly Held[]>;
  readonly #announcements: BoundedMap<bigint, readonly Held<GossipOf<'channel_announcement'>>[]>;

  /** `maxKeys` limits channels, nodes and announcements separately. */
  constructor(self: NodeId, maxKeys: number) {
    this.#self = self;
    this.#updates = new BoundedMap(maxKeys);
    this.#nodes = new BoundedMap(maxKeys);
    this.#announcements = new BoundedMap(maxKeys);
  }

  /** Keeps an update until its channel is announced. */
  holdUpdate(gossip: GossipOf<'channel_update'>, from: NodeId): void {
    this.#hold(this.#updates, gossip.message.shortChannelId, { gossip, from });
  }

  /** Keeps an announcement of a node until one of its channels is announced. */
  holdNode(gossip: GossipOf<'node_announcement'>, from: NodeId): void {
    this.#hold(this.#nodes, hexOf(gossip.message.nodeId), { gossip, from });
  }

  /** Keeps an announcement of a channel until its funding output is deep enough. */
  holdAnnouncement(gossip: GossipOf<'channel_announcement'>, from: NodeId): void {
    this.#hold(this.#announcements, gossip.message.shortChannelId, { gossip, from });
  }

  /** Takes out the messages that waited for this channel's announcement, in the order in which they came. */
  takeFor({ shortChannelId, nodeId1, nodeId2 }: MessageOf<'channel_announcement'>): Held[] {
    return [
      ...take(this.#updates, shortChannelId),
      ...take(this.#nodes, hexOf(nodeId1)),
      ...take(this.#nodes, hexOf(nodeId2)),
    ];
  }

  /** Takes out the announcements whose funding output has at least this depth when the tip has this height. */
  takeDeepEnough(tipHeight: number, minConfirmations: number): Held<GossipOf<'channel_announcement'>>[] {
    const scids = [...this.#announcements.keys()].filter(
      (scid) => scidToParts(scid).blockHeight + minConfirmations - 1 <= tipHeight,
    );
    return scids.flatMap((scid) => [...take(this.#announcements, scid)]);
  }

  #hold<K, G extends Gossip>(map: BoundedMap<K, readonly Held<G>[]>, key: K, held: Held<G>): void {
    const all = [...(map.get(key) ?? []), held];
    const oldest = Math.max(
      0,
      all.findIndex(({ from }) => from !== this.#self),
    );
    map.set(key, all.length > MAX_PER_KEY ? all.toSpliced(oldest, 1) : all);
  }
}

function take<K, V>(map: BoundedMap<K, readonly V[]>, key: K): readonly V[] {
  const held = map.get(key) ?? [];
  map.delete(key);
  return held;
}
