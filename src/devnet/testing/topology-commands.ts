/** Declares how a test changes the nodes and channels of a mesh that runs. */
import type { ChannelInput, NodeInput, Topology } from '../topology/topology.ts';
import type { NodeName, TestNode } from './test-mesh.ts';

export interface TopologyCommands {
  /** Starts a new node, which has no channel yet. */
  addNode(node: NodeInput): Promise<TestNode>;
  /** Closes the node's channels by agreement, and ends it for good. */
  removeNode(node: NodeName): Promise<void>;
  /** Funds and opens a channel, and mines. Resolves once every node that runs can pay through it. */
  addChannel(channel: ChannelInput): Promise<void>;
  /** Closes all channels between two nodes by agreement, and mines the closing transactions. */
  removeChannel(a: NodeName, b: NodeName): Promise<void>;
  /** Returns the nodes and their open channels, with the balances and policies that they have now. */
  topology(): Promise<Topology>;
  /** Writes `topology()` to a file for `startMesh({ file })`: as JSON if the path ends in `.json`, else as YAML. */
  saveTopology(path: string): Promise<void>;
}
