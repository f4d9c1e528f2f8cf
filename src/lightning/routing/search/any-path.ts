import type { SearchGraph } from '../graph/search-graph.ts';
import { isWithin, stepOver } from './path.ts';
import { STEPS } from './search-budget.ts';
import type { Need, SearchLimits, SearchStart } from './search-limits.ts';

/** One path from `node` to the payee. It begins with `edge`, and goes on as `rest`. */
interface Tail extends Need {
  readonly node: number;
  readonly cltv: number;
  readonly hops: number;
  /** The sum of the shares that the path takes of the three limits. */
  readonly used: number;
  readonly edge: number;
  readonly rest: Tail | undefined;
}

/**
 * Finds some path within the limits, after the search for the cheapest one has given up. Without it, a crafted network
 * could make every payee unreachable.
 *
 * This is Dijkstra's algorithm from the payee backwards, with exact amounts, so it looks at each edge only once. It takes
 * the path that uses the smallest shares of the limits on fees, blocks and hops. If it went by cost, a free path with a
 * long time lock could displace the honest one, and then break the limit.
 */
export function findAnyPath(graph: SearchGraph, limits: SearchLimits, start: SearchStart): number[] | undefined {
  const { budget, source } = graph;
  const { heap } = graph.workspace;
  const { prices, maxAmount, maxCltvDelta, maxHops } = limits;
  const tails = new Map<number, Tail>([[start.node, { ...start, used: 0, edge: -1, rest: undefined }]]);
  const isFinal = new Uint8Array(graph.nodeSlots);

  function extend(rest: Tail, edge: number, node: number): void {
    const step = isFinal[node] === 0 ? stepOver(graph, prices, edge, rest) : undefined;
    if (step === undefined || step.isHopeless) return;
    const { amount, charged, delivered, blocks, risk } = step;
    // A hop counts up to twice, by how likely it is to fail.
    const used =
      rest.used +
      Math.max(0, Math.max(amount, charged) - Math.max(rest.amount, rest.charged)) / (maxAmount - start.amount + 1) +
      blocks / (maxCltvDelta - start.cltv + 1) +
      (1 + risk / (risk + prices.ofAttempt(amount) + 1)) / maxHops;
    if (used >= (tails.get(node)?.used ?? Infinity)) return;
    const tail = { node, amount, charged, delivered, cltv: rest.cltv + blocks, hops: rest.hops + 1, used, edge, rest };
    if (!isWithin(tail, limits)) return;
    budget.spend(STEPS.node);
    tails.set(node, tail);
    heap.push(used, node);
  }

  heap.clear();
  for (let node = start.node; node !== -1 && node !== source && !budget.isSpent; node = heap.pop()) {
    if (isFinal[node] === 1) continue;
    isFinal[node] = 1;
    const tail = tails.get(node) as Tail;
    for (const edge of graph.into(node)) extend(tail, edge, graph.fromOf(edge));
  }
  const path: number[] = [];
  for (let tail = tails.get(source); tail?.rest !== undefined; tail = tail.rest) path.push(tail.edge);
  return path.length > 0 ? path : undefined;
}
