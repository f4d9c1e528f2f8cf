/** Adds nodes and channels to a cluster that runs, and takes them away. Its folder keeps each change for later runs. */
import { existsSync, rmSync } from 'node:fs';
import { ApiError } from '../../../api/errors.ts';
import type { Site } from '../../topology/site.ts';
import type { Topology, TopologyNode } from '../../topology/topology.ts';
import type { StartedCluster } from '../cluster.ts';
import { layoutOf } from '../layout.ts';
import type { NodeProcess } from '../node-process.ts';
import { portsForAnother } from '../settings.ts';
import { siteOf } from '../site.ts';
import type { Settings, StateFolder } from '../state.ts';
import type { Traffic } from '../traffic.ts';
import type { ClusterControl } from './control.ts';
import { assertUp } from './controlled-node.ts';
import { LayoutControl } from './layout-control.ts';

export interface TopologyControlOptions {
  readonly cluster: StartedCluster;
  readonly state: StateFolder;
  readonly control: ClusterControl;
  readonly traffic: Traffic;
  /** The value of `--base-port`. */
  readonly basePort?: number | undefined;
}

export class TopologyControl extends LayoutControl {
  readonly #options: TopologyControlOptions;

  constructor(options: TopologyControlOptions) {
    super(options.control, options.traffic);
    this.#options = options;
  }

  protected async enlist(node: TopologyNode): Promise<void> {
    const { cluster, state, basePort } = this.#options;
    // A node of Runnel gets its tower at its start.
    if (cluster.tower !== undefined && node.implementation === undefined) assertUp(cluster.tower);
    if (existsSync(state.dataDir(node.name))) {
      const hint = 'choose another name, or move that away';
      throw new ApiError('conflict', 'node_exists', `${state.dataDir(node.name)} exists`, { hint });
    }
    try {
      cluster.nodes.push(await cluster.startNode(node, await portsForAnother(this.#settings(), basePort)));
    } catch (error) {
      this.#deleteData(node.name);
      throw error;
    }
  }

  protected unlist(name: string): () => Promise<void> {
    const { nodes } = this.#options.cluster;
    const node = this.#process(name);
    nodes.splice(nodes.indexOf(node), 1);
    return async () => {
      await node.stop();
      this.#deleteData(name);
    };
  }

  protected layout(): Topology {
    return layoutOf(this.#settings());
  }

  #settings(): Settings {
    return this.#options.state.settings();
  }

  protected keep(layout: Topology): void {
    const { cluster, state } = this.#options;
    const options = cluster.nodes.map((node) => node.options);
    const ports = [...options.map(({ port }) => port), ...options.flatMap(({ lightningPort }) => lightningPort || [])];
    state.save({ ...this.#settings(), layout, ports });
  }

  #deleteData(name: string): void {
    for (const path of this.#options.state.pathsOf(name)) rmSync(path, { recursive: true, force: true });
  }

  #process(name: string): NodeProcess {
    const node = this.#options.cluster.nodes.find((each) => each.name === name);
    if (node === undefined) throw new RangeError(`no node ${name}`);
    return node;
  }

  site(): Site {
    const { cluster, control } = this.#options;
    const { nodes } = layoutOf(this.#settings());
    return {
      ...siteOf(cluster, nodes, (blocks) => control.chain.mine(blocks)),
      fund: async ({ name }, amountSat) => {
        await control.chain.faucet({ to: name, amountSat, confirm: false });
      },
    };
  }
}
