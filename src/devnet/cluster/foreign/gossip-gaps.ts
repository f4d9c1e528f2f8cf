/** Compares what the nodes of a cluster have heard with the channels that they have. */
import type { Output } from '../../../sdk/client/client.ts';
import { isUsable } from '../../topology/site.ts';
import { distancesFrom } from '../../topology/ways.ts';

/** Holds what a node tells of itself and of the mesh. */
export interface View {
  readonly id: string;
  readonly channels: Output<'channels'>['channels'];
  readonly graph: Output<'graph'>;
}

/** Names a public channel by its id and by one of its ends, which has the channel's gossip first. */
export interface ChannelEnd {
  readonly channel: string;
  readonly owner: string;
}

/**
 * Returns for each node both ends of the channels that it does not know whole: with both policies, and the
 * announcements of both nodes. Only channels count from which gossip has a way to the node.
 */
export function gapsIn(views: readonly View[]): Map<string, ChannelEnd[]> {
  const arcs = views.flatMap(({ id, channels }) =>
    channels.filter(isUsable).map(({ nodeId }) => ({ from: id, to: nodeId })),
  );
  const ends = publicEnds(views);
  return new Map(
    views.map(({ id, graph }) => {
      const part = distancesFrom(id, arcs);
      const named = new Set(graph.nodes.filter(({ alias }) => alias !== undefined).map(({ nodeId }) => nodeId));
      const whole = graph.channels.filter(
        ({ node1, node2, policy1, policy2 }) => policy1 && policy2 && named.has(node1) && named.has(node2),
      );
      const known = new Set(whole.map(({ shortChannelId }) => shortChannelId));
      return [id, ends.filter(({ channel, owner }) => part.has(owner) && !known.has(channel))];
    }),
  );
}

/** Returns the ends of announced channels whose policy neither end has. eclair can lose even its own. */
export function unheardPolicies(views: readonly View[]): ChannelEnd[] {
  const heard = new Set<string>();
  for (const { id, graph } of views) {
    for (const { shortChannelId, node1, node2, policy1, policy2 } of graph.channels) {
      if (id !== node1 && id !== node2) continue;
      heard.add(shortChannelId);
      if (policy1 !== undefined) heard.add(`${shortChannelId} ${node1}`);
      if (policy2 !== undefined) heard.add(`${shortChannelId} ${node2}`);
    }
  }
  return publicEnds(views).filter(({ channel, owner }) => heard.has(channel) && !heard.has(`${channel} ${owner}`));
}

const publicEnds = (views: readonly View[]): ChannelEnd[] =>
  views.flatMap(({ id, channels }) =>
    channels
      .filter((each) => isUsable(each) && each.announced)
      .flatMap(({ shortChannelId: channel }) => (channel === undefined ? [] : [{ channel, owner: id }])),
  );
