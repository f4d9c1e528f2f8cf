/** Collects the channels of a graph file, under the ids that the file gives them. */
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { InputError } from '../../../common/input/errors.ts';
import { ChannelGraph } from '../../../lightning/routing/graph/channel-graph.ts';
import { directionOf } from '../../../lightning/routing/graph/channel.ts';
import type { ChannelEntry } from './entries.ts';

export const MAX_GRAPH_CHANNELS = 1_000_000;

/** The methods throw `InputError`. */
export class GraphFile {
  readonly graph = new ChannelGraph();
  readonly aliases = new Map<NodeId, string>();

  addChannel({ shortChannelId, ends: [a, b], capacityMsat, policies, isOneDirection }: ChannelEntry): void {
    const { graph } = this;
    const refuse = (what: string): never => {
      throw new InputError('invalid_value', `channel ${formatScid(shortChannelId)} ${what}`);
    };
    if (a === b) refuse('has the same node at both ends');
    const direction = directionOf(a, b);
    const [nodeId1, nodeId2] = direction === 0 ? [a, b] : [b, a];
    if (!graph.addChannel({ shortChannelId, nodeId1, nodeId2, capacityMsat, usable: true })) {
      const known = graph.channel(shortChannelId);
      if (known?.nodeId1 !== nodeId1 || known.nodeId2 !== nodeId2)
        refuse('is listed with two different pairs of nodes');
      if (isOneDirection !== true || graph.policy(shortChannelId, direction) !== undefined) refuse('is listed twice');
    }
    if (graph.channelCount > MAX_GRAPH_CHANNELS) refuse(`is beyond the limit of ${MAX_GRAPH_CHANNELS} channels`);
    if (policies[0] !== undefined) graph.applyUpdate(shortChannelId, direction, policies[0]);
    if (policies[1] !== undefined) graph.applyUpdate(shortChannelId, directionOf(b, a), policies[1]);
  }

  addAlias(nodeId: NodeId, alias: string): void {
    // No more than 32 bytes are used (BOLT 7, "The `node_announcement` Message"). A slice would keep the whole text.
    this.aliases.set(nodeId, alias.length > 32 ? Array.from(alias.slice(0, 64)).slice(0, 32).join('') : alias);
    if (this.aliases.size > 2 * MAX_GRAPH_CHANNELS)
      throw new InputError('invalid_value', `expected at most ${2 * MAX_GRAPH_CHANNELS} nodes`);
  }
}
