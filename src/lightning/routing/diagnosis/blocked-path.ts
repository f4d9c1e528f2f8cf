import type { Msat } from '../../../../protocols/units.ts';
import { edgesInto } from '../explain-no-route.ts';
import type { SearchGraph } from '../graph/search-graph.ts';
import { msatOf } from '../msat.ts';
import type { Constraint } from '../no-route.ts';
import type { SearchLimits } from '../search/search-limits.ts';

/** A channel that cannot carry the amount. */
export interface BlockedChannel {
  readonly constraint: Constraint;
  readonly shortChannelId: bigint;
  readonly isOurs: boolean;
  readonly isPayees: boolean;
  readonly minMsat: Msat;
  /** The lower of the capacity and the HTLC maximum. */
  readonly maxMsat: Msat;
}

interface Step {
  readonly from: number;
  readonly edge: number;
  readonly constraint: Constraint | undefined;
}

/**
 * Finds the path to the payee with the fewest blocked channels, and returns those channels. Returns undefined if no
 * path exists at all. Each edge is visited once.
 */
export function findBlockedChannels(graph: SearchGraph, limits: SearchLimits): BlockedChannel[] | undefined {
  const steps = new Map<number, Step | undefined>([[graph.payee, undefined]]);
  let reached = [graph.payee];
  const reach = (step: Step): void => {
    if (steps.has(step.from)) return;
    steps.set(step.from, step);
    reached.push(step.from);
  };
  while (reached.length > 0 && !steps.has(graph.source)) {
    const blocked: Step[] = [];
    for (const node of reached) {
      edgesInto(graph, limits, node, (from, constraint, edge) => {
        if (constraint === undefined) reach({ from, edge, constraint });
        else if (constraint !== 'excluded' && !steps.has(from)) blocked.push({ from, edge, constraint });
      });
    }
    reached = [];
    blocked.forEach(reach);
  }
  if (!steps.has(graph.source)) return undefined;
  const channels: BlockedChannel[] = [];
  for (let step = steps.get(graph.source); step !== undefined; step = steps.get(graph.toOf(step.edge))) {
    if (step.constraint !== undefined) channels.push(describe(graph, step.edge, step.constraint));
  }
  return channels;
}

function describe(graph: SearchGraph, edge: number, constraint: Constraint): BlockedChannel {
  const { htlcMinimum, capacity } =
    edge < graph.graphEdges
      ? { htlcMinimum: graph.arrays.htlcMinimum[edge] ?? 0, capacity: graph.arrays.capacity[edge >> 1] ?? 0 }
      : graph.extra(edge);
  return {
    constraint,
    shortChannelId: graph.shortChannelId(edge),
    isOurs: graph.fromOf(edge) === graph.source,
    isPayees: graph.toOf(edge) === graph.payee,
    minMsat: msatOf(htlcMinimum),
    maxMsat: msatOf(Math.min(capacity, graph.htlcMaximumOf(edge))),
  };
}
