import type { Msat, Sat } from '../../../protocols/units.ts';
import type { NodeEvent } from '../../../src/api/events.ts';
import { COIN_SAT, COINS_PER_NODE, Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import type { NodeApi, Output } from '../../../src/features/all/contract.ts';
import type { StreamMargins } from '../../../src/lightning/streams/margins.ts';
import { apiOfNode } from '../api/api-of.ts';
import { CAPACITY_SAT, walletSat, type StreamView } from './stream-pair.ts';

export type StreamPaymentEvent = Extract<NodeEvent, { type: 'streampayment' }>;

/** Two connected nodes without a web server, of which the first pays the second through a stream channel. */
export class PeerPair {
  readonly mesh: Mesh;
  readonly payer: MeshNode;
  readonly payee: MeshNode;
  /** What the payee's owner has heard of, over all lives of the node. */
  readonly heard: StreamPaymentEvent[] = [];
  /** The outpoint of the channel that `open` has made. */
  channel = '';

  private constructor(mesh: Mesh) {
    this.mesh = mesh;
    this.payer = mesh.named('payer');
    this.payee = mesh.named('payee');
  }

  static async create(seed: string, streamMargins: Partial<StreamMargins> = {}): Promise<PeerPair> {
    const pair = new PeerPair(await Mesh.create({ seed, nodes: ['payer', 'payee'], streamMargins }));
    pair.listen();
    await pair.mesh.outcome(pair.mesh.connect(pair.payer, pair.payee));
    return pair;
  }

  /** Hears the payee's events. To be called for each of its lives. */
  listen(): void {
    this.payee.node.options.events.subscribe((event) => {
      if (event.type === 'streampayment') this.heard.push(event);
    });
  }

  /** Calls a method of a node's API, and lets time pass until it has answered. */
  ask<Name extends keyof NodeApi>(
    node: MeshNode,
    name: Name,
    input: Parameters<NodeApi[Name]>[0],
  ): ReturnType<NodeApi[Name]> {
    return this.mesh.outcome(this.begin(node, name, input) as Promise<unknown>) as ReturnType<NodeApi[Name]>;
  }

  /** Calls a method of a node's API. */
  begin<Name extends keyof NodeApi>(
    node: MeshNode,
    name: Name,
    input: Parameters<NodeApi[Name]>[0],
  ): ReturnType<NodeApi[Name]> {
    const method = apiOfNode(node.node)[name] as (input: unknown) => Promise<unknown>;
    return method(input) as ReturnType<NodeApi[Name]>;
  }

  /** Opens a channel, and has it in a block and taken by the payee. */
  async open(capacitySat: Sat = CAPACITY_SAT): Promise<StreamView> {
    const { nodeId } = this.payee;
    const opened = await this.ask(this.payer, 'openstream', { nodeId, capacitySat, feeratePerKw: 1_000 });
    this.channel = opened.channel;
    await this.mesh.mine(1);
    await this.mesh.runFor(1_000);
    return opened;
  }

  pay(amountMsat: Msat, message?: string): Promise<Output<'paystream'>> {
    return this.ask(this.payer, 'paystream', this.payment(amountMsat, message));
  }

  payment(amountMsat: Msat, message?: string) {
    return { channel: this.channel, amountMsat, ...(message !== undefined && { message }) };
  }

  /** Ends the process of a node as `kill -9` does, starts the next one, and waits until the nodes talk again. */
  async restart(node: MeshNode): Promise<void> {
    node.crash();
    await this.resume(node);
  }

  /** Starts a node that is down, and waits until the nodes talk again. */
  async resume(node: MeshNode): Promise<void> {
    await this.mesh.runFor(100);
    node.start();
    if (node === this.payee) this.listen();
    await this.mesh.until('the nodes are connected', () => this.payer.node.peers.isUp(this.payee.nodeId));
    await this.mesh.runFor(2_000);
  }

  /** Returns what a node shows of the channel. */
  async shown(node: MeshNode): Promise<StreamView> {
    const { streams } = await this.ask(node, 'streams', { all: true });
    const found = streams.find((stream) => stream.channel === this.channel);
    if (found === undefined) throw new Error(`${node.name} does not know the channel`);
    return found;
  }

  /** Returns what payer and payee say was paid. */
  async totals(): Promise<readonly [payerMsat: Msat, payeeMsat: Msat]> {
    return [(await this.shown(this.payer)).paidMsat, (await this.shown(this.payee)).paidMsat];
  }

  /** Returns what neither wallet nor a miner has. */
  get missingSat(): Sat {
    const startSat = 2n * BigInt(COINS_PER_NODE) * COIN_SAT;
    return startSat - walletSat(this.payer) - walletSat(this.payee) - this.mesh.chain.feesSat;
  }
}
