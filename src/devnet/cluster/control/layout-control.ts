/** Adds nodes and channels to a mesh that runs, and takes them away. A subclass says how its nodes come and go. */
import { addChannel, assertOpenable } from '../../topology/add-channel.ts';
import { channelsBetween, channelsOfLeaver, closeChannels } from '../../topology/close-channels.ts';
import { asJoining, assertJoinable, equip } from '../../topology/newcomers.ts';
import { oneAtATime, type Site } from '../../topology/site.ts';
import { surveyTopology } from '../../topology/survey.ts';
import { withPresentPeers, type Topology, type TopologyChannel, type TopologyNode } from '../../topology/topology.ts';
import type { Traffic } from '../traffic.ts';
import type { ClusterControl } from './control.ts';

/** All methods reject with `ApiError` for a change that cannot be made now. */
export abstract class LayoutControl {
  readonly #control: ClusterControl;
  readonly #traffic: Traffic;
  readonly #inTurn = oneAtATime();

  constructor(control: ClusterControl, traffic: Traffic) {
    this.#control = control;
    this.#traffic = traffic;
  }

  abstract site(): Site;
  /** Returns what `keep` was given last. */
  protected abstract layout(): Topology;
  protected abstract keep(layout: Topology): void;
  /** Starts a node, and adds it to the list of nodes. */
  protected abstract enlist(node: TopologyNode): Promise<void>;
  /** Takes a node from the list. The result ends it. */
  protected abstract unlist(name: string): () => Promise<void>;

  survey(): Promise<Topology> {
    return this.#inTurn(() => surveyTopology(this.site()));
  }

  /** Takes the channels that the nodes have as the cluster's own, after a start from a saved file. */
  async adopt(): Promise<void> {
    this.#save(await this.survey());
  }

  /** Starts a node, and then adds its first channels. If one of them is impossible, the node is not started. */
  addNode(node: TopologyNode, first: readonly TopologyChannel[] = []): Promise<void> {
    const ends = first.flatMap(({ from, to }) => [from, to]);
    return this.#change(ends, () => this.#add({ nodes: [node], channels: first }));
  }

  /** Does the work of `addNode` at once. A lesson calls this, since all other changes are refused while it plays. */
  async join(node: TopologyNode, first: readonly TopologyChannel[]): Promise<void> {
    const [site, { nodes, channels }] = [this.site(), this.layout()];
    assertJoinable(site, node);
    for (const channel of first) assertOpenable(site, channel, node);
    await this.enlist(node);
    this.#save({ nodes: [...nodes, node], channels });
    await this.#control.heard();
    for (const channel of first) await this.#open(channel);
    await equip(this.site(), [node]);
  }

  removeNode(name: string): Promise<void> {
    return this.#change([name], async (site, { nodes, channels }) => {
      this.#control.assertNoStandby('removal', name);
      const closing = await channelsOfLeaver(site, name);
      const others = channels.filter(({ from, to }) => from !== name && to !== name);
      // The channels are saved as gone first, so that no random payment takes them, and no later run opens them again.
      this.#save({ nodes, channels: others });
      await closeChannels(site, closing);
      // The node leaves the list before it stops, so that nobody can start it again meanwhile.
      const end = this.unlist(name);
      this.#save({ nodes: withPresentPeers(nodes.filter((each) => each.name !== name)), channels: others });
      await end();
    });
  }

  addChannel(channel: TopologyChannel): Promise<void> {
    return this.#change([channel.from, channel.to], () => this.#add({ nodes: [], channels: [channel] }));
  }

  removeChannel(a: string, b: string): Promise<void> {
    return this.#change([a, b], async (site, { nodes, channels }) => {
      const closing = await channelsBetween(site, a, b);
      const isTheirs = ({ from, to }: TopologyChannel): boolean => [from, to].every((end) => end === a || end === b);
      this.#save({ nodes, channels: channels.filter((channel) => !isTheirs(channel)) });
      await closeChannels(site, closing);
    });
  }

  /** Adds at most one node, with its channels and the gateways that they need. */
  async #add(added: Topology): Promise<void> {
    const { nodes, channels } = asJoining(this.site(), added);
    const node = added.nodes.length === 0 ? undefined : nodes[0];
    for (const gateway of nodes.slice(added.nodes.length)) await this.join(gateway, []);
    if (node !== undefined) return this.join(node, channels);
    for (const channel of channels) await this.#open(channel);
  }

  async #open(channel: TopologyChannel): Promise<void> {
    const { nodes, channels } = this.layout();
    await addChannel(this.site(), channel);
    this.#save({ nodes, channels: [...channels, channel] });
  }

  /** Runs a change that needs the nodes of these names, after all changes before it. */
  #change(names: readonly string[], change: (site: Site, layout: Topology) => Promise<void>): Promise<void> {
    return this.#inTurn(() => this.#control.changing(names, () => change(this.site(), this.layout())));
  }

  #save(layout: Topology): void {
    this.keep(layout);
    this.#traffic.follow(layout);
    this.#control.layoutChanged(layout);
  }
}
