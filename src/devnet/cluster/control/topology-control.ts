/** Adds nodes and channels to a cluster that runs, and takes them away. Its folder keeps each change for later runs. */
import { existsSync, rmSync } from 'node:fs';
import { ApiError } from '../../../api/errors.ts';
import { addChannel, assertOpenable } from '../../topology/add-channel.ts';
import { channelsBetween, channelsOfLeaver, closeChannels } from '../../topology/close-channels.ts';
import { assertRoomFor, oneAtATime, type Site } from '../../topology/site.ts';
import { surveyTopology } from '../../topology/survey.ts';
import type { Topology, TopologyChannel, TopologyNode } from '../../topology/topology.ts';
import type { StartedCluster } from '../cluster.ts';
import { mendingGossip } from '../foreign/lost-gossip.ts';
import { waitForChain } from '../funding.ts';
import { layoutOf } from '../layout.ts';
import type { NodeProcess } from '../node-process.ts';
import { portsForAnother } from '../settings.ts';
import type { Settings, StateFolder } from '../state.ts';
import type { Traffic } from '../traffic.ts';
import { patienceMs, waitUntil } from '../wait.ts';
import type { ClusterControl } from './control.ts';
import { assertUp } from './proxy.ts';

export interface TopologyControlOptions {
  readonly cluster: StartedCluster;
  readonly state: StateFolder;
  readonly control: ClusterControl;
  readonly traffic: Traffic;
  /** The value of `--base-port`. */
  readonly basePort?: number | undefined;
}

/** All methods reject with `ApiError` for a change that cannot be made now. */
export class TopologyControl {
  readonly #options: TopologyControlOptions;
  readonly #inTurn = oneAtATime();

  constructor(options: TopologyControlOptions) {
    this.#options = options;
  }

  survey(): Promise<Topology> {
    return this.#inTurn(() => surveyTopology(this.site()));
  }

  /** Takes the channels that the nodes have as the cluster's own, after a start from a saved file. */
  async adopt(): Promise<void> {
    this.#save(await this.survey());
  }

  /** Starts a node, and then adds its first channels. If one of them is impossible, the node is not started. */
  async addNode(node: TopologyNode, first: readonly TopologyChannel[] = []): Promise<void> {
    const { cluster, state, control, basePort } = this.#options;
    await this.#change([], async (site, { nodes, channels }) => {
      assertRoomFor(site, node.name);
      // A node of Runnel gets its tower at its start.
      if (cluster.tower !== undefined && node.implementation === undefined) assertUp(cluster.tower);
      for (const channel of first) assertOpenable(site, channel, node);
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
      this.#save({ nodes: [...nodes, node], channels });
      await control.heard();
    });
    for (const channel of first) await this.addChannel(channel);
  }

  removeNode(name: string): Promise<void> {
    const { cluster } = this.#options;
    return this.#change([name], async (site, { nodes, channels }) => {
      const closing = await channelsOfLeaver(site, name);
      const others = channels.filter(({ from, to }) => from !== name && to !== name);
      // The channels are saved as gone first, so that no random payment takes them, and no later run opens them again.
      this.#save({ nodes, channels: others });
      await closeChannels(site, closing);
      const node = this.#process(name);
      // The node leaves the list before it stops, so that nobody can start it again meanwhile.
      cluster.nodes.splice(cluster.nodes.indexOf(node), 1);
      this.#save({ nodes: nodes.filter((each) => each.name !== name), channels: others });
      await node.stop();
      this.#deleteData(name);
    });
  }

  addChannel(channel: TopologyChannel): Promise<void> {
    return this.#change([channel.from, channel.to], async (site, { nodes, channels }) => {
      await addChannel(site, channel);
      this.#save({ nodes, channels: [...channels, channel] });
    });
  }

  removeChannel(a: string, b: string): Promise<void> {
    return this.#change([a, b], async (site, { nodes, channels }) => {
      const closing = await channelsBetween(site, a, b);
      const isTheirs = ({ from, to }: TopologyChannel): boolean => [from, to].every((end) => end === a || end === b);
      this.#save({ nodes, channels: channels.filter((channel) => !isTheirs(channel)) });
      await closeChannels(site, closing);
    });
  }

  /** Runs a change that needs the nodes of these names, after all changes before it. */
  #change(names: readonly string[], change: (site: Site, layout: Topology) => Promise<void>): Promise<void> {
    return this.#inTurn(() =>
      this.#options.control.changing(names, () => change(this.site(), layoutOf(this.#settings()))),
    );
  }

  #settings(): Settings {
    return this.#options.state.settings();
  }

  #save(layout: Topology): void {
    const { cluster, state, control, traffic } = this.#options;
    const options = cluster.nodes.map((node) => node.options);
    const ports = [...options.map(({ port }) => port), ...options.flatMap(({ lightningPort }) => lightningPort || [])];
    state.save({ ...this.#settings(), layout, ports });
    traffic.follow(layout);
    control.layoutChanged(layout);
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
      members: () =>
        cluster.nodes.map(({ name, id, client, state }) => {
          const settings = nodes.find((node) => node.name === name) ?? { name };
          return { name, id, client, settings, isUp: state === 'up' };
        }),
      connect: (from, to) => cluster.links.connect(this.#process(from.name), this.#process(to.name)),
      fund: async ({ name }, amountSat) => {
        await control.chain.faucet({ to: name, amountSat, confirm: false });
      },
      mine: async (blocks) => {
        await control.chain.mine(blocks);
        await waitForChain({ ...cluster, nodes: cluster.nodes.filter(({ state }) => state === 'up') });
      },
      until: (what, missing) =>
        waitUntil(
          what,
          patienceMs(cluster.nodes),
          mendingGossip(cluster.nodes, async () => missing()),
        ),
    };
  }
}
