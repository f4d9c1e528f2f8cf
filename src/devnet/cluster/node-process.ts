/** Runs a node of the cluster. */
import { rmSync } from 'node:fs';
import { isMultiaddr, multiaddrOf, withLoopback } from '../../common/input/peer-address.ts';
import type { Client } from '../../sdk/client/client.ts';
import type { Implementation } from './choices.ts';
import { DaemonProcess, type ApiPlace, type DaemonOptions } from './daemon-process.ts';
import { programFlags } from './foreign/mixed.ts';
import { detoursPath } from './links/link-end.ts';
import { readLndDetails, type LndDetails } from './lnd-api.ts';
import { endRestore, restoreFlags } from './lost-database.ts';
import type { NodeState } from './node-life.ts';
import type { ProcessGroup } from './process.ts';
import type { Sharing } from './sharing/sharing.ts';

export interface NodeProcessOptions extends DaemonOptions {
  /** The port for connections from Lightning nodes. With 0, any free port is used. */
  readonly lightningPort?: number;
  /** Further flags for the daemon, if that is Runnel's. */
  readonly flags?: readonly string[];
  /** A standby has the alias of its node. By default the alias is the name. */
  readonly alias?: string | undefined;
  /** True if the flags turn lnd's API on. */
  readonly servesLnd?: boolean;
  readonly sharing?: Pick<Sharing, 'host' | 'listenHost'> | undefined;
}

export class NodeProcess extends DaemonProcess<NodeProcessOptions> {
  #id: string | undefined;
  #addedFlags: readonly string[] = [];
  #lightningAddress: string | undefined;
  #leader: NodeProcess = this;
  #unfollow: (() => void) | undefined;
  readonly #listeners = new Set<(state: NodeState) => void>();

  /**
   * Starts a node with the state in its data folder, or with a new one. Resolves once its API answers. Throws
   * `ProcessFailedError`.
   */
  static async start(group: ProcessGroup, options: NodeProcessOptions): Promise<NodeProcess> {
    const { name, alias = name, port, lightningPort = 0, flags = [], implementation } = options;
    const listen = [...meshFlags(port, options.sharing), '--lightning-listen', `127.0.0.1:${lightningPort}`];
    // The detours of an earlier run lead to a proxy that is gone.
    const detours = detoursPath(options.dataDir);
    rmSync(detours, { force: true });
    const warp = (): string[] => ['--nwc-clock-ahead-seconds', String(Math.round(group.warpedSeconds))];
    const own = (): string[] =>
      implementation === undefined
        ? [...listen, '--detours-file', detours, ...warp(), ...flags, ...node.#addedFlags]
        : [...programFlags(implementation), '--port', String(lightningPort || port)];
    const node: NodeProcess = new NodeProcess(group, options, () => [
      '--alias',
      alias,
      ...own(),
      ...restoreFlags(options.dataDir),
    ]);
    await node.restart();
    return node;
  }

  /** Restarts the daemon. It has these further flags until the next call. */
  restartWith(flags: readonly string[]): Promise<void> {
    this.#addedFlags = flags;
    return this.restart();
  }

  get id(): string {
    return this.started(this.#id);
  }

  /**
   * The daemon that runs this node: this one, or a standby that has taken over. `state`, `api`, `client` and `address` are
   * the leader's, while `kill`, `stop` and `restart` always concern this daemon.
   */
  get leader(): NodeProcess {
    return this.#leader;
  }

  set leader(daemon: NodeProcess) {
    const tell = (): void => this.#listeners.forEach((listener) => listener(this.state));
    this.#unfollow?.();
    this.#leader = daemon;
    this.#unfollow = daemon === this ? undefined : daemon.onChange(tell);
    tell();
  }

  override get state(): NodeState {
    return this.#leader === this ? super.state : this.#leader.state;
  }

  override get api(): ApiPlace {
    return this.#leader === this ? super.api : this.#leader.api;
  }

  override get client(): Client {
    return this.#leader.ownClient;
  }

  /** The client of this daemon, whether it leads or not. */
  get ownClient(): Client {
    return super.client;
  }

  /** Also calls `listener` when another daemon leads, since the node's events come from there then. */
  override onChange(listener: (state: NodeState) => void): () => void {
    const end = super.onChange((state) => {
      if (this.#leader === this) listener(state);
    });
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
      end();
    };
  }

  get servesLnd(): boolean {
    return this.options.servesLnd === true;
  }

  /** Where programs for lnd reach the node, if it serves their API. */
  get lnd(): LndDetails | undefined {
    return this.servesLnd ? readLndDetails(this.#leader.options.dataDir) : undefined;
  }

  get standsFor(): string | undefined {
    return this.options.gateway?.standsFor;
  }

  /** Undefined for a node of Runnel. */
  get implementation(): Implementation | undefined {
    return this.options.implementation;
  }

  /** The address at which a node of Runnel reaches this one: a multiaddr, or host:port of another implementation. */
  get address(): string {
    return this.implementation === undefined
      ? addressOf(this.#leader.options.port)
      : this.started(this.#lightningAddress);
  }

  /** A node that still waits for its chain answers too, but does not listen for peers yet. A standby never does. */
  protected async lack(client: Client): Promise<string | undefined> {
    const { nodeId, addresses, failover } = await client.getinfo();
    endRestore(this.options.dataDir);
    this.#id = nodeId;
    this.#lightningAddress = addresses.find((address) => !isMultiaddr(address));
    if (addresses.length > 0 || (failover?.role === 'standby' && failover.leader !== undefined)) return undefined;
    return failover?.problem ?? 'it waits for its chain';
  }
}

const addressOf = (port: number): string => multiaddrOf('127.0.0.1', port);

function meshFlags(port: number, sharing: NodeProcessOptions['sharing']): string[] {
  if (sharing === undefined) return ['--listen', addressOf(port)];
  const at = (host: string): string =>
    withLoopback(host)
      .map((each) => multiaddrOf(each, port))
      .join();
  return [
    `--listen=${at(sharing.listenHost)}`,
    `--announce=${at(sharing.host)}`,
    '--shared-cluster',
    // A guest as a relay would lead around the links that the cluster delays or cuts.
    '--relay-count=0',
    // The BOLT 8 port is on loopback, where a guest would dial its own machine.
    '--lightning-unlisted',
  ];
}
