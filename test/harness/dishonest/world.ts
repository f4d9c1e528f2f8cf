import { clearInterval, setInterval } from 'node:timers';
import { vi } from 'vitest';
import type { Msat } from '../../../protocols/units.ts';
import type { MeshHost } from '../../../src/devnet/testing/in-process/host.ts';
import { startInProcess } from '../../../src/devnet/testing/in-process/mesh.ts';
import type { MeshImage } from '../../../src/devnet/testing/mesh-image.ts';
import { START_MS } from '../../../src/devnet/testing/simulated/chain.ts';
import type { TestMesh, TestNode } from '../../../src/devnet/testing/test-mesh.ts';
import { settled } from '../../../src/devnet/testing/virtual-clock.ts';
import { topologyOf } from '../../../src/devnet/topology/topology.ts';

/**
 * The nodes of a buyer and a seller, with a Lightning channel between them. Each seed begins with the same state.
 * Paywall and payer read the system's clock, so that is faked and follows the clock of the nodes.
 */
export class World {
  readonly mesh: TestMesh;
  readonly host: MeshHost;
  readonly buyer: TestNode;
  readonly seller: TestNode;
  #image: MeshImage | undefined;

  private constructor(mesh: TestMesh, host: MeshHost) {
    this.mesh = mesh;
    this.host = host;
    this.buyer = mesh.node('buyer');
    this.seller = mesh.node('seller');
  }

  static async start(): Promise<World> {
    const topology = topologyOf({ channels: [['buyer', 'seller', 4_000_000n]] });
    const { mesh, host } = await startInProcess(topology, { seed: 'dishonest', date: START_MS });
    return new World(mesh, host);
  }

  /** Plays one seed. The first call fixes the state that all begin with. */
  async afresh<Result>(play: () => Promise<Result>): Promise<Result> {
    await this.host.restore((this.#image ??= await this.host.halt()));
    const now = this.host.simulation.clock.now();
    vi.useFakeTimers({ now, toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date'] });
    // Time passes only where a move says so, but timers that are due must run.
    const due = setInterval(() => vi.advanceTimersByTime(0), 1);
    try {
      return await play();
    } finally {
      clearInterval(due);
      vi.useRealTimers();
    }
  }

  /** Returns what the seller has in the Lightning channel. */
  async sellerMsat(): Promise<Msat> {
    return (await this.seller.balance()).channels.localMsat;
  }
}

/** Resolves after so many turns of the event loop. */
export async function turns(count: number): Promise<void> {
  for (let turn = 0; turn < count; turn++) await settled();
}
