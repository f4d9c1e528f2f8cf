import { equals } from 'uint8arrays';
import { ownIdOf, peersIdOf, uniqueIdsOf } from '../../../../machines/channel/announcement/short-ids.ts';
import { renamedUpdate } from '../../../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip, type Sign } from '../../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { MESSAGE_TYPE_NUMBERS } from '../../../../protocols/wire/messages.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { u64, type Database, type Migration, type StorageError } from '../../../common/storage/database.ts';
import { WriteBehind } from '../../../common/storage/write-behind.ts';
import type { ChannelManager } from '../../channels/channel-manager.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import { directionOf, type EdgePolicy } from '../../routing/graph/channel.ts';
import { readVerifiedUpdate } from '../../routing/graph/verified-update.ts';
import type { GossipStore } from '../store.ts';

const [TYPE_HIGH, TYPE_LOW] = [MESSAGE_TYPE_NUMBERS.channel_update >> 8, MESSAGE_TYPE_NUMBERS.channel_update & 0xff];

export const updateMigrations: readonly Migration[] = [
  {
    name: 'peers',
    sql: `
      CREATE TABLE peer_channel_updates (
        short_channel_id_u64 INTEGER PRIMARY KEY,
        node_id TEXT NOT NULL,
        message BLOB NOT NULL
      ) STRICT;
    `,
  },
];

const SAVE_DELAY_MS = 1_000;
const MAX_UNSAVED = 10_000;
/**
 * An update that is further in the future was made by a wrong clock. It must not block the updates that its node sends
 * once the clock is right.
 */
const MAX_AHEAD_MS = 24 * 60 * 60_000;

export interface ChannelUpdatesOptions {
  readonly self: NodeId;
  readonly chainHash: Uint8Array;
  readonly channels: Pick<ChannelManager, 'withId' | 'ofPeer'>;
  readonly gossip: Pick<GossipStore, 'update' | 'graph'>;
  /** Signs with the node's key. */
  readonly sign: Sign;
  readonly database: Database;
  readonly clock: Clock;
  readonly onStorageError: (error: StorageError) => void;
}

type Channel = Pick<LiveChannel, 'data' | 'nodeId'>;

/**
 * Keeps those `channel_update`s of our own channels that gossip does not hold. Our latest ones go into failure
 * messages. Those of our peers for private channels go into the route hints of invoices.
 *
 * There is at most one of each kind for every id of a channel. The peers' updates survive a restart, since an invoice
 * may be made before the peer is back.
 */
export class ChannelUpdates {
  readonly #self: NodeId;
  readonly #chainHash: Uint8Array;
  readonly #channels: ChannelUpdatesOptions['channels'];
  readonly #gossip: ChannelUpdatesOptions['gossip'];
  readonly #sign: Sign;
  readonly #clock: Clock;
  readonly #writes: WriteBehind;
  readonly #ours = new Map<bigint, Uint8Array>();
  /** Each forward needs our update under the id that its onion names, so the signed copy is kept. */
  readonly #renamed = new Map<bigint, { readonly original: Uint8Array; readonly copy: Uint8Array }>();
  readonly #theirs = new Map<bigint, EdgePolicy>();
  /** The stored updates of each peer. They are verified on first use, which keeps a hub's start short. */
  readonly #unread = new Map<NodeId, readonly Uint8Array[]>();

  constructor({ self, chainHash, channels, gossip, sign, database, clock, onStorageError }: ChannelUpdatesOptions) {
    this.#self = self;
    this.#chainHash = chainHash;
    this.#channels = channels;
    this.#gossip = gossip;
    this.#sign = sign;
    this.#clock = clock;
    database.migrate('channel_updates', updateMigrations);
    this.#writes = new WriteBehind({
      database,
      clock,
      delayMs: SAVE_DELAY_MS,
      maxWrites: MAX_UNSAVED,
      onError: onStorageError,
    });
    const rows = database.all<{ node_id: NodeId; message: Uint8Array }>(
      'SELECT node_id, message FROM peer_channel_updates',
    );
    for (const { node_id, message } of rows) this.#unread.set(node_id, [...(this.#unread.get(node_id) ?? []), message]);
  }

  /** Keeps a message that this node sends, if it is a `channel_update`. */
  noteOurs(message: Uint8Array): void {
    if (message[0] !== TYPE_HIGH || message[1] !== TYPE_LOW) return;
    const gossip = decodeGossip(message);
    if (isGossip(gossip, 'channel_update')) this.#ours.set(gossip.message.shortChannelId, message);
  }

  /**
   * Returns our update of an unannounced channel under the id that its peer knows (BOLT 7, "The channel_update
   * Message"). Returns undefined if the peer knows none, or if its alias is the id of another channel of ours: the peer
   * could pass such an update off as that channel's, and so have it disabled.
   */
  forPeer(peer: NodeId, update: Uint8Array): Uint8Array | undefined {
    const gossip = decodeGossip(update);
    if (!isGossip(gossip, 'channel_update')) return undefined;
    const { shortChannelId } = gossip.message;
    const channel = this.#channels.ofPeer(peer).find(({ data }) => ownIdOf(data) === shortChannelId);
    const id = channel && peersIdOf(channel.data);
    if (id === undefined) return undefined;
    if (id === shortChannelId) return update;
    const isTaken = this.#channels.withId(id).some((other) => other !== channel);
    return isTaken ? undefined : renamedUpdate(update, id, this.#sign);
  }

  /**
   * Keeps a `channel_update` that a peer sent directly to us: its policy for a channel with us (BOLT 7). Ignores every
   * other message.
   */
  noteTheirs(peer: NodeId, message: Uint8Array): void {
    this.#readStored(peer);
    const shortChannelId = this.#learn(peer, message);
    if (shortChannelId === undefined) return;
    const sql = 'INSERT OR REPLACE INTO peer_channel_updates (short_channel_id_u64, node_id, message) VALUES (?, ?, ?)';
    this.#writes.put(String(shortChannelId), undefined, sql, u64(shortChannelId), peer, message);
  }

  /**
   * Keeps the message if it is news of one of the peer's channels, and returns the channel's id. That is the real one or
   * the alias that we gave (BOLT 7, "The channel_update Message").
   */
  #learn(peer: NodeId, message: Uint8Array): bigint | undefined {
    for (const shortChannelId of this.#channels.ofPeer(peer).flatMap(({ data }) => uniqueIdsOf(data))) {
      const edge = { shortChannelId, direction: directionOf(peer, this.#self) };
      const policy = readVerifiedUpdate(message, this.#chainHash, peer, edge);
      if (policy === undefined || this.#timeOf(this.#theirs.get(shortChannelId)) >= policy.timestamp) continue;
      this.#theirs.set(shortChannelId, policy);
      return shortChannelId;
    }
    return undefined;
  }

  #readStored(peer: NodeId): void {
    for (const message of this.#unread.get(peer) ?? []) this.#learn(peer, message);
    this.#unread.delete(peer);
  }

  /** The time of a peer's update, or -1 if it does not count. */
  #timeOf(policy: EdgePolicy | undefined): number {
    const timestamp = policy?.timestamp ?? -1;
    return timestamp * 1000 > this.#clock.now() + MAX_AHEAD_MS ? -1 : timestamp;
  }

  /**
   * Returns our latest update of the channel under the id that an onion named, so that a failure gives away no other id
   * (BOLT 4, "Failure Messages").
   */
  ours({ data, nodeId }: Channel, named: bigint): Uint8Array | undefined {
    const id = ownIdOf(data);
    if (id === undefined) return undefined;
    const original = this.#ours.get(id) ?? this.#gossip.update(id, directionOf(this.#self, nodeId));
    if (original === undefined || id === named) return original;
    const known = this.#renamed.get(named);
    if (known !== undefined && equals(known.original, original)) return known.copy;
    const copy = renamedUpdate(original, named, this.#sign);
    this.#renamed.set(named, { original, copy });
    return copy;
  }

  /** Returns the peer's newest policy for the channel, whether it came directly or by gossip. */
  theirs({ data, nodeId }: Channel): EdgePolicy | undefined {
    this.#readStored(nodeId);
    const direction = directionOf(nodeId, this.#self);
    const inGraph = (id: bigint | undefined): EdgePolicy | undefined =>
      id === undefined ? undefined : this.#gossip.graph.policy(id, direction);
    let newest = inGraph(data.shortChannelId) ?? inGraph(data.formerFundings?.at(-1)?.shortChannelId);
    for (const id of uniqueIdsOf(data)) {
      const policy = this.#theirs.get(id);
      if (policy !== undefined && this.#timeOf(policy) >= this.#timeOf(newest)) newest = policy;
    }
    return newest;
  }

  /** Forgets the updates of a channel that has ended. */
  forget({ data, nodeId }: Channel): void {
    for (const scid of uniqueIdsOf(data)) {
      if (this.#channels.withId(scid).length > 0) continue;
      this.#ours.delete(scid);
      this.#renamed.delete(scid);
      if (!this.#theirs.delete(scid) && !this.#unread.has(nodeId)) continue;
      this.#writes.put(
        String(scid),
        undefined,
        'DELETE FROM peer_channel_updates WHERE short_channel_id_u64 = ?',
        u64(scid),
      );
    }
  }

  stop(): void {
    this.#writes.stop();
  }
}
