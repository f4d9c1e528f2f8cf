/** Declares what a test can do with a mesh. The nodes may share the test's process, or each have their own. */
import type { Client } from '../../sdk/client/client.ts';
import type { TestNetwork } from '../stand-ins/test-network.ts';
import type { ChainCommands } from './chain-commands.ts';
import type { HoldCommands } from './hold-commands.ts';
import type { LinkCommands } from './link-commands.ts';
import type { LndAccess } from './lnd-access.ts';
import type { TopologyCommands } from './topology-commands.ts';

/** A node's typed client, with what an app in another language needs to reach the same API. */
export interface TestNode extends Client {
  readonly name: string;
  readonly nodeId: string;
  readonly url: string;
  readonly token: string;
  /** lnd's API of the node. It stays the same through restarts and reverts. */
  readonly lnd: LndAccess;
}

/** A method takes a node by its name, or as the mesh gave it. */
export type NodeName = string | TestNode;

export interface NodeCommands {
  readonly nodes: readonly TestNode[];
  /** Returns the node of this name. Throws if the mesh has none. */
  node(name: string): TestNode;
  /** Ends a node as `kill -9` does. */
  kill(node: NodeName): Promise<void>;
  /** Ends a node in order. */
  shutDown(node: NodeName): Promise<void>;
  /** Starts a node again, and kills it first if it runs. Its URL and token stay. */
  restart(node: NodeName): Promise<void>;
}

/** All nodes and the chain were in this state together. Only the mesh that made it can go back to it. */
export interface Snapshot {
  readonly id: string;
}

export interface SnapshotCommands {
  snapshot(): Promise<Snapshot>;
  /** Takes all nodes and the chain back. A snapshot serves any number of times. */
  revert(snapshot: Snapshot): Promise<void>;
  /** Writes the mesh to a file, from which `startMesh({ from })` starts it again. */
  save(path: string): Promise<void>;
}

export interface TestMesh
  extends NodeCommands, TopologyCommands, ChainCommands, SnapshotCommands, LinkCommands, HoldCommands {
  /** In one process, the same seed and the same calls give the same journals. */
  readonly seed: string;
  /** A mesh on processes has a dashboard. Its link also names the mesh to `runnel cluster <verb> --cluster`. */
  readonly dashboard?: string;
  /** The stand-ins of a mesh with a graph. */
  readonly network?: TestNetwork;
  /** Lets the mesh run for this time. Virtual time passes as fast as the nodes can work. */
  wait(durationMs: number): Promise<void>;
  /** Restores links, ends a fee spike, starts the nodes that are down, and mines until nothing is under way. */
  settle(): Promise<void>;
  /** Returns what is wrong with a settled mesh, such as a millisatoshi that is missing. */
  faults(): Promise<string[]>;
  /** Returns what has happened, one line for each thing. */
  story(): string;
  /** Ends all nodes, and frees ports, files and memory. */
  stop(): Promise<void>;
}
