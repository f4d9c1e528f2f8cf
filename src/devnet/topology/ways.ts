/** Finds out who can pay whom, and whose gossip reaches whom. */

/** A channel can carry a payment in this direction. */
export interface Arc<Node> {
  readonly from: Node;
  readonly to: Node;
  readonly private?: boolean | undefined;
}

export interface Way {
  /** The smallest number of channels that a payment takes. */
  readonly hops: number;
  /** True if the last channel is private, so that the payer learns of it from an invoice only. */
  readonly needsInvoice: boolean;
}

export const bothWays = <Node>(arcs: readonly Arc<Node>[]): Arc<Node>[] =>
  arcs.flatMap((arc) => [arc, { from: arc.to, to: arc.from, private: arc.private }]);

/** Joins all of these nodes, as the graph joins its gateways. */
export const arcsAmong = <Node>(nodes: readonly Node[]): Arc<Node>[] =>
  bothWays(nodes.slice(1).map((to) => ({ from: nodes[0] as Node, to })));

/** Returns the nodes that `payer` can pay. A private channel serves as the first or the last of a route only. */
export function waysFrom<Node>(payer: Node, arcs: readonly Arc<Node>[]): Map<Node, Way> {
  const known = arcs.filter((arc) => arc.private !== true || arc.from === payer);
  const distances = distancesFrom(payer, known);
  const ways = new Map([...distances].map(([node, hops]): [Node, Way] => [node, { hops, needsInvoice: false }]));
  for (const { from, to } of arcs) {
    const hops = distances.get(from);
    if (hops !== undefined && !ways.has(to)) ways.set(to, { hops: hops + 1, needsInvoice: true });
  }
  ways.delete(payer);
  return ways;
}

/** Returns the smallest number of arcs from `start` to each node. Nodes that cannot be reached are missing. */
export function distancesFrom<Node>(start: Node, arcs: readonly Arc<Node>[]): Map<Node, number> {
  const distances = new Map([[start, 0]]);
  // A loop over a Map also visits entries that are added meanwhile, so the Map is the queue of this breadth-first
  // search.
  for (const [node, distance] of distances) {
    for (const { from, to } of arcs) {
      if (from === node && !distances.has(to)) distances.set(to, distance + 1);
    }
  }
  return distances;
}
