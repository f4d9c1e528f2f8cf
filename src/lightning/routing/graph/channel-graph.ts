import { hasInboundFee, type InboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { RoutingError } from '../errors.ts';
import { clampMsat, msatOf } from '../msat.ts';
import {
  checkChannel,
  checkPolicy,
  directionOf,
  type Direction,
  type EdgePolicy,
  type GraphChannel,
  type Usability,
} from './channel.ts';
import {
  MAYBE_SPLICED,
  NO_CHANNEL,
  POLICY_CONTRADICTORY,
  POLICY_DISABLED,
  POLICY_KNOWN,
  type GraphArrays,
  type GraphColumns,
  type GraphListener,
} from './graph-arrays.ts';
import { MutableGraphArrays } from './mutable-graph-arrays.ts';

const NODE_ID_DIGITS = 66;

/**
 * The graph holds the channels and policies that are known from gossip. They lie in flat typed arrays that are updated
 * in place: a channel takes about 100 bytes, and the garbage collector has nothing to walk. The graph does not judge
 * what it is given: `src/lightning/gossip/` decides which messages may be believed.
 */
export class ChannelGraph {
  readonly #channels = new Map<bigint, number>();
  readonly #nodes = new Map<NodeId, number>();
  readonly #nodeIds: NodeId[] = [];
  readonly #freeChannels: number[] = [];
  readonly #freeNodes: number[] = [];
  readonly #listeners = new Set<GraphListener>();
  readonly #arrays = new MutableGraphArrays();
  #channelSlots = 0;

  get channelCount(): number {
    return this.#channels.size;
  }

  get nodeCount(): number {
    return this.#nodes.size;
  }

  /** All node indices, in use now or before, are below this number. Searches size their arrays by it. */
  get nodeSlots(): number {
    return this.#nodeIds.length;
  }

  /** All channel indices, in use now or before, are below this number. There are twice as many edges. */
  get channelSlots(): number {
    return this.#channelSlots;
  }

  listen(listener: GraphListener): void {
    this.#listeners.add(listener);
  }

  arrays(): GraphArrays {
    return this.#arrays;
  }

  /** Returns all that the graph holds. The arrays are the graph's own: copy what must survive the next change. */
  columns(): GraphColumns {
    const nodeId = bytesOf(this.#nodeIds.join(''));
    return { ...this.#arrays.columns(this.#channelSlots, this.#nodeIds.length), nodeId };
  }

  /** Fills an empty graph with what `columns` returned. The graph keeps the arrays as its own. */
  restore(columns: GraphColumns): void {
    if (this.#nodeIds.length > 0) throw new TypeError('only an empty graph can be restored');
    const { shortChannelId, channelUsable, nodeId } = columns;
    const arrays = this.#arrays;
    arrays.adopt(columns);
    this.#channelSlots = shortChannelId.length;
    for (let c = 0; c < shortChannelId.length; c++) {
      if (channelUsable[c] === NO_CHANNEL) {
        this.#freeChannels.push(c);
        continue;
      }
      this.#channels.set(shortChannelId[c] as bigint, c);
      arrays.link(2 * c);
      arrays.link(2 * c + 1);
    }
    const digits = hexOf(nodeId);
    for (let node = 0; node < arrays.firstInto.length; node++) {
      const id = digits.slice(node * NODE_ID_DIGITS, (node + 1) * NODE_ID_DIGITS);
      this.#nodeIds.push(id);
      if (arrays.firstInto[node] === -1) this.#freeNodes.push(node);
      else this.#nodes.set(id, node);
    }
    for (const c of this.#channels.values()) this.#notify(2 * c);
  }

  /** Returns undefined for a node without channels. */
  nodeIndex(nodeId: NodeId): number | undefined {
    return this.#nodes.get(nodeId);
  }

  /** Throws `RoutingError` for an index that this graph never used. */
  nodeId(index: number): NodeId {
    const nodeId = this.#nodeIds[index];
    if (nodeId === undefined) throw new RoutingError('invalid_node_id', `no node is at index ${index}`);
    return nodeId;
  }

  channelIndex(shortChannelId: bigint): number | undefined {
    return this.#channels.get(shortChannelId);
  }

  hasNode(nodeId: NodeId): boolean {
    return this.#nodes.has(nodeId);
  }

  channel(shortChannelId: bigint): GraphChannel | undefined {
    const c = this.#channels.get(shortChannelId);
    if (c === undefined) return undefined;
    return {
      shortChannelId,
      nodeId1: this.nodeId(at(this.#arrays.ends, 2 * c)),
      nodeId2: this.nodeId(at(this.#arrays.ends, 2 * c + 1)),
      capacityMsat: msatOf(at(this.#arrays.capacity, c)),
      usable: at(this.#arrays.channelUsable, c) === 1,
      ...(at(this.#arrays.channelUsable, c) === MAYBE_SPLICED && { maybeSpliced: true }),
    };
  }

  /** Returns undefined if the channel is not known, or has no update for this direction. */
  policy(shortChannelId: bigint, direction: Direction): EdgePolicy | undefined {
    const c = this.#channels.get(shortChannelId);
    if (c === undefined) return undefined;
    const e = 2 * c + direction;
    const flags = at(this.#arrays.policyFlags, e);
    if ((flags & POLICY_KNOWN) === 0) return undefined;
    const inboundFee = {
      baseMsat: at(this.#arrays.inboundBase, e),
      proportionalMillionths: at(this.#arrays.inboundPpm, e),
    };
    return {
      timestamp: at(this.#arrays.timestamp, e),
      disabled: (flags & POLICY_DISABLED) !== 0,
      cltvExpiryDelta: at(this.#arrays.cltvExpiryDelta, e),
      htlcMinimumMsat: msatOf(at(this.#arrays.htlcMinimum, e)),
      htlcMaximumMsat: msatOf(at(this.#arrays.htlcMaximum, e)),
      feeBaseMsat: at(this.#arrays.feeBase, e),
      feeProportionalMillionths: at(this.#arrays.feePpm, e),
      ...(hasInboundFee(inboundFee) && { inboundFee }),
    };
  }

  /** Returns when the policy of one direction was made, in seconds since 1970, or 0 if the policy is not known. */
  timestamp(shortChannelId: bigint, direction: Direction): number {
    const c = this.#channels.get(shortChannelId);
    return c === undefined ? 0 : at(this.#arrays.timestamp, 2 * c + direction);
  }

  /** Returns all channels, in no particular order. */
  shortChannelIds(): IterableIterator<bigint> {
    return this.#channels.keys();
  }

  /** Returns the channels with a policy that was made at this time or later, in seconds since 1970. */
  updatedSince(seconds: number): bigint[] {
    const { timestamp, shortChannelId } = this.#arrays;
    const found: bigint[] = [];
    for (const c of this.#channels.values())
      if (Math.max(timestamp[2 * c] ?? 0, timestamp[2 * c + 1] ?? 0) >= seconds) found.push(shortChannelId[c] ?? 0n);
    return found;
  }

  /** Returns the indices of all channels in the arrays. */
  channelIndices(): IterableIterator<number> {
    return this.#channels.values();
  }

  nodeIds(): IterableIterator<NodeId> {
    return this.#nodes.keys();
  }

  /** Returns an empty list for an unknown node. */
  channelsOf(nodeId: NodeId): bigint[] {
    const node = this.#nodes.get(nodeId);
    const found: bigint[] = [];
    if (node === undefined) return found;
    for (let e = at(this.#arrays.firstInto, node); e !== -1; e = at(this.#arrays.nextInto, e)) {
      found.push(this.#arrays.shortChannelId[e >> 1] ?? 0n);
    }
    return found;
  }

  /**
   * Adds a channel without policies. Returns false if its short channel id is already there. Throws `RoutingError` on
   * values that no announcement can carry.
   */
  addChannel(channel: GraphChannel): boolean {
    const { shortChannelId, nodeId1, nodeId2, capacityMsat } = channel;
    checkChannel(channel, (nodeId) => this.#nodes.has(nodeId));
    if (this.#channels.has(shortChannelId)) return false;

    const node1 = this.#ensureNode(nodeId1);
    const node2 = this.#ensureNode(nodeId2);
    const c = this.#takeChannelSlot();
    this.#channels.set(shortChannelId, c);
    this.#arrays.shortChannelId[c] = shortChannelId;
    this.#arrays.capacity[c] = clampMsat(capacityMsat);
    this.#arrays.channelUsable[c] = usabilityCode(channel);
    this.#arrays.ends[2 * c] = node1;
    this.#arrays.ends[2 * c + 1] = node2;
    for (const e of [2 * c, 2 * c + 1]) {
      this.#arrays.policyFlags[e] = 0;
      this.#arrays.timestamp[e] = 0;
      this.#arrays.inboundBase[e] = 0;
      this.#arrays.inboundPpm[e] = 0;
      this.#arrays.link(e);
    }
    this.#notify(2 * c);
    return true;
  }

  /**
   * Sets the policy of one direction, even if the present one is newer: gossip's rules decide which one counts. Throws
   * `RoutingError` on values that no `channel_update` can carry.
   */
  applyUpdate(shortChannelId: bigint, direction: Direction, policy: EdgePolicy): 'applied' | 'unknown_channel' {
    checkPolicy(policy);
    const c = this.#channels.get(shortChannelId);
    if (c === undefined) return 'unknown_channel';
    const e = 2 * c + direction;
    const htlcMinimum = clampMsat(policy.htlcMinimumMsat);
    const htlcMaximum = clampMsat(policy.htlcMaximumMsat);
    // BOLT 7, "The channel_update Message": a channel is ignored for routes if its maximum is below its minimum or
    // above its capacity.
    const contradictory = policy.htlcMaximumMsat < policy.htlcMinimumMsat || htlcMaximum > at(this.#arrays.capacity, c);
    this.#arrays.policyFlags[e] =
      POLICY_KNOWN | (policy.disabled ? POLICY_DISABLED : 0) | (contradictory ? POLICY_CONTRADICTORY : 0);
    this.#arrays.timestamp[e] = policy.timestamp;
    this.#arrays.cltvExpiryDelta[e] = policy.cltvExpiryDelta;
    this.#arrays.htlcMinimum[e] = htlcMinimum;
    this.#arrays.htlcMaximum[e] = htlcMaximum;
    this.#arrays.feeBase[e] = policy.feeBaseMsat;
    this.#arrays.feePpm[e] = policy.feeProportionalMillionths;
    const { baseMsat = 0, proportionalMillionths = 0 } = policy.inboundFee ?? {};
    const isOutboundOnly =
      this.#arrays.inboundBase[e] === baseMsat && this.#arrays.inboundPpm[e] === proportionalMillionths;
    this.#arrays.inboundBase[e] = baseMsat;
    this.#arrays.inboundPpm[e] = proportionalMillionths;
    this.#notify(e, isOutboundOnly);
    return 'applied';
  }

  /** Changes the guess at an unknown capacity. It must not fall below the maximum of a policy that stays. */
  setCapacity(shortChannelId: bigint, capacityMsat: Msat): void {
    const c = this.#channels.get(shortChannelId);
    if (c === undefined) return;
    this.#arrays.capacity[c] = clampMsat(capacityMsat);
    this.#notify(2 * c);
  }

  /** Removes a channel, and each of its nodes that has no other. Returns false if the channel is not there. */
  removeChannel(shortChannelId: bigint): boolean {
    const c = this.#channels.get(shortChannelId);
    if (c === undefined) return false;
    const arrays = this.#arrays;
    for (const e of [2 * c, 2 * c + 1]) {
      arrays.unlink(e);
      this.#forgetLonely(at(arrays.ends, e ^ 1));
    }
    arrays.channelUsable[c] = NO_CHANNEL;
    this.#channels.delete(shortChannelId);
    this.#freeChannels.push(c);
    this.#notify(2 * c);
    return true;
  }

  /** Sets `usable` and `maybeSpliced` of a `GraphChannel`. Returns false if the channel is not there. */
  setChannelUsable(shortChannelId: bigint, usable: boolean, maybeSpliced = false): boolean {
    const c = this.#channels.get(shortChannelId);
    if (c === undefined) return false;
    this.#arrays.channelUsable[c] = usabilityCode({ usable, maybeSpliced });
    this.#notify(2 * c);
    return true;
  }

  /**
   * BOLT 7: no payment is routed through a node whose features have an unknown even bit. Returns false if the node is
   * not there.
   */
  setNodeUsable(nodeId: NodeId, usable: boolean): boolean {
    const node = this.#nodes.get(nodeId);
    if (node === undefined) return false;
    this.#arrays.nodeUsable[node] = usable ? 1 : 0;
    return true;
  }

  #notify(edge: number, isOutboundOnly = false): void {
    for (const listener of this.#listeners) listener.edgeChanged(edge, isOutboundOnly);
  }

  #ensureNode(nodeId: NodeId): number {
    const known = this.#nodes.get(nodeId);
    if (known !== undefined) return known;
    const node = this.#freeNodes.pop() ?? this.#nodeIds.length;
    this.#arrays.reserveNode(node);
    this.#nodes.set(nodeId, node);
    this.#nodeIds[node] = nodeId;
    this.#arrays.firstInto[node] = -1;
    this.#arrays.nodeUsable[node] = 1;
    return node;
  }

  #takeChannelSlot(): number {
    const c = this.#freeChannels.pop() ?? this.#channelSlots++;
    this.#arrays.reserveChannel(c);
    return c;
  }

  #forgetLonely(node: number): void {
    if (this.#arrays.firstInto[node] !== -1) return;
    this.#nodes.delete(this.nodeId(node));
    this.#freeNodes.push(node);
  }
}

const usabilityCode = ({ usable, maybeSpliced }: Usability): number => (usable ? 1 : maybeSpliced ? MAYBE_SPLICED : 0);

/** Reads an element that exists: every index here comes from the graph itself. */
function at(array: { readonly [index: number]: number }, index: number): number {
  return array[index] ?? 0;
}

/** A channel into a node, with the policy of the node at its other end. */
export interface ChannelInto extends EdgePolicy {
  readonly from: NodeId;
  readonly shortChannelId: bigint;
  /** The inbound fee of the node into which the channel leads. */
  readonly feeOnArrival: InboundFee | undefined;
}

/** Returns the channels over which payments can come to a node. */
export function channelsInto(graph: ChannelGraph, nodeId: NodeId): ChannelInto[] {
  return graph.channelsOf(nodeId).flatMap((shortChannelId) => {
    const channel = graph.channel(shortChannelId);
    if (channel?.usable !== true) return [];
    const from = channel.nodeId1 === nodeId ? channel.nodeId2 : channel.nodeId1;
    const policy = graph.policy(shortChannelId, directionOf(from, nodeId));
    if (policy === undefined || policy.disabled) return [];
    const feeOnArrival = graph.policy(shortChannelId, directionOf(nodeId, from))?.inboundFee;
    return [{ from, shortChannelId, feeOnArrival, ...policy }];
  });
}
