import { updateDirection } from '../../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip, type GossipOf } from '../../../protocols/gossip/gossip-message.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { updateChecksum } from '../../../protocols/gossip/update-checksum.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { maxOf, toMsat, type DisplayTxid, type NodeId } from '../../../protocols/units.ts';
import { missingRequired } from '../../../protocols/wire/required-features.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { InvalidValue, type RowId } from '../../common/storage/damaged-rows.ts';
import { StorageError, type Database } from '../../common/storage/database.ts';
import { checkColumns } from '../../common/storage/row-reader.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import { policyOf, type Direction, type Usability } from '../routing/graph/channel.ts';
import type { GraphChange } from '../routing/graph/graph-change.ts';
import { decodeGivenGraph } from './given-graph.ts';
import { ALIAS_BYTES, decodeImage, encodeImage, NOT_ANNOUNCED, type GraphImage } from './graph-image.ts';
import { EVIDENCE, KnownChannels, type ChannelFacts, type Evidence, type KnownChannel } from './known-channels.ts';
import type { GossipLimits } from './limits.ts';
import { GossipRows, type ChannelRow } from './store-rows.ts';

export interface GossipStoreOptions {
  readonly database: Database;
  /** The store only reads the graph, and changes it through `apply`. */
  readonly graph: ChannelGraph;
  readonly apply: (change: GraphChange) => void;
  readonly clock: Clock;
  /** The features that this node knows. Channels that require others are stored, but no payment is routed over them. */
  readonly knownFeatures: Uint8Array;
  readonly limits: GossipLimits;
  /** See `LightningOptions.givenGraph`. */
  readonly givenGraph?: Uint8Array | undefined;
  readonly onStorageError: (error: StorageError) => void;
  /** Called with the node's last alias, before its announcement is deleted. */
  readonly onNodeForgotten?: (nodeId: NodeId, alias: Uint8Array) => void;
}

/** A new image is made when this many rows have changed, and at least this share of all channels. */
const MIN_CHANGED = 2_000;
const CHANGED_SHARE = 8;

interface AnnouncedNode {
  readonly timestamp: number;
  readonly alias: Uint8Array;
}

/** A channel whose funding a reorg has removed counts as spent in its own block or before. No splice does that. */
function usabilityOf(scid: bigint, featuresKnown: boolean, spentHeight: number | undefined): Usability {
  if (spentHeight === undefined) return { usable: featuresKnown };
  return { usable: false, maybeSpliced: featuresKnown && spentHeight > scidToParts(scid).blockHeight };
}

/**
 * Stores accepted gossip. The messages are in the database, and what must be found quickly is in memory. The graph
 * follows from both. The store checks nothing.
 */
export class GossipStore {
  readonly #options: GossipStoreOptions;
  readonly #rows: GossipRows;
  readonly #channels: KnownChannels;
  readonly #nodes = new Map<NodeId, AnnouncedNode>();
  #version = 0;

  constructor(options: GossipStoreOptions) {
    this.#options = options;
    this.#channels = new KnownChannels(options.graph);
    this.#rows = new GossipRows({ ...options, onFlushed: () => this.#imageIfDue() });
  }

  get graph(): ChannelGraph {
    return this.#options.graph;
  }

  /** The number of channels from gossip. */
  get size(): number {
    return this.#channels.size;
  }

  /** Increases with every change to the graph. */
  get version(): number {
    return this.#version;
  }

  /** True while the disk does not keep up, so that nothing more is accepted for now. */
  get isFull(): boolean {
    return this.#rows.isFull;
  }

  /**
   * Fills the graph with the messages of earlier runs. A row that cannot be read is dropped, since peers have it too.
   */
  load(): void {
    const { knownFeatures, givenGraph } = this.#options;
    if (givenGraph !== undefined) this.#loadImage(decodeGivenGraph(givenGraph));
    const found = givenGraph === undefined ? this.#rows.image(knownFeatures) : undefined;
    const image = found && decodeImage(found.image);
    if (found === undefined || image === undefined) {
      for (const row of this.#rows.channels()) this.#loadChannel(row);
      for (const row of this.#rows.nodes()) this.#loadNode(row.node_id, row.message);
      if (this.#channels.size > 0) this.#writeImage();
      return;
    }
    this.#loadImage(image);
    const nodes = new Set(found.nodes);
    for (const scid of found.channels) {
      const ends = this.#endsOf(scid);
      this.#forget(scid);
      // These nodes were forgotten with their last channel. That channel may come back just now.
      for (const nodeId of ends) if (!this.graph.hasNode(nodeId)) nodes.add(nodeId);
      const row = this.#rows.channel(scid);
      if (row !== undefined) this.#loadChannel(row);
    }
    for (const nodeId of nodes) {
      const message = this.graph.hasNode(nodeId) ? this.#rows.nodeAnnouncement(nodeId) : undefined;
      if (message !== undefined) this.#loadNode(nodeId, message);
      else this.#nodes.delete(nodeId);
    }
  }

  channel(scid: bigint): Readonly<KnownChannel> | undefined {
    return this.#channels.get(scid);
  }

  /** Returns the channel with this funding output, or undefined if there is none. */
  channelAt(txid: DisplayTxid, outputIndex: number): bigint | undefined {
    return this.#channels.at(txid, outputIndex);
  }

  countOf(evidence: Evidence): number {
    return this.#channels.countOf(evidence);
  }

  channels(): IterableIterator<[scid: bigint, known: Readonly<KnownChannel>]> {
    return this.#channels.entries();
  }

  spentChannels(): [scid: bigint, spentHeight: number][] {
    return this.#channels.spent();
  }

  /** Returns the channel's announcement, byte for byte. */
  announcement(scid: bigint): Uint8Array | undefined {
    return this.#rows.announcement(scid);
  }

  /** Returns the newest update of one direction. */
  update(scid: bigint, direction: Direction): Uint8Array | undefined {
    return this.#rows.update(scid, direction);
  }

  /** Returns the newest announcement of a node. */
  nodeAnnouncement(nodeId: NodeId): Uint8Array | undefined {
    return this.#nodes.has(nodeId) ? this.#rows.nodeAnnouncement(nodeId) : undefined;
  }

  /** Returns the alias in a node's newest announcement, as its 32 bytes. */
  alias(nodeId: NodeId): Uint8Array | undefined {
    return this.#nodes.get(nodeId)?.alias;
  }

  /** Returns BOLT 7's checksum of the newest update of one direction, or 0 if there is none. */
  updateChecksum(scid: bigint, direction: Direction): number {
    return this.#channels.get(scid)?.checksum(direction) ?? 0;
  }

  /** Returns the time of a node's newest announcement, or undefined if there is none. */
  nodeTimestamp(nodeId: NodeId): number | undefined {
    return this.#nodes.get(nodeId)?.timestamp;
  }

  /** Adds a channel, unless it is already there. */
  addChannel(gossip: GossipOf<'channel_announcement'>, facts: ChannelFacts): void {
    if (this.#channels.get(gossip.message.shortChannelId) !== undefined) return;
    this.#takeChannel(gossip, facts);
    this.#rows.putChannel(gossip.message.shortChannelId, gossip.raw, facts);
  }

  /** Adds an update. Its channel must be in the store. */
  addUpdate(gossip: GossipOf<'channel_update'>): void {
    this.#takeUpdate(gossip);
    this.#rows.putUpdate(gossip.message.shortChannelId, updateDirection(gossip.message), gossip.raw);
  }

  /** Adds an announcement of a node, which must have a channel. */
  addNode(gossip: GossipOf<'node_announcement'>): void {
    this.#takeNode(gossip);
    this.#rows.putNode(hexOf(gossip.message.nodeId), gossip.raw);
  }

  /** Records the height at which the funding output was spent, or undefined when a reorg restored the output. */
  setSpent(scid: bigint, spentHeight: number | undefined): void {
    const known = this.#channels.get(scid);
    if (known === undefined) return;
    known.spentHeight = spentHeight;
    this.#apply({
      type: 'channel_usable',
      shortChannelId: scid,
      ...usabilityOf(scid, known.featuresKnown, spentHeight),
    });
    this.#rows.setSpent(scid, spentHeight);
  }

  /** Notes that a trusted peer knows a channel that only a stranger had announced. */
  setTrusted(scid: bigint): void {
    this.#channels.setEvidence(scid, 'trusted_peer');
    this.#rows.setEvidence(scid, 'trusted_peer');
  }

  /** Forgets a channel, and those of its nodes that have no other channel (BOLT 7, "Pruning the Network View"). */
  removeChannel(scid: bigint): void {
    const ends = this.#endsOf(scid);
    if (!this.#forget(scid)) return;
    this.#rows.deleteChannel(scid);
    for (const nodeId of ends) {
      const node = this.#nodes.get(nodeId);
      if (node === undefined || this.graph.hasNode(nodeId)) continue;
      this.#options.onNodeForgotten?.(nodeId, node.alias);
      this.#nodes.delete(nodeId);
      this.#rows.deleteNode(nodeId);
    }
  }

  flush(): void {
    this.#rows.flush();
  }

  /** Writes everything to disk, with an image for the next start. */
  stop(): void {
    this.#rows.stop();
    if (this.#rows.changedCount > 0) this.#writeImage();
  }

  #apply(change: GraphChange): void {
    this.#version++;
    this.#options.apply(change);
  }

  #imageIfDue(): void {
    if (this.#rows.changedCount > Math.max(MIN_CHANGED, this.#channels.size / CHANGED_SHARE)) this.#writeImage();
  }

  /** The image must match the rows on disk, so none is written while the disk refuses them, or with a given graph. */
  #writeImage(): void {
    const { knownFeatures, givenGraph, onStorageError } = this.#options;
    if (!this.#rows.isSaved || givenGraph !== undefined) return;
    try {
      this.#rows.writeImage(encodeImage(this.#image()), knownFeatures);
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      onStorageError(error);
    }
  }

  #image(): GraphImage {
    const { graph } = this;
    const nodeTimestamp = new Uint32Array(graph.nodeSlots).fill(NOT_ANNOUNCED);
    const nodeAlias = new Uint8Array(graph.nodeSlots * ALIAS_BYTES);
    for (let node = 0; node < graph.nodeSlots; node += 1) {
      const known = this.#nodes.get(graph.nodeId(node));
      if (known === undefined) continue;
      nodeTimestamp[node] = known.timestamp;
      nodeAlias.set(known.alias, node * ALIAS_BYTES);
    }
    return { ...graph.columns(), ...this.#channels.columns(), nodeTimestamp, nodeAlias };
  }

  #loadImage(image: GraphImage): void {
    this.#apply({ type: 'restored', columns: image });
    this.#channels.restore(image);
    for (const [node, timestamp] of image.nodeTimestamp.entries()) {
      if (timestamp === NOT_ANNOUNCED) continue;
      const alias = image.nodeAlias.slice(node * ALIAS_BYTES, (node + 1) * ALIAS_BYTES);
      this.#nodes.set(this.graph.nodeId(node), { timestamp, alias });
    }
  }

  /** Removes a channel from memory and from the graph. Returns false if it is not there. */
  #forget(scid: bigint): boolean {
    if (this.#channels.get(scid) === undefined) return false;
    this.#channels.delete(scid);
    this.#apply({ type: 'channel_removed', shortChannelId: scid });
    return true;
  }

  #endsOf(scid: bigint): NodeId[] {
    const channel = this.graph.channel(scid);
    return channel === undefined ? [] : [channel.nodeId1, channel.nodeId2];
  }

  #loadChannel(row: ChannelRow): void {
    const facts = {
      evidence: EVIDENCE[row.evidence] ?? 'stranger',
      capacitySat: row.capacity_sat,
      fundingTxid: row.funding_txid,
      addedAt: row.added_at,
      spentHeight: row.spent_height ?? undefined,
    };
    const scid = row.short_channel_id_u64;
    this.#readable(['gossip_channels', scid], row.message, 'channel_announcement', (gossip) => {
      checkColumns(row);
      this.#takeChannel(gossip, facts);
    });
    if (this.graph.channelIndex(scid) === undefined) return;
    for (const direction of [0, 1] as const) {
      const message = this.#rows.update(scid, direction);
      if (message !== undefined)
        this.#readable(['gossip_updates', scid, direction], message, 'channel_update', (gossip) =>
          this.#takeUpdate(gossip),
        );
    }
  }

  #loadNode(nodeId: NodeId, message: Uint8Array): void {
    this.#readable(['gossip_nodes', nodeId], message, 'node_announcement', (gossip) => this.#takeNode(gossip));
  }

  #takeChannel({ message }: GossipOf<'channel_announcement'>, facts: ChannelFacts): void {
    const { shortChannelId } = message;
    // BOLT 7: a channel with an unknown even feature is announced like any other, but not routed over.
    const featuresKnown = missingRequired(message.features, this.#options.knownFeatures).length === 0;
    const [nodeId1, nodeId2] = [hexOf(message.nodeId1), hexOf(message.nodeId2)];
    const usability = usabilityOf(shortChannelId, featuresKnown, facts.spentHeight);
    const channel = { shortChannelId, nodeId1, nodeId2, capacityMsat: toMsat(facts.capacitySat), ...usability };
    this.#apply({ type: 'channel_added', channel });
    this.#channels.add(shortChannelId, facts, featuresKnown);
  }

  #takeUpdate({ raw, message }: GossipOf<'channel_update'>): void {
    const { shortChannelId } = message;
    const direction = updateDirection(message);
    const known = this.#channels.get(shortChannelId);
    known?.setChecksum(direction, updateChecksum(raw));
    const policy = policyOf(message);
    if (known !== undefined && known.evidence !== 'chain') {
      // BOLT 7, "The `channel_update` Message": neither side's maximum may exceed the capacity.
      const otherMsat = this.graph.policy(shortChannelId, direction === 0 ? 1 : 0)?.htlcMaximumMsat ?? 0n;
      const capacityMsat = maxOf(policy.htlcMaximumMsat, otherMsat);
      this.#apply({ type: 'channel_capacity', shortChannelId, capacityMsat });
    }
    this.#apply({ type: 'channel_updated', shortChannelId, direction, policy });
  }

  #takeNode({ message }: GossipOf<'node_announcement'>): void {
    const nodeId = hexOf(message.nodeId);
    this.#nodes.set(nodeId, { timestamp: message.timestamp, alias: message.alias.slice() });
    const usable = missingRequired(message.features, this.#options.knownFeatures).length === 0;
    this.#apply({ type: 'node_usable', nodeId, usable });
  }

  #readable<N extends 'channel_announcement' | 'channel_update' | 'node_announcement'>(
    id: RowId,
    message: Uint8Array,
    name: N,
    take: (gossip: GossipOf<N>) => void,
  ): void {
    this.#rows.unlessDamaged(id, () => {
      const gossip = decodeGossip(message);
      if (!isGossip(gossip, name)) throw new InvalidValue(`it is not a ${name}`);
      take(gossip as unknown as GossipOf<N>);
    });
  }
}
