import type { NodeId } from '../../../protocols/units.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import { POLICY_DISABLED } from '../routing/graph/graph-arrays.ts';
import { MAX_HOPS } from './limits.ts';

export interface WayRequest {
  readonly graph: ChannelGraph;
  readonly target: NodeId;
  /** The way begins at one of these peers. The target may be among them. */
  readonly peers: ReadonlySet<NodeId>;
  /** Whether a node may lie in between. */
  readonly mayPass: (nodeId: NodeId) => boolean;
  /** Whether the way takes a detour, so that no single node sees both of its ends. */
  readonly hide: boolean;
  /** This number chooses among equally good ways. */
  readonly chance: number;
}

/** With two nodes in between, each of them sees only one end of the way. */
const HIDING_HOPS = 2;
/** A detour has at most so many nodes in between, since each one more may lose the message. */
const MAX_DETOUR_HOPS = 5;

/** These marks say that the search has not reached a node yet, or need not reach it again. */
const NEVER = -1;
const ENOUGH = -2;

/** A node that the search has reached, with the next one on its way to the target. */
interface Step {
  readonly node: number;
  readonly next: Step | undefined;
  /** That way reaches the target from this node. */
  readonly last?: number;
}

/**
 * Returns the nodes between this node and the target, or undefined if there is no way. The search goes breadth first
 * from the target. It follows channels, since their ends are connected, and needs neither fees nor liquidity.
 */
export function findWay({ graph, target, peers, mayPass, hide, chance }: WayRequest): NodeId[] | undefined {
  let best: NodeId[] | undefined = peers.has(target) ? [] : undefined;
  const start = graph.nodeIndex(target);
  const entries = new Set([...peers].flatMap((peer) => graph.nodeIndex(peer) ?? []));
  if ((best !== undefined && !hide) || start === undefined || entries.size === 0) return best;

  // A detour must avoid the peer through which the shortest way goes. So a node is reached twice, by ways whose last
  // nodes differ. The array has that node of the first way.
  const reached = new Int32Array(graph.nodeSlots).fill(NEVER);
  reached[start] = ENOUGH;
  let level: Step[] = [{ node: start, next: undefined }];
  for (let hops = 1; level.length > 0 && hops <= (best === undefined ? MAX_HOPS : MAX_DETOUR_HOPS); hops++) {
    const further: Step[] = [];
    for (const step of level) {
      for (const node of neighbours(graph, step.node, chance)) {
        // A peer that was reached before, on a way that is too short, may still begin a longer one.
        if (entries.has(node) && !leadsThrough(step, node) && mayPass(graph.nodeId(node))) {
          const way = nodesBetween(graph, { node, next: step });
          if (!hide || hops >= HIDING_HOPS) return way;
          if (best === undefined || best.length === 0) best = way;
        }
        const { last = node } = step;
        if (reached[node] === ENOUGH || reached[node] === last || leadsThrough(step, node)) continue;
        const isOpen = mayPass(graph.nodeId(node));
        reached[node] = isOpen && hide && reached[node] === NEVER ? last : ENOUGH;
        if (isOpen) further.push({ node, next: step, last });
      }
    }
    level = further;
  }
  return best;
}

/**
 * Returns the other ends of a node's channels, beginning with one that `chance` chooses. A disabled channel is left
 * out: its ends have most likely lost their connection.
 */
export function neighbours(graph: ChannelGraph, node: number, chance: number): number[] {
  const { firstInto, nextInto, ends, channelUsable, policyFlags } = graph.arrays();
  const found: number[] = [];
  for (let edge = firstInto[node] ?? -1; edge !== -1; edge = nextInto[edge] ?? -1) {
    const flags = (policyFlags[edge] ?? 0) | (policyFlags[edge ^ 1] ?? 0);
    if (channelUsable[edge >> 1] === 1 && (flags & POLICY_DISABLED) === 0) found.push(ends[edge] ?? 0);
  }
  const first = chance % Math.max(1, found.length);
  return [...found.slice(first), ...found.slice(0, first)];
}

const leadsThrough = (step: Step | undefined, node: number): boolean =>
  step !== undefined && (step.node === node || leadsThrough(step.next, node));

const nodesBetween = (graph: ChannelGraph, { node, next }: Step): NodeId[] =>
  next === undefined ? [] : [graph.nodeId(node), ...nodesBetween(graph, next)];
