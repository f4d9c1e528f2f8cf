/** Runs a cluster for a test. Its processes and its folder end with `stop`, or with the test's process. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { systemClock } from '../../../common/runtime/clock.ts';
import { createClient } from '../../../sdk/client/client.ts';
import { NoBitcoindError, findBitcoind } from '../../cluster/bitcoind.ts';
import type { ChainKind, MempoolKind } from '../../cluster/choices.ts';
import { choosePorts, startCluster, type StartedCluster } from '../../cluster/cluster.ts';
import type { ControlMessage } from '../../cluster/control/contract.ts';
import type { ClusterControl } from '../../cluster/control/control.ts';
import { startDashboard, type Dashboard } from '../../cluster/dashboard.ts';
import { chainFor, implementationsOf } from '../../cluster/foreign/mixed.ts';
import { edgesOf } from '../../cluster/layout.ts';
import type { NodeProcess } from '../../cluster/node-process.ts';
import { connectAll } from '../../cluster/open-channels.ts';
import { ProcessGroup } from '../../cluster/process.ts';
import { programPath } from '../../cluster/programs.ts';
import { resume } from '../../cluster/snapshots/resume.ts';
import { nodesOf, unpack, type SavedMesh } from '../../cluster/snapshots/unpack.ts';
import { StateFolder } from '../../cluster/state.ts';
import { Traffic } from '../../cluster/traffic.ts';
import type { NetworkPlan } from '../../stand-ins/saved.ts';
import { withoutGraph, type Topology } from '../../topology/topology.ts';
import { withLndAccess, type LndAccess } from '../lnd-access.ts';
import { MeshError } from '../mesh-error.ts';
import { HashSeeded } from '../seeded.ts';
import { Story } from '../simulated/story.ts';
import type { NodeName, TestNode } from '../test-mesh.ts';

export interface ProcessOptions {
  readonly seed: string;
  /** The default is the embedded chain, or a bitcoind if another implementation takes part. */
  readonly chain: ChainKind | undefined;
  readonly mempool?: MempoolKind | undefined;
  readonly lndApi?: boolean | undefined;
  readonly network?: NetworkPlan | undefined;
  /** Further flags for the nodes' daemons. */
  readonly flags?: readonly string[];
}

/** An event's line in the story is cut after so many characters. */
const MAX_EVENT_LENGTH = 300;

export class ProcessHost {
  readonly seed: string;
  readonly state: StateFolder;
  /** The processes that ended although nobody asked them to. */
  readonly crashes: string[] = [];
  readonly #story = new Story(systemClock);
  readonly #group = new ProcessGroup((child) => {
    this.tell(`${child.name} ${child.how}`);
    if (!child.hasStopped) this.crashes.push(child.failure().message);
  });
  readonly #janitor: ChildProcess;
  readonly #clients = new WeakMap<NodeProcess, TestNode>();
  #cluster: StartedCluster | undefined;
  #dashboard: Dashboard | undefined;
  #traffic: Traffic | undefined;
  #stopped: Promise<void> | undefined;

  private constructor(seed: string, janitor: string) {
    this.seed = seed;
    this.state = new StateFolder(undefined);
    // The janitor has a group of its own, so that Ctrl-C does not end it.
    this.#janitor = spawn(process.execPath, [janitor, this.state.path], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
  }

  /** Resolves once the channels can be used. Nothing is left if it rejects. */
  static async start(origin: Topology | SavedMesh, options: ProcessOptions): Promise<ProcessHost> {
    const chain = chainFor('image' in origin ? [] : implementationsOf(origin.nodes), options.chain);
    if (chain === 'bitcoind' && options.mempool !== undefined)
      throw new MeshError('invalid_options', 'a bitcoind has its own mempool rules: leave mempool out');
    if (chain === 'bitcoind' && findBitcoind() === undefined) throw new NoBitcoindError();
    const host = new ProcessHost(options.seed, programPath('janitor'));
    try {
      await host.#bringUp(origin, chain, options);
      return host;
    } catch (error) {
      await host.stop();
      throw error;
    }
  }

  get cluster(): StartedCluster {
    return this.#running(this.#cluster);
  }

  get dashboard(): Dashboard {
    return this.#running(this.#dashboard);
  }

  get control(): ClusterControl {
    return this.dashboard.control;
  }

  get nodes(): TestNode[] {
    return (this.#cluster?.nodes ?? []).map(({ name }) => this.node(name));
  }

  node(node: NodeName): TestNode {
    const name = typeof node === 'string' ? node : node.name;
    const all = this.#cluster?.nodes ?? [];
    const daemon = all.find((each) => each.name === name || each.standsFor === name);
    if (daemon === undefined) {
      const names = all.map((each) => each.name).join(', ');
      throw new MeshError('node_unknown', `the mesh has no node ${name}: it has ${names}`);
    }
    const client =
      this.#clients.get(daemon) ??
      withLndAccess({ ...createClient(daemon.api), ...daemon.api, name: daemon.name, nodeId: daemon.id }, () =>
        lndAccessOf(daemon),
      );
    this.#clients.set(daemon, client);
    return client;
  }

  tell(line: string): void {
    this.#story.add(() => line);
  }

  story(): string {
    return this.#story.text();
  }

  /** May be called more than once. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #bringUp(
    origin: Topology | SavedMesh,
    chain: ChainKind,
    { flags = [], mempool, lndApi, network }: ProcessOptions,
  ): Promise<void> {
    const { seed, state } = this;
    const group = this.#group;
    const layout = 'image' in origin ? nodesOf(origin) : (network?.withGateways ?? withoutGraph)(origin);
    const ports = await choosePorts(layout.nodes.length, []);
    const settings = { nodes: layout.nodes.length, topology: 'mesh', layout, seed, chain, ports } as const;
    state.save(settings);
    if ('image' in origin) await unpack(origin, { group, state, kind: chain, mempool });
    const cluster = (this.#cluster = await startCluster({ group, state, settings, flags, mempool, lndApi, network }));
    const traffic = (this.#traffic = new Traffic(cluster.nodes, new HashSeeded(`${seed} traffic`)));
    traffic.follow(layout);
    const dashboard = (this.#dashboard = await startDashboard({
      cluster,
      edges: edgesOf(layout),
      traffic,
      blockIntervalSeconds: 0,
      port: 0,
      logPath: state.logPath('dashboard'),
      say: (text) => this.tell(text),
      changeable: { cluster, state },
    }));
    dashboard.control.subscribe((message) => this.#note(message));
    dashboard.control.setReady();
    if (!('image' in origin)) return connectAll(cluster, layout, (text) => this.tell(text));
    await resume(origin, cluster, dashboard);
    for (const { isUp, settings: node } of origin.image.nodes)
      if (!isUp) await dashboard.control.command(node.name, 'stop');
  }

  #note(message: ControlMessage): void {
    if (!('event' in message) || message.event.type === 'block') return;
    const { type, timeMs: _inTheMargin, ...fields } = message.event;
    this.#story.add(() => `${message.node}: ${type} ${JSON.stringify(fields)}`.slice(0, MAX_EVENT_LENGTH));
  }

  /** The nodes are killed, since their data is deleted anyway. */
  async #stop(): Promise<void> {
    this.#traffic?.set(0);
    this.#group.killNow();
    await this.#group.stop();
    await this.#dashboard?.close();
    this.state.close({ leave: false });
    if (this.#janitor.kill('SIGKILL')) await once(this.#janitor, 'exit');
  }

  #running<Part>(part: Part | undefined): Part {
    if (part !== undefined && this.#stopped === undefined) return part;
    throw new MeshError('mesh_stopped', 'this mesh has stopped: start another with startMesh');
  }
}

function lndAccessOf({ name, lnd }: NodeProcess): LndAccess {
  if (lnd === undefined)
    throw new MeshError('lnd_api_off', `${name} does not serve lnd's API: on processes, start with { lndApi: true }`);
  return {
    socket: lnd.grpc,
    rest: lnd.rest,
    cert: lnd.cert.base64,
    macaroon: lnd.macaroons.admin.hex,
  };
}
