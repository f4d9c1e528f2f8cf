import type { NodeId } from '../../../protocols/units.ts';
import type { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf } from '../../../src/lightning/routing/graph/channel.ts';

/**
 * Returns the least that a payer must send for the payee to receive the amount, fees on fees included. This is
 * Dijkstra's algorithm as in textbooks, backwards from the payee. It knows no limits on time lock and hops. The result
 * is undefined if no path costs at most `maxFeeMsat`.
 */
export function leastToSend(
  graph: ChannelGraph,
  payer: NodeId,
  payee: NodeId,
  amountMsat: bigint,
  maxFeeMsat: bigint,
): bigint | undefined {
  const needed = new Map([[payee, amountMsat]]);
  const done = new Set<NodeId>();
  for (;;) {
    let node: NodeId | undefined;
    for (const [candidate, amount] of needed) {
      if (!done.has(candidate) && (node === undefined || amount < needed.get(node)!)) node = candidate;
    }
    if (node === undefined) return undefined;
    if (node === payer) return needed.get(node);
    done.add(node);
    const amount = needed.get(node)!;
    for (const shortChannelId of graph.channelsOf(node)) {
      const { nodeId1, nodeId2, capacityMsat } = graph.channel(shortChannelId)!;
      const from = nodeId1 === node ? nodeId2 : nodeId1;
      const policy = graph.policy(shortChannelId, directionOf(from, node));
      if (policy === undefined || policy.disabled || done.has(from)) continue;
      if (amount < policy.htlcMinimumMsat || amount > policy.htlcMaximumMsat || amount > capacityMsat) continue;
      const fee = BigInt(policy.feeBaseMsat) + (amount * BigInt(policy.feeProportionalMillionths)) / 1_000_000n;
      const received = from === payer ? amount : amount + fee;
      if (received <= amountMsat + maxFeeMsat && received < (needed.get(from) ?? received + 1n))
        needed.set(from, received);
    }
  }
}
