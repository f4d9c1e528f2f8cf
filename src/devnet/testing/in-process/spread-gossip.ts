import type { Node } from '../../../features/all/node.ts';
import { defaultAnnouncerTimes } from '../../../lightning/gossip/announcer-times.ts';
import type { MeshHost } from './host.ts';

/**
 * Resolves when each node knows what its peers know of the graph. A broadcast that overtakes the one it builds on is
 * lost, and the node would ask for it only minutes later.
 */
export async function spreadGossip(host: {
  readonly simulation: Pick<MeshHost['simulation'], 'nodes' | 'outcome'>;
  quiet(): Promise<void>;
}): Promise<void> {
  const { simulation } = host;
  const nodes = simulation.nodes.filter(({ isReady }) => isReady).map(({ node }) => node);
  for (let before = -1; ;) {
    await host.quiet();
    const known = new Map(nodes.map((node) => [node, factsOf(node)]));
    const total = [...known.values()].reduce((sum, facts) => sum + facts.size, 0);
    if (total <= before) return;
    before = total;
    const syncs = [...known].flatMap(([node, own]) => {
      const [teacher] =
        [...known].find(([peer, facts]) => node.peers.isUp(peer.nodeId) && [...facts].some((fact) => !own.has(fact))) ??
        [];
      return teacher === undefined ? [] : [node.gossip.syncWith(teacher.nodeId)];
    });
    if (syncs.length === 0) return;
    // A link may break meanwhile, if the test has made it so.
    await simulation.outcome(Promise.allSettled(syncs));
  }
}

/**
 * Resolves once channels that are back may be routed through again. A node that has announced a channel as disabled
 * takes that back only after a delay.
 */
export async function waitForEnabling(host: MeshHost): Promise<void> {
  const { simulation } = host;
  if (!simulation.nodes.some((each) => each.isReady && hasDisabled(each.node))) return;
  await simulation.runFor(defaultAnnouncerTimes.enableDelayMs);
  await host.quiet();
}

/** Tells whether a channel that the node can use is disabled in its graph. */
function hasDisabled({ channels, graph }: Node): boolean {
  return [...channels.all()].some(
    ({ isUsable, data: { shortChannelId } }) =>
      isUsable &&
      shortChannelId !== undefined &&
      ([0, 1] as const).some((side) => graph.policy(shortChannelId, side)?.disabled),
  );
}

/** Names each policy and each node's announcement that a node has heard. */
function factsOf({ graph, gossip }: Node): Set<string> {
  const channels = [...gossip.store.channels()].flatMap(([scid]) => graph.channel(scid) ?? []);
  const policies = channels.flatMap(({ shortChannelId: scid }) =>
    ([0, 1] as const).filter((side) => graph.policy(scid, side) !== undefined).map((side) => `${scid}/${side}`),
  );
  const ends = new Set(channels.flatMap(({ nodeId1, nodeId2 }) => [nodeId1, nodeId2]));
  return new Set([...policies, ...[...ends].filter((id) => gossip.store.nodeAnnouncement(id) !== undefined)]);
}
