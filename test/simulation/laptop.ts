/** A laptop that sleeps, with a channel to a hub, which has one to a shop. */
import { onTestFinished } from 'vitest';
import type { ChainBackend } from '../../src/devnet/cluster/choices.ts';
import { Mesh } from '../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
export const BACKENDS = ['bitcoind', 'p2p'] as const;
const BLOCK_MS = 10 * MINUTE_MS;
const AMOUNT_MSAT = 5_000_000n;

export class Laptop {
  readonly mesh: Mesh;
  readonly laptop: MeshNode;
  readonly hub: MeshNode;
  readonly shop: MeshNode;
  #wake: () => void = () => {};
  #plugIn: () => void = () => {};

  private constructor(mesh: Mesh) {
    this.mesh = mesh;
    [this.laptop, this.hub, this.shop] = [mesh.named('laptop'), mesh.named('hub'), mesh.named('shop')];
  }

  static async create(seed: string, chainBackend: ChainBackend): Promise<Laptop> {
    const mesh = await Mesh.create({
      seed,
      nodes: ['laptop', 'hub', 'shop'],
      chainBackend,
      fullNodes: ['hub', 'shop'],
    });
    onTestFinished(() => mesh.end());
    mesh.allowsHardship = true;
    const world = new Laptop(mesh);
    for (const [a, b] of [
      [world.laptop, world.hub],
      [world.hub, world.shop],
    ] as const)
      await mesh.outcome(mesh.openChannel(a, b, 1_000_000n, { pushMsat: 300_000_000n }));
    await mesh.mine(6);
    await mesh.runFor(40_000);
    return world;
  }

  get lifecycle(): string | undefined {
    return this.laptop.node.channels.get(0)?.lifecycle;
  }

  get htlcCount(): number | undefined {
    return this.laptop.node.channels.get(0)?.htlcs.size;
  }

  statusOf(paymentHash: Uint8Array): string {
    return this.laptop.node.payments.getPayment(paymentHash).status;
  }

  async invoiceOf({ node }: MeshNode): Promise<string> {
    const made = await this.mesh.outcome(node.payments.createInvoice({ amountMsat: AMOUNT_MSAT, description: 'tea' }));
    return made.invoice ?? '';
  }

  /** Makes a payment that the payee holds, and that expires within some 100 blocks. */
  async payHeld(payee: MeshNode): Promise<Uint8Array> {
    const paymentHash = await this.mesh.outcome(this.mesh.pay(this.laptop, payee, AMOUNT_MSAT, { blocks: 6 }));
    await this.mesh.runFor(1_000);
    return paymentHash;
  }

  /** Closes the lid. With `isOff`, the laptop's process ends instead. */
  fallAsleep(isOff = false): void {
    if (isOff) this.laptop.crash();
    else this.#wake = this.laptop.sleep();
    this.#plugIn = this.mesh.hub.unplug(this.laptop.nodeId);
    this.laptop.isChainAway = true;
  }

  /** Days of timers would take long. So all clocks jump, and the others restart, since they must not take it for a sleep. */
  async pass(durationMs: number, blocks = Math.floor(durationMs / BLOCK_MS)): Promise<void> {
    const { mesh, hub, shop } = this;
    await mesh.runFor(1_000);
    for (const node of [hub, shop]) await mesh.outcome(node.stop());
    for (const node of mesh.nodes) node.clockSkewMs += durationMs;
    for (const node of [hub, shop]) node.start();
    await mesh.runFor(2_000);
    if (blocks > 0) mesh.chain.mine(blocks);
    await mesh.everybodySees();
    await mesh.runFor(1_000);
  }

  /** Opens the lid. No timer has fired when this returns, and the network is back only after `networkLateMs`. */
  wake(networkLateMs = 0): void {
    const { mesh, laptop } = this;
    const plugIn = (): void => {
      this.#plugIn();
      laptop.isChainAway = false;
    };
    // A bitcoind on the same machine answers without a network.
    if (mesh.world.bitcoinPeers === undefined) laptop.isChainAway = false;
    if (networkLateMs === 0) plugIn();
    else mesh.clock.setTimer(networkLateMs, plugIn);
    if (laptop.isUp) this.#wake();
    else laptop.start();
  }
}
