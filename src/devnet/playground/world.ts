import type { NodeId } from '../../../protocols/units.ts';
import { ApiError } from '../../api/errors.ts';
import type { ChainRpc } from '../../bitcoin/chain/chain.ts';
import type { NetworkHandlers } from '../../lightning/network/network.ts';
import type { ControlOptions } from '../cluster/control/control.ts';
import { isBroken, LinkPlan } from '../link-shaping/plan.ts';
import { optionsOf } from '../testing/in-process/node-options.ts';
import { spreadGossip } from '../testing/in-process/spread-gossip.ts';
import type { Seeded } from '../testing/seeded.ts';
import { Mesh } from '../testing/simulated/mesh.ts';
import { typeOf } from '../testing/simulated/node.ts';
import type { TopologyNode } from '../topology/topology.ts';
import type { PlaygroundMesh, WireMessage } from './contract.ts';
import { MAX_HEIGHT, MAX_NODES, notInPlayground, playgroundFull } from './limits.ts';
import { PlaygroundNode } from './node.ts';
import { Timeline } from './timeline.ts';

/** Times are part of invoices and journals, so each playground begins at the same one. */
const START_MS = Date.UTC(2025, 0, 1);
const SIMULATION = { nodes: [], startMs: START_MS, maxDelayMs: 5, isStrict: false, hasBlockNotices: true };

/** Holds what a cluster has as processes and sockets: the nodes, their links and their chain. */
export class World {
  readonly simulation: Mesh;
  readonly timeline: Timeline;
  readonly gate: MessageGate;
  /** This list changes in place. */
  readonly nodes: PlaygroundNode[] = [];
  /** While this is set, nodes draw from it, so that a read takes nothing from their own generators. */
  spareRandom: Seeded | undefined;
  #admissions = 0;

  constructor(seed: string, listeners: { onMessages(): void; onError(error: unknown): void }) {
    this.simulation = new Mesh({ ...SIMULATION, seed, chainBackend: 'bitcoind' });
    this.simulation.allowsHardship = true;
    this.timeline = new Timeline(this.simulation.clock, listeners.onError);
    this.gate = new MessageGate(this.simulation, listeners.onMessages);
  }

  /** The chain's RPC, which mines no block above the limit. */
  readonly rpc: ChainRpc = {
    call: async (method, params) => {
      const { chain } = this.simulation;
      // A reorganisation ends one block higher, and must be refused before it undoes any.
      const addsOne = method === 'generateblock' || method === 'invalidateblock';
      const blocks = method === 'generatetoaddress' ? Number(params?.[0]) : Number(addsOne);
      if (blocks > 0 && chain.height + blocks > MAX_HEIGHT) throw playgroundFull(`${MAX_HEIGHT} blocks`);
      return chain.rpc.call(method, params);
    },
  };

  node(name: string): PlaygroundNode {
    const node = this.nodes.find((each) => each.name === name);
    if (node === undefined) throw new ApiError('notFound', 'unknown_node', `the mesh has no node named ${name}`);
    return node;
  }

  /** Starts a node. Its name decides its keys, so one that was removed comes back with its data. */
  async add(settings: TopologyNode): Promise<void> {
    const { simulation } = this;
    if (settings.implementation !== undefined) throw notInPlayground(`run ${settings.implementation}`);
    const earlier = simulation.nodes.find(({ name }) => name === settings.name);
    if (earlier === undefined && simulation.nodes.length >= MAX_NODES)
      throw playgroundFull(`${MAX_NODES} nodes, counting those that were removed`);
    const random = simulation.random.fork(`secrets ${this.#admissions++}`);
    (earlier ?? simulation.add(settings.name)).options = {
      ...optionsOf(settings),
      randomBytes: (size) => (this.spareRandom ?? random).bytes(size),
    };
    const node = new PlaygroundNode(settings, simulation, this.timeline);
    await node.restart();
    this.nodes.push(node);
  }

  async connect(from: { readonly name: string }, to: { readonly name: string }): Promise<void> {
    await this.node(from.name).client.connect({ nodeId: this.node(to.name).id });
  }

  /** Resolves once the nodes that run have read the chain, and know what their peers know of the graph. */
  async catchUp(): Promise<void> {
    const { simulation, timeline } = this;
    const { nodes, chain } = simulation;
    await timeline.when(() => nodes.every((node) => !node.isUp || node.tipHash === chain.tipHash));
    const running = nodes.filter(({ isUp }) => isUp);
    const spread = spreadGossip({ simulation: { nodes, outcome: (work) => work }, quiet: () => timeline.quiet() });
    // The promises of a node that is killed meanwhile stay open.
    await Promise.race([spread, ...running.map((node) => node.whileUp(spread))]);
  }

  makeLinks(): ControlOptions['links'] {
    const plan = new LinkPlan(() => this.nodes.map(({ name }) => name));
    let partners: Parameters<LinkPlan['shown']>[0] = [];
    const change = async (edit: (plan: LinkPlan) => void): Promise<void> => {
      const before = plan.list();
      edit(plan);
      this.simulation.links.restore(plan.state);
      // This spares two nodes the wait for their next attempt. If it fails, they go on trying.
      for (const { a, b } of plan.mendedSince(before)) this.#redial(a, b).catch(() => {});
      await this.timeline.quiet();
    };
    return {
      change,
      follow(pairs) {
        partners = pairs;
        return change(() => plan.prune());
      },
      shown: () => plan.shown(partners),
      isBroken: (a, b) => isBroken(plan.view(a, b)),
      connect: (from, to) => this.connect(from, to),
      close() {},
    };
  }

  stop(): void {
    this.timeline.stop();
    this.simulation.end();
  }

  async #redial(a: string, b: string): Promise<void> {
    const [from, to] = [this.node(a), this.node(b)];
    if (from.life.node.peers.isWanted(to.id)) await this.connect(from, to);
  }
}

interface Held {
  readonly message: WireMessage;
  readonly deliver: () => unknown;
}

/** Holds the messages between peers just before they arrive, so that a visitor can deliver them one by one. */
class MessageGate {
  readonly #simulation: Mesh;
  readonly #onChange: () => void;
  #isPaused = false;
  #held: Held[] = [];
  #last: WireMessage | undefined;

  /** Puts itself before each node that starts from now on. */
  constructor(simulation: Mesh, onChange: () => void) {
    this.#simulation = simulation;
    this.#onChange = onChange;
    const { hub } = simulation;
    const networkOf = hub.network.bind(hub);
    hub.network = (nodeId) => {
      const network = networkOf(nodeId);
      const start = network.start.bind(network);
      network.start = (handlers) => start(this.#before(nodeId, handlers));
      return network;
    };
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get shown(): PlaygroundMesh['messages'] {
    return { isPaused: this.#isPaused, waiting: this.#held.map(({ message }) => message), last: this.#last };
  }

  pause(): void {
    this.#isPaused = true;
    this.#onChange();
  }

  /** Delivers the message that has waited longest, if there is one. */
  step(): void {
    const next = this.#held.shift();
    this.#last = next?.message ?? this.#last;
    next?.deliver();
    this.#onChange();
  }

  resume(): void {
    while (this.#held.length > 0) this.step();
    this.#isPaused = false;
    this.#last = undefined;
    this.#onChange();
  }

  #before(nodeId: NodeId, handlers: NetworkHandlers): NetworkHandlers {
    const { nameOf } = this.#simulation.world;
    const to = nameOf(nodeId);
    this.#simulation.named(to).endListeners.add(() => this.#lose((message) => message.to === to));
    return {
      ...handlers,
      onMessage: (peerId, bytes) => {
        const deliver = () => handlers.onMessage(peerId, bytes);
        if (!this.#isPaused) return deliver();
        this.#held.push({ message: { from: nameOf(peerId), to, type: typeOf(bytes) }, deliver });
        return this.#onChange();
      },
      onPeerDisconnected: (peerId, reason) => {
        this.#lose((message) => message.to === to && message.from === nameOf(peerId));
        handlers.onPeerDisconnected(peerId, reason);
      },
    };
  }

  /** A message ends with its connection, and must not arrive on the next one. */
  #lose(isLost: (message: WireMessage) => boolean): void {
    this.#held = this.#held.filter(({ message }) => !isLost(message));
    this.#onChange();
  }
}
