/** Runs a node of the cluster. */
import { rmSync } from 'node:fs';
import { isMultiaddr } from '../../common/input/peer-address.ts';
import type { Client } from '../../sdk/client/client.ts';
import type { Implementation } from './choices.ts';
import { DaemonProcess, type DaemonOptions } from './daemon-process.ts';
import { programFlags } from './foreign/mixed.ts';
import { detoursPath } from './links/link-end.ts';
import { endRestore, restoreFlags } from './lost-database.ts';
import type { ProcessGroup } from './process.ts';

export interface NodeProcessOptions extends DaemonOptions {
  /** The port for connections from Lightning nodes. With 0, any free port is used. */
  readonly lightningPort?: number;
  /** Further flags for the daemon, if that is Runnel's. */
  readonly flags?: readonly string[];
}

export class NodeProcess extends DaemonProcess<NodeProcessOptions> {
  #id: string | undefined;
  #lightningAddress: string | undefined;

  /**
   * Starts a node with the state in its data folder, or with a new one. Resolves once its API answers. Throws
   * `ProcessFailedError`.
   */
  static async start(group: ProcessGroup, options: NodeProcessOptions): Promise<NodeProcess> {
    const { name, port, lightningPort = 0, flags = [], implementation } = options;
    const listen = ['--listen', addressOf(port), '--lightning-listen', `127.0.0.1:${lightningPort}`];
    // The detours of an earlier run lead to a proxy that is gone.
    const detours = detoursPath(options.dataDir);
    rmSync(detours, { force: true });
    const warp = (): string[] => ['--nwc-clock-ahead-seconds', String(Math.round(group.warpedSeconds))];
    const own = (): string[] =>
      implementation === undefined
        ? [...listen, '--detours-file', detours, ...warp(), ...flags]
        : [...programFlags(implementation), '--port', String(lightningPort || port)];
    const node = new NodeProcess(group, options, () => ['--alias', name, ...own(), ...restoreFlags(options.dataDir)]);
    await node.restart();
    return node;
  }

  get id(): string {
    return this.started(this.#id);
  }

  /** Undefined for a node of Runnel. */
  get implementation(): Implementation | undefined {
    return this.options.implementation;
  }

  /** The address at which a node of Runnel reaches this one: a multiaddr, or host:port of another implementation. */
  get address(): string {
    return this.implementation === undefined ? addressOf(this.options.port) : this.started(this.#lightningAddress);
  }

  /** A node that still waits for its chain answers too, but does not listen for peers yet. */
  protected async lack(client: Client): Promise<string | undefined> {
    const { nodeId, addresses } = await client.getinfo();
    endRestore(this.options.dataDir);
    this.#id = nodeId;
    this.#lightningAddress = addresses.find((address) => !isMultiaddr(address));
    return addresses.length > 0 ? undefined : 'it waits for its chain';
  }
}

const addressOf = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`;
