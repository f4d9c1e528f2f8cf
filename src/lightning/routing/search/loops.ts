import type { SearchGraph } from '../graph/search-graph.ts';
import type { Metric } from './dijkstra.ts';
import { STEPS } from './search-budget.ts';

/** Returns the path that is left if a way leaves each node as it does on its last visit. */
export function withoutLoops(graph: SearchGraph, way: readonly number[]): number[] {
  const exits = new Map(way.map((edge) => [graph.fromOf(edge), edge]));
  const path: number[] = [];
  for (let edge = exits.get(graph.source); edge !== undefined; edge = exits.get(graph.toOf(edge))) path.push(edge);
  return path;
}

/**
 * The shortest way may return to a node over a channel with a larger discount. No route may do that, so the way's length
 * is a poor lower bound, and the exact search would have to look at much of the graph.
 *
 * This divides the edges into that node in two sets, with the edge of the second visit in the first set, and that of the
 * first visit in the other. Closing either set rules out the loop. A route enters the node only once, so it stays open in
 * one of the two cases.
 */
export function splitAtLoop(
  graph: SearchGraph,
  { amount, maxAmount }: Metric,
  way: readonly number[],
): [number[], number[]] {
  const entries = new Map(way.toReversed().map((edge) => [graph.toOf(edge), edge]));
  const second = way.find((edge) => entries.get(graph.toOf(edge)) !== edge) ?? (way[0] as number);
  const node = graph.toOf(second);
  const into = graph.into(node);
  graph.budget.spend(STEPS.pricing * into.length);
  const feeOf = (edge: number): number => graph.inboundFees.least(edge, amount, maxAmount);
  const firstFee = feeOf(entries.get(node) as number);
  const sets: [number[], number[]] = [[], []];
  for (const edge of into) sets[edge === second || feeOf(edge) < firstFee ? 0 : 1].push(edge);
  return sets;
}
