import { ConnectionError } from '../../../api/errors.ts';
import type { TopologyNode } from '../../topology/topology.ts';
import type { TestNode } from '../test-mesh.ts';
import { directClient } from './client.ts';
import { NodeLife, type World } from './node-life.ts';
import { platform } from './platform.ts';

/** What a node is made from, beside its data. */
export interface Identity {
  readonly settings: TopologyNode;
  /** The 24 words of its seed. */
  readonly words: string;
}

/** Holds what stays of a node through restarts and reverts: its client, its URL and its token. */
export class Member {
  readonly #name: string;
  /** Gives undefined while the node is removed. */
  readonly #worldNow: () => World | undefined;
  /** Other users of the machine can reach the port, so the token does not follow from the seed. */
  readonly #token = platform.newToken();
  readonly #port = platform.openPort(this.#token, () => this.#lifeNow());
  #life: NodeLife | undefined;
  #client: TestNode | undefined;
  #identity: Identity;
  #nodeId = '';

  constructor(identity: Identity, worldNow: () => World | undefined) {
    this.#name = identity.settings.name;
    this.#identity = identity;
    this.#worldNow = worldNow;
  }

  /** Resolves when the node has its port. */
  get opened(): Promise<void> {
    return this.#port.opened;
  }

  get identity(): Identity {
    return this.#identity;
  }

  /** A node that was removed may come back under its name, with other settings or keys. */
  become(identity: Identity, nodeId: string): void {
    if (nodeId !== this.#nodeId) this.#client = undefined;
    this.#identity = identity;
    this.#nodeId = nodeId;
  }

  get client(): TestNode {
    const { url } = this.#port;
    const lifeNow = (): NodeLife => {
      const life = this.#lifeNow();
      if (life !== undefined) return life;
      const hint = `mesh.restart('${this.#name}') starts it, unless it was removed or the mesh has stopped`;
      throw new ConnectionError('unreachable', url, `no node answers at ${url}: ${this.#name} is down`, { hint });
    };
    return (this.#client ??= {
      ...directClient(url, lifeNow),
      name: this.#name,
      nodeId: this.#nodeId,
      url,
      token: this.#token,
    });
  }

  close(): Promise<void> {
    return this.#port.close();
  }

  #lifeNow(): NodeLife | undefined {
    if (this.#life?.isOver === false) return this.#life;
    const world = this.#worldNow();
    if (world === undefined) return undefined;
    const simulated = world.simulation.nodes.find(({ name }) => name === this.#name);
    return (this.#life = simulated?.isUp === true ? new NodeLife(world, simulated, this.#port) : undefined);
  }
}
