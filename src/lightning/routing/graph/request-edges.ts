import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { edgeOfPath, estimateOfPath, HIDDEN_PAYEE } from '../blinded/blinded-tail.ts';
import type { Estimate } from '../liquidity/mission-control.ts';
import { clampMsat, MAX_AMOUNT_MSAT } from '../msat.ts';
import { policyOfHint, type RouteRequest } from '../route-request.ts';
import type { ChannelGraph } from './channel-graph.ts';
import { directionKeyOf, directionOf, type ChannelDirection, type Direction, type EdgePolicy } from './channel.ts';

/** A request brings this edge, by a route hint, a blinded path or its own policy or limit for a channel. */
export interface RequestEdge extends ChannelDirection {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly policy: EdgePolicy;
  readonly capacity: number;
  /** An edge that is no channel brings its own estimate. */
  readonly estimate?: Estimate;
  /** This edge of the graph is hidden by the request's. */
  readonly replaces?: number;
}

/**
 * Yields the edges of the request's route hints and blinded paths, and those for which the payment has its own policy
 * or limit. The latter hide the graph's edges.
 */
export function* requestEdges(
  graph: ChannelGraph,
  self: NodeId,
  request: RouteRequest,
  excluded: ExcludedChannels,
): IterableIterator<RequestEdge> {
  const overrides = new Map((request.policyOverrides ?? []).map((override) => [directionKeyOf(override), override]));
  for (const hint of request.routeHints ?? []) {
    for (const [index, hop] of hint.entries()) {
      const { nodeId: from, shortChannelId } = hop;
      const to = hint[index + 1]?.nodeId ?? request.payee;
      if (from === self || from === to) continue;
      const edge = { shortChannelId, direction: directionOf(from, to) };
      // Some hints name announced channels. Gossip knows more about those, above all what they can hold.
      if (isRoutable(graph, edge, from)) continue;
      const policy = overrides.get(directionKeyOf(edge))?.policy ?? policyOfHint(hop);
      yield { ...edge, from, to, policy, capacity: MAX_AMOUNT_MSAT };
    }
  }
  for (const { index, introduction, policy } of request.blindedPaths ?? [])
    yield {
      from: introduction,
      to: HIDDEN_PAYEE,
      policy,
      capacity: MAX_AMOUNT_MSAT,
      estimate: estimateOfPath(index),
      ...edgeOfPath(index),
    };
  for (const edge of excluded.capped()) {
    const policy = graph.policy(edge.shortChannelId, edge.direction);
    const key = directionKeyOf(edge);
    if (policy !== undefined && !overrides.has(key)) overrides.set(key, { ...edge, policy });
  }
  for (const { shortChannelId, direction, policy } of overrides.values()) {
    const channel = graph.channel(shortChannelId);
    const c = graph.channelIndex(shortChannelId);
    const edge = { shortChannelId, direction };
    if (channel === undefined || c === undefined || excluded.has(edge)) continue;
    if (!channel.usable && channel.maybeSpliced !== true) continue;
    const [from, to] = direction === 0 ? [channel.nodeId1, channel.nodeId2] : [channel.nodeId2, channel.nodeId1];
    yield { ...edge, from, to, policy, capacity: clampMsat(channel.capacityMsat), replaces: 2 * c + direction };
  }
}

/** Returns whether the graph itself has that direction of the channel, out of that node and not disabled. */
function isRoutable(graph: ChannelGraph, { shortChannelId, direction }: ChannelDirection, from: NodeId): boolean {
  const channel = graph.channel(shortChannelId);
  if (channel?.usable !== true || (direction === 0 ? channel.nodeId1 : channel.nodeId2) !== from) return false;
  return graph.policy(shortChannelId, direction)?.disabled === false;
}

/**
 * Returns how many nodes a request may add to the graph's, if we have `peers` peers: those of its hints, blinded paths
 * and exclusions, its payee and ourselves.
 */
export function mostExtraNodes(peers: number, { routeHints = [], blindedPaths, exclude }: RouteRequest): number {
  const hintHops = routeHints.reduce((sum, hint) => sum + hint.length, 0);
  return peers + hintHops + (blindedPaths?.length ?? 0) + (exclude?.nodes?.length ?? 0) + 2;
}

/** A request may exclude a channel for every amount, or only from some amount on. */
export class ExcludedChannels {
  readonly #channels: ReadonlySet<bigint>;
  readonly #directions = new Map<bigint, ChannelDirection>();
  /** These directions are excluded for large amounts only. They may be asked for at most `mostMsat`. */
  readonly #caps = new Map<bigint, ChannelDirection & { readonly mostMsat: Msat }>();
  readonly #reserved: RouteRequest['reserved'];

  constructor({ exclude = {}, reserved = [] }: RouteRequest) {
    this.#channels = new Set(exclude.channels);
    this.#reserved = reserved;
    for (const { fromMsat, ...edge } of exclude.directions ?? []) {
      const key = directionKeyOf(edge);
      if (fromMsat === undefined) this.#directions.set(key, edge);
      else if (fromMsat <= (this.#caps.get(key)?.mostMsat ?? fromMsat))
        this.#caps.set(key, { ...edge, mostMsat: fromMsat - 1n });
    }
  }

  has(edge: ChannelDirection): boolean {
    // Large nodes have thousands of channels and most payments exclude nothing, so this case must be fast.
    if (this.#channels.size === 0 && this.#directions.size === 0) return false;
    return this.#channels.has(edge.shortChannelId) || this.#directions.has(directionKeyOf(edge));
  }

  /** Yields the directions that are excluded for every amount. */
  *directions(): IterableIterator<ChannelDirection> {
    for (const shortChannelId of this.#channels) {
      for (const direction of [0, 1] as Direction[]) yield { shortChannelId, direction };
    }
    yield* this.#directions.values();
  }

  capped(): Iterable<ChannelDirection> {
    return this.#caps.values();
  }

  /** Returns the most that a direction may be asked for in total, with what it holds for parts in flight. */
  capOf(edge: ChannelDirection): number {
    const key = directionKeyOf(edge);
    const cap = this.#caps.get(key);
    if (cap === undefined) return Infinity;
    const held = this.#reserved?.filter((other) => directionKeyOf(other) === key) ?? [];
    return clampMsat(held.reduce((sum, { amountMsat }) => sum + amountMsat, cap.mostMsat));
  }
}
