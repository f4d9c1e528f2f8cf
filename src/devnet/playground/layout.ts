import type { ClusterControl } from '../cluster/control/control.ts';
import { LayoutControl } from '../cluster/control/layout-control.ts';
import type { Traffic } from '../cluster/traffic.ts';
import { dualFundingOptions } from '../testing/in-process/node-options.ts';
import { COIN_SAT } from '../testing/simulated/mesh.ts';
import { openChannel } from '../topology/open.ts';
import type { Site } from '../topology/site.ts';
import { surveyTopology } from '../topology/survey.ts';
import { depthFor, topologyOf, type Topology, type TopologyNode } from '../topology/topology.ts';
import type { World } from './world.ts';

/** Says which nodes and channels the playground has. */
export class PlaygroundLayout extends LayoutControl {
  readonly #world: World;
  readonly #control: ClusterControl;
  /** No smaller mesh has the three hops of the first lesson. */
  #layout = topologyOf({
    channels: [
      ['alice', 'bob'],
      ['bob', 'carol'],
      ['carol', 'dave'],
    ],
  });

  constructor(world: World, control: ClusterControl, traffic: Traffic) {
    super(control, traffic);
    this.#world = world;
    this.#control = control;
  }

  /** Makes the first mesh. Its channels share their blocks, which is faster than to add one after the other. */
  async build(say: (text: string) => void): Promise<void> {
    const world = this.#world;
    const { nodes, channels } = this.#layout;
    for (const node of nodes) {
      say(`Starting ${node.name}`);
      await world.add(node);
    }
    await this.#endow(nodes);
    for (const channel of channels) {
      say(`Opening a channel from ${channel.from} to ${channel.to}`);
      const [from, to] = [world.node(channel.from), world.node(channel.to)];
      await world.connect(from, to);
      await openChannel(from, to, channel);
    }
    say('Confirming the channels');
    await this.site().mine(depthFor(nodes));
    await this.adopt();
  }

  /** A read must not wait in line with the changes, since it would delay the next one, and a replay would not. */
  override survey(): Promise<Topology> {
    return surveyTopology(this.site());
  }

  site(): Site {
    const world = this.#world;
    const { chain } = this.#control;
    return {
      members: () =>
        world.nodes.map(({ name, id, client, settings, state }) => ({
          name,
          id,
          client,
          settings,
          isUp: state === 'up',
        })),
      connect: (from, to) => world.connect(from, to),
      restart(name, added) {
        const node = world.node(name);
        node.simulated.options = { ...node.simulated.options, ...dualFundingOptions(node.settings, added) };
        return node.restart();
      },
      fund: async ({ name }, amountSat) => void (await chain.faucet({ to: name, amountSat, confirm: false })),
      async mine(blocks) {
        await chain.mine(blocks);
        await world.catchUp();
      },
      until: world.timeline.until,
    };
  }

  layout(): Topology {
    return this.#layout;
  }

  protected keep(layout: Topology): void {
    this.#layout = layout;
  }

  protected enlist(node: TopologyNode): Promise<void> {
    return this.#world.add(node);
  }

  protected unlist(name: string): () => Promise<void> {
    const { nodes } = this.#world;
    const node = this.#world.node(name);
    nodes.splice(nodes.indexOf(node), 1);
    return () => node.stop();
  }

  /** Gives each wallet a coin for a channel, and one that stays free for fees. */
  #endow(nodes: readonly TopologyNode[]): Promise<void> {
    const { simulation } = this.#world;
    const scripts = [...nodes, ...nodes].map(({ name }) => simulation.named(name).node.wallet.newAddress().script);
    simulation.chain.fund(scripts.map((script) => ({ script, amountSat: COIN_SAT })));
    return this.#world.catchUp();
  }
}
