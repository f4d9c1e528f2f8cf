import type { Client } from '../../sdk/client/client.ts';
import { assertUp, type ControlledNode } from '../cluster/control/controlled-node.ts';
import type { NodeState } from '../cluster/node-life.ts';
import { directClient } from '../testing/in-process/client.ts';
import { NodeLife } from '../testing/in-process/node-life.ts';
import { MeshError } from '../testing/mesh-error.ts';
import { memoryAddress } from '../testing/network/memory-link.ts';
import type { Mesh } from '../testing/simulated/mesh.ts';
import type { MeshNode } from '../testing/simulated/node.ts';
import type { TopologyNode } from '../topology/topology.ts';
import type { Timeline } from './timeline.ts';

/** A call neither moves the clock nor waits for the mesh, so a read leaves no trace. */
const NO_PACE: NodeLife['pace'] = { quiet: async () => {}, beginWaiting: () => () => {} };

/** Gives a simulated node the controls that a cluster has for a process. */
export class PlaygroundNode implements ControlledNode {
  readonly name: string;
  readonly id: string;
  readonly address: string;
  readonly api: ControlledNode['api'];
  readonly apiPort = 0;
  readonly client: Client;
  readonly settings: TopologyNode;
  readonly simulated: MeshNode;
  readonly #simulation: Mesh;
  readonly #timeline: Timeline;
  readonly #listeners = new Set<(state: NodeState) => void>();
  #life: NodeLife | undefined;

  constructor(settings: TopologyNode, simulation: Mesh, timeline: Timeline) {
    this.settings = settings;
    this.#simulation = simulation;
    this.#timeline = timeline;
    this.name = settings.name;
    this.simulated = simulation.named(this.name);
    this.id = this.simulated.nodeId;
    this.address = memoryAddress(this.id);
    this.api = { url: `/nodes/${this.name}`, token: '' };
    this.client = directClient(this.api.url, () => this.life);
  }

  get state(): NodeState {
    if (this.simulated.isReady) return 'up';
    return this.simulated.isUp ? 'starting' : 'down';
  }

  /** Answers the API. Throws `ApiError` unless the node is up. */
  get life(): NodeLife {
    assertUp(this);
    if (this.#life?.isOver === false) return this.#life;
    const world = { simulation: this.#simulation, pace: NO_PACE };
    return (this.#life = new NodeLife(world, this.simulated, { port: this.apiPort, url: this.api.url }));
  }

  onChange(listener: (state: NodeState) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  async restart(): Promise<void> {
    const { simulated } = this;
    const { problems } = this.#simulation;
    await this.stop();
    const known = problems.length;
    simulated.start();
    simulated.endListeners.add(() => this.#tell());
    this.#tell();
    await this.#timeline.when(() => this.state !== 'starting' || problems.length > known);
    if (this.state === 'starting') {
      simulated.crash();
      throw new MeshError('node_failed', problems.slice(known).join('\n'));
    }
    simulated.recovery = undefined;
    this.#tell();
  }

  stop(): Promise<void> {
    return this.simulated.stop();
  }

  async kill(): Promise<void> {
    this.simulated.crash();
  }

  /** The next start restores the channel backup. */
  loseDatabase(): void {
    this.simulated.recovery = { backup: this.simulated.backup ?? '' };
    this.simulated.loseData();
  }

  #tell(): void {
    for (const listener of this.#listeners) listener(this.state);
  }
}
