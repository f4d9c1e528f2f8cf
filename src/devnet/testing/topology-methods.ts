/** Gives both kinds of mesh their methods for the topology: it checks what a test passes, and names the nodes. */

import { formatSat } from '../../common/amounts.ts';
import { isNodeId } from '../topology/fields.ts';
import {
  channelSchema,
  checked,
  nodeSchema,
  type Topology,
  type TopologyChannel,
  type TopologyNode,
} from '../topology/topology.ts';
import { platform } from './in-process/platform.ts';
import type { NodeName, TestNode } from './test-mesh.ts';
import type { TopologyCommands } from './topology-commands.ts';

export interface TopologyChanges {
  addNode(node: TopologyNode): Promise<void>;
  removeNode(name: string): Promise<void>;
  addChannel(channel: TopologyChannel): Promise<void>;
  removeChannel(a: string, b: string): Promise<void>;
  survey(): Promise<Topology>;
}

export function topologyMethods(
  changes: TopologyChanges,
  nodeOf: (node: NodeName) => TestNode,
  tell: (line: string) => void,
): TopologyCommands {
  return {
    async addNode(input) {
      const node = checked(nodeSchema, input);
      tell(`${node.name} is added`);
      await changes.addNode(node);
      return nodeOf(node.name);
    },
    async removeNode(node) {
      const { name } = nodeOf(node);
      tell(`${name} is removed`);
      await changes.removeNode(name);
    },
    async addChannel(input) {
      const channel = checked(channelSchema, input);
      const [from, to] = [channel.from, channel.to].map((end) => (isNodeId(end) ? end : nodeOf(end).name));
      tell(`${from} adds a channel of ${formatSat(channel.capacitySat)} with ${to}`);
      await changes.addChannel(channel);
    },
    async removeChannel(a, b) {
      const names = [nodeOf(a).name, nodeOf(b).name] as const;
      tell(`the channels of ${names.join(' and ')} are removed`);
      await changes.removeChannel(...names);
    },
    topology: () => changes.survey(),
    saveTopology: async (path) => platform.writeTopology(path, await changes.survey()),
  };
}
