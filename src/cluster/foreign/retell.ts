/**
 * Has nodes announce a policy again that gossip has lost. lnd loses a peer's channel_update that comes while it
 * announces their channel, and later ignores one that repeats a policy. So the policy is changed, and changed back.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeProcess } from '../node-process.ts';

/** The timestamps of channel_update count seconds, and each must be later than the one before. */
const BETWEEN_UPDATES_MS = 1_100;
/** A policy that has not reached every node within this time counts as lost. */
const PATIENCE_MS = 4_000;

type Node = Pick<NodeProcess, 'id' | 'client' | 'state' | 'implementation'>;
type Probe = () => Promise<string | undefined>;

/** Returns a probe for `waitUntil` that also has lost policies told again, if any node is of another implementation. */
export function retelling(nodes: readonly Node[], probe: Probe): Probe {
  if (nodes.every(({ implementation }) => implementation === undefined)) return probe;
  let dueAt = performance.now() + PATIENCE_MS;
  return async () => {
    if (performance.now() > dueAt) {
      await retell(nodes.filter(({ state }) => state === 'up'));
      dueAt = performance.now() + 2 * PATIENCE_MS;
    }
    return probe();
  };
}

async function retell(nodes: readonly Node[]): Promise<void> {
  const graphs = await Promise.all(nodes.map(async ({ client }) => policiesIn(await client.graph())));
  const lost = nodes.flatMap((node, index) =>
    (graphs[index] ?? [])
      .filter(({ nodeId }) => nodeId === node.id)
      .filter(({ key }) => graphs.some((graph) => graph.length > 0 && !graph.some((other) => other.key === key)))
      .map((policy) => ({ node, ...policy })),
  );
  await Promise.all(
    lost.map(async ({ node, channel, feeBaseMsat }) => {
      await node.client.setpolicy({ channel, feeBaseMsat: feeBaseMsat + 1n });
      await sleep(BETWEEN_UPDATES_MS);
      await node.client.setpolicy({ channel, feeBaseMsat });
    }),
  );
}

function policiesIn({ channels }: Awaited<ReturnType<NodeProcess['client']['graph']>>) {
  return channels.flatMap(({ shortChannelId: channel, node1, node2, policy1, policy2 }) =>
    [
      { nodeId: node1, policy: policy1 },
      { nodeId: node2, policy: policy2 },
    ].flatMap(({ nodeId, policy }) =>
      policy === undefined ? [] : [{ key: `${channel} ${nodeId}`, channel, nodeId, feeBaseMsat: policy.feeBaseMsat }],
    ),
  );
}
