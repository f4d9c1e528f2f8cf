/**
 * Brings the nodes of a mixed cluster the gossip that they have missed. Other implementations lose some when all
 * channels are announced at once, and few ask again: eclair passes a message on only to the peers that have asked by
 * then, Core Lightning asks late after its start, and lnd drops a policy that comes while it announces the channel.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { NetworkError } from '../../../lightning/network/errors.ts';
import type { NodeProcess } from '../node-process.ts';
import { forEachLimited } from '../wait.ts';
import { gapsIn, unheardPolicies } from './gossip-gaps.ts';
import { bringGossip, fetchGossip, type Host } from './gossip-visit.ts';

/** Gossip that has not reached a node within this time counts as lost. It crosses four hops in about two seconds. */
const PATIENCE_MS = 2_500;
const VISITS_AT_ONCE = 4;
/** The timestamps of channel_update count seconds, and each must be later than the one before. */
const BETWEEN_UPDATES_MS = 1_100;

type Node = Pick<NodeProcess, 'id' | 'client' | 'state' | 'implementation' | 'options'>;
type Probe = () => Promise<string | undefined>;

/** Returns a probe for `waitUntil` that also brings lost gossip, if any node is of another implementation. */
export function mendingGossip(nodes: readonly Node[], probe: Probe): Probe {
  if (nodes.every(({ implementation }) => implementation === undefined)) return probe;
  let dueAt = performance.now() + PATIENCE_MS;
  return async () => {
    const missing = await probe();
    if (missing !== undefined && performance.now() > dueAt) {
      await bringLost(nodes.filter(({ state }) => state === 'up'));
      dueAt = performance.now() + PATIENCE_MS;
    }
    return missing;
  };
}

async function bringLost(nodes: readonly Node[]): Promise<void> {
  const views = await Promise.all(
    nodes.map(async ({ id, client }) => ({ id, ...(await client.channels()), graph: await client.graph() })),
  );
  await Promise.all(
    unheardPolicies(views).flatMap(({ channel, owner }) =>
      nodes.filter(({ id }) => id === owner).map(({ client }) => repeatPolicy(client, channel)),
    ),
  );
  const gaps = gapsIn(views);
  const lost = [...gaps.values()].flat();
  const fetched = new Map<string, Uint8Array[]>();
  await visitEach(nodes, async (host) => {
    const own = new Set(lost.filter(({ owner }) => owner === host.id).map(({ channel }) => channel));
    if (own.size > 0) fetched.set(host.id, await fetchGossip(host, [...own]));
  });
  await visitEach(nodes, async (host) => {
    const owners = new Set(gaps.get(host.id)?.map(({ owner }) => owner));
    const gossip = [...owners].flatMap((owner) => fetched.get(owner) ?? []);
    if (gossip.length > 0) await bringGossip(host, gossip);
  });
}

/** Has a node announce a policy again. Nodes ignore one that stays the same, so it is changed and changed back. */
async function repeatPolicy(client: Node['client'], channel: string): Promise<void> {
  // Without a new value, `setpolicy` changes nothing, and tells the policy.
  const [now] = (await client.setpolicy({ channel })).channels;
  if (now === undefined) return;
  const { feeBaseMsat } = now.policy;
  await client.setpolicy({ channel, feeBaseMsat: feeBaseMsat + 1n });
  await sleep(BETWEEN_UPDATES_MS);
  await client.setpolicy({ channel, feeBaseMsat });
}

/** A visit that fails is left to the next round. */
function visitEach(nodes: readonly Node[], visit: (host: Host) => Promise<void>): Promise<void> {
  return forEachLimited(nodes, VISITS_AT_ONCE, async ({ id, options: { port, lightningPort } }) => {
    await visit({ id, port: lightningPort || port }).catch((error: unknown) => {
      if (!(error instanceof NetworkError)) throw error;
    });
  });
}
