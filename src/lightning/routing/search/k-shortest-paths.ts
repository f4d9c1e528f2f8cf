import { explainNoRoute } from '../explain-no-route.ts';
import type { SearchGraph } from '../graph/search-graph.ts';
import { noRoute, type NoRoute } from '../no-route.ts';
import type { RouteRequest } from '../route-request.ts';
import { findCheapestPath } from './cheapest-path.ts';
import { foundRoute, startAtPayee, withSearchGraph, type FoundRoute, type PathContext } from './find-path.ts';
import { walkBack } from './path.ts';
import type { SearchLimits } from './search-limits.ts';

/** The edges lead from us to the payee. */
interface Candidate {
  readonly edges: readonly number[];
  readonly cost: number;
}

/**
 * Finds the `count` cheapest paths without a loop, the cheapest first, or fewer if there are no more. This is Yen's
 * algorithm, from the payee backwards. Each further path shares its end with a known one and leaves it at some node. So
 * the next path is the cheapest of those that do.
 *
 * Throws `RoutingError` for an invalid request.
 */
export function findPaths(context: PathContext, request: RouteRequest, count: number): readonly FoundRoute[] | NoRoute {
  return withSearchGraph(context, request, (graph, limits) => {
    const first = findCheapestPath(graph, limits, startAtPayee(graph, limits));
    if (first.edges === undefined) {
      return first.exhausted === true
        ? noRoute('search_exhausted', request)
        : explainNoRoute(graph, limits, request, first.broken);
    }
    const paths = [withCost(graph, limits, first.edges)];
    const candidates = new Map<string, Candidate>();
    while (paths.length < count) {
      for (const path of deviations(graph, limits, paths)) candidates.set(path.edges.join(), path);
      for (const { edges } of paths) candidates.delete(edges.join());
      const [next] = [...candidates.values()].sort((a, b) => a.cost - b.cost);
      if (next === undefined) break;
      paths.push(next);
    }
    return paths.map(({ edges }) => foundRoute(graph, limits, request, edges));
  });
}

/** Finds the cheapest paths that leave the last known path, one for each of its nodes. */
function deviations(graph: SearchGraph, limits: SearchLimits, paths: readonly Candidate[]): Candidate[] {
  const { edges } = paths.at(-1) as Candidate;
  return edges.flatMap((_, index): Candidate[] => {
    // The paths share all that lies behind the node at which they part.
    const tail = edges.slice(index + 1);
    const start = walkBack(graph, limits.prices, tail, startAtPayee(graph, limits));
    if (start === undefined) return [];
    const node = graph.toOf(edges[index] as number);
    const taken = paths
      .map((path) => path.edges.slice(-tail.length - 1))
      .filter((end) => end.slice(1).join() === tail.join());
    const { edges: head } = graph.without(
      taken.map(([edge]) => edge as number),
      tail.map((edge) => graph.toOf(edge)),
      () =>
        findCheapestPath(graph, limits, {
          node,
          amount: start.amount,
          risk: start.risk,
          cltv: start.cltv,
          hops: start.hops,
        }),
    );
    return head === undefined ? [] : [withCost(graph, limits, [...head, ...tail])];
  });
}

function withCost(graph: SearchGraph, limits: SearchLimits, edges: readonly number[]): Candidate {
  const walked = walkBack(graph, limits.prices, edges, startAtPayee(graph, limits));
  return { edges, cost: walked === undefined ? Infinity : walked.amount + walked.risk };
}
