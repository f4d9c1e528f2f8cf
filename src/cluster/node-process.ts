/** Runs a node of the cluster. */
import type { Client } from '../api/client.ts';
import { DaemonProcess, type DaemonOptions } from './daemon-process.ts';
import type { ProcessGroup } from './process.ts';

export interface NodeProcessOptions extends DaemonOptions {
  /** The port for connections from Lightning nodes. With 0, any free port is used. */
  readonly lightningPort?: number;
  /** Further flags for the daemon. */
  readonly flags?: readonly string[];
}

export class NodeProcess extends DaemonProcess<NodeProcessOptions> {
  #id: string | undefined;

  /**
   * Starts a node with the state in its data folder, or with a new one. Resolves once its API answers. Throws
   * `ProcessFailedError`.
   */
  static async start(group: ProcessGroup, options: NodeProcessOptions): Promise<NodeProcess> {
    const { name, port, lightningPort = 0, flags = [] } = options;
    const listen = ['--listen', addressOf(port), '--lightning-listen', `127.0.0.1:${lightningPort}`];
    const node = new NodeProcess(group, options, ['--alias', name, ...listen, ...flags]);
    await node.restart();
    return node;
  }

  get id(): string {
    return this.started(this.#id);
  }

  /** The multiaddr for the node's peers. */
  get address(): string {
    return addressOf(this.options.port);
  }

  /** A node that still waits for its chain answers too, but does not listen for peers yet. */
  protected async lack(client: Client): Promise<string | undefined> {
    const { nodeId, addresses } = await client.getinfo();
    this.#id = nodeId;
    return addresses.length > 0 ? undefined : 'it waits for its chain';
  }
}

const addressOf = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`;
