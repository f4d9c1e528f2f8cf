/** Tells whether a payment could arrive at all, for an observer who knows every balance. */
import type { NodeId } from '../../../protocols/units.ts';
import type { HiddenBalances } from '../../../src/devnet/stand-ins/hidden-balances.ts';
import { POLICY_KNOWN } from '../../../src/lightning/routing/graph/graph-arrays.ts';

/**
 * The search first takes routes that can carry much. It lowers the bound down to this part of the amount, and then
 * takes all other routes.
 */
const FINEST = 1_000;

/**
 * Tells whether a maximum flow over the true balances can bring the amount to the payee. It ignores fees, and each
 * channel may carry up to `maxParts` parts (Ford and Fulkerson, widest paths first). If it cannot, no router could have
 * paid.
 */
export function couldArrive(
  balances: Pick<HiddenBalances, 'graph' | 'at'>,
  payer: NodeId,
  payee: NodeId,
  amountMsat: bigint,
  maxParts: number,
): boolean {
  const { graph } = balances;
  const { ends, firstInto, nextInto, policyFlags, htlcMaximum } = graph.arrays();
  const [source, target] = [graph.nodeIndex(payer), graph.nodeIndex(payee)];
  if (source === undefined || target === undefined) return false;
  // The flow over each edge, minus the flow over the opposite edge.
  const flow = new Float64Array(2 * graph.channelSlots);
  const via = new Int32Array(graph.nodeSlots);
  const mostOf = (edge: number): number =>
    policyFlags[edge] === POLICY_KNOWN
      ? Math.min(Number(balances.at(edge)), maxParts * (htlcMaximum[edge] as number))
      : 0;
  const roomOf = (edge: number): number => mostOf(edge) - (flow[edge] as number);

  /**
   * Finds a shortest route on which every edge has at least this much room, searching from the payee. Returns false if
   * there is none.
   */
  const search = (narrowest: number): boolean => {
    via.fill(-1);
    const queue = [target];
    for (let place = 0; place < queue.length; place++) {
      const node = queue[place] as number;
      for (let edge = firstInto[node] as number; edge !== -1; edge = nextInto[edge] as number) {
        const from = ends[edge] as number;
        if (from === target || via[from] !== -1 || roomOf(edge) < narrowest) continue;
        via[from] = edge;
        if (from === source) return true;
        queue.push(from);
      }
    }
    return false;
  };

  let left = Number(amountMsat);
  for (let width = left; ;) {
    while (left > 0 && search(Math.max(1, Math.min(width, left)))) {
      const edges: number[] = [];
      for (let node = source; node !== target; node = ends[(edges.at(-1) as number) ^ 1] as number)
        edges.push(via[node] as number);
      const pushed = Math.min(left, ...edges.map(roomOf));
      for (const edge of edges) {
        flow[edge] = (flow[edge] as number) + pushed;
        flow[edge ^ 1] = (flow[edge ^ 1] as number) - pushed;
      }
      left -= pushed;
    }
    if (left === 0) return true;
    if (width === 1) return false;
    width = width * FINEST > Number(amountMsat) ? Math.ceil(width / 2) : 1;
  }
}
