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
  const graphs = await Promise.all(nodes.map(({ client }) => client.graph()));
  // The owner's own graph may lack a policy as well, so every graph counts.
  const lost = graphs.flatMap(({ channels }) =>
    channels.flatMap(({ shortChannelId: channel, node1, node2, policy1, policy2 }) => [
      ...(policy1 === undefined ? [{ channel, owner: node1 }] : []),
      ...(policy2 === undefined ? [{ channel, owner: node2 }] : []),
    ]),
  );
  await Promise.all(
    nodes.flatMap((node) => {
      const own = new Set(lost.filter(({ owner }) => owner === node.id).map(({ channel }) => channel));
      return [...own].map((channel) => retellOne(node, channel));
    }),
  );
}

async function retellOne({ client }: Node, channel: string): Promise<void> {
  // A graph keeps a channel for a while after it was closed.
  const { channels: open } = await client.channels({ state: 'normal' });
  if (!open.some(({ shortChannelId }) => shortChannelId === channel)) return;
  // Without a new value, `setpolicy` only tells the policy.
  const [now] = (await client.setpolicy({ channel })).channels;
  if (now === undefined) return;
  const { feeBaseMsat } = now.policy;
  await client.setpolicy({ channel, feeBaseMsat: feeBaseMsat + 1n });
  await sleep(BETWEEN_UPDATES_MS);
  await client.setpolicy({ channel, feeBaseMsat });
}
