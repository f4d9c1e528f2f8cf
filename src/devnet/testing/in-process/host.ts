import { z } from 'zod';
import { imageOf } from '../../../adapters/sqlite/database-image.ts';
import { ConnectionError } from '../../../api/errors.ts';
import type { Site } from '../../topology/site.ts';
import type { TopologyNode } from '../../topology/topology.ts';
import { withLndAccess } from '../lnd-access.ts';
import { MeshError } from '../mesh-error.ts';
import type { MeshImage } from '../mesh-image.ts';
import type { OutsideAccounts } from '../simulated/invariants/outside.ts';
import { Mesh, type MeshOptions } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import { signerOfWords } from '../simulated/signers.ts';
import type { NodeName, TestNode } from '../test-mesh.ts';
import { directClient } from './client.ts';
import { NodeLife, type World } from './node-life.ts';
import { optionsOf, wordsOf } from './node-options.ts';
import { caughtUp, Pace, todayMs } from './pace.ts';
import { platform } from './platform.ts';

export interface HostOptions {
  readonly seed: string;
  /** The clock begins at this time, or keeps up with the system's. */
  readonly date: number | 'today';
  /** These options of the simulation replace those that suit the tests of an app. */
  readonly simulation?: Pick<MeshOptions, 'minDelayMs' | 'maxDelayMs' | 'isStrict' | 'hasBlockNotices' | 'mempool'>;
  /** Changes what a node's settings cannot. */
  readonly adjust?: (options: MeshNode['options']) => MeshNode['options'];
  /** Called with each new node and the words of its seed, before it starts. */
  readonly prepare?: (simulation: Mesh, node: MeshNode, words: string) => void;
  /** Makes the stand-ins of a mesh with a graph. */
  readonly standIns?: ((host: MeshHost) => HostedStandIns) | undefined;
}

export interface HostedStandIns extends Required<Pick<Site, 'withGateways'>> {
  readonly accounts: OutsideAccounts;
  /** Returns the key of a gateway, and undefined for any other node. */
  nodeKeyOf(settings: TopologyNode): Uint8Array | undefined;
  optionsOf(settings: TopologyNode, node: MeshNode): MeshNode['options'];
  /** Called when a simulation ends. */
  stop(): void;
}

/** A command's own state goes into snapshots and files by these two. */
export interface Kept<State> {
  /** Returns plain JSON. */
  save(): State;
  /** Called when the new simulation has its nodes, before they start. */
  restore(state: State): void;
}

/** Links are as fast as a local network, so that many payments move the clock but little. */
const FOR_APPS = { minDelayMs: 1, maxDelayMs: 5, isStrict: false, hasBlockNotices: true, watchesConduct: true };

/** Runs a simulation for a test: it has the nodes' clients and ports, moves the clock, and can go back to an image. */
export class MeshHost {
  readonly seed: string;
  readonly standIns: HostedStandIns | undefined;
  readonly #options: HostOptions;
  /** A node that has left keeps its port and client, since a revert may bring it back. */
  readonly #members = new Map<string, Member>();
  readonly #kept = new Map<string, Kept<unknown>>();
  /** These nodes were removed. They stay in the simulation, out of a test's sight, since `faults` needs their books. */
  #removed = new Set<string>();
  readonly #nostr = platform.nostr(() => this.#world.pace);
  #world: World;
  #generation = 0;
  #isStopped = false;

  /** Makes a mesh without nodes. */
  constructor(options: HostOptions) {
    this.seed = options.seed;
    this.#options = options;
    this.#world = this.#makeWorld(options.date === 'today' ? todayMs() : options.date);
    this.keep('removed', z.array(z.string()), {
      save: () => [...this.#removed],
      restore: (names) => (this.#removed = new Set(names)),
    });
    // A snapshot or a warp replaces the simulation, and must not hide from `faults` what went wrong before.
    for (const list of ['problems', 'hardships'] as const) {
      this.keep(list, z.array(z.string()), {
        save: () => this.simulation[list],
        restore: (lines) => lines.forEach((line) => this.simulation[list].push(line)),
      });
    }
    this.standIns = options.standIns?.(this);
  }

  /** The simulation beneath. A revert replaces it, so nobody may keep it. */
  get simulation(): Mesh {
    if (this.#isStopped) throw new MeshError('mesh_stopped', 'this mesh has stopped: start another with startMesh');
    return this.#world.simulation;
  }

  get pace(): Pace {
    return this.#world.pace;
  }

  /** Returns the name of the gateway for the node with this id in the graph's file, if there is one. */
  gatewayFor(id: string): string | undefined {
    return this.#names.find((name) => this.#members.get(name)?.identity.settings.standsFor === id);
  }

  get nodes(): TestNode[] {
    return this.#names.map((name) => this.node(name));
  }

  node(node: NodeName): TestNode {
    return this.#member(node).client;
  }

  simulated(node: NodeName): MeshNode {
    return this.simulation.named(this.node(node).name);
  }

  settings(node: NodeName): TopologyNode {
    return this.#member(node).identity.settings;
  }

  story(): string {
    return this.#world.simulation.story();
  }

  /** Resolves when no message or turn is under way. */
  quiet(): Promise<void> {
    return this.#world.pace.quiet();
  }

  /** Adds nodes and starts them. They have no coins, unless they were removed before: then their data is back. */
  async add(...nodes: readonly TopologyNode[]): Promise<void> {
    for (const { name } of nodes) {
      if (this.#names.includes(name))
        throw new MeshError('node_exists', `the mesh has ${name} already: choose another name`);
    }
    for (const left of this.#removed) {
      const key = this.#members.get(left)?.identity.settings.standsFor;
      if (nodes.some(({ name, standsFor }) => (name === left ? standsFor !== key : key && standsFor === key)))
        throw new MeshError('node_exists', `${left} was removed, and can come back only with its name and its key`);
    }
    const identities = nodes.map((settings) => ({ settings, words: wordsOf(settings.name) }));
    await this.#enrol(identities);
    const simulatedOf = (identity: Identity): MeshNode =>
      this.#removed.delete(identity.settings.name) ? this.#readmit(identity) : this.#simulate(identity);
    await this.start(identities.map(simulatedOf));
  }

  /** Ends a node in order, and hides it from the test. */
  async remove(node: NodeName): Promise<void> {
    const simulated = this.simulated(node);
    await this.simulation.outcome(simulated.stop());
    this.#removed.add(simulated.name);
    await this.quiet();
  }

  /** Starts those of these nodes that are down, and resolves when they have met their peers. */
  async start(nodes: readonly MeshNode[]): Promise<void> {
    const { simulation } = this;
    const known = simulation.problems.length;
    for (const node of nodes) node.start();
    const isOver = (): boolean =>
      simulation.problems.length > known || nodes.every((node) => node.isReady || !node.isUp);
    await simulation.until('the nodes are up', isOver);
    if (simulation.problems.length > known && nodes.some((node) => !node.isReady))
      throw new MeshError('node_failed', simulation.problems.slice(known).join('\n'));
    await this.quiet();
  }

  /** Has snapshots and files hold a command's state. The schema checks what comes from a file. */
  keep<State>(key: string, schema: z.ZodType<State>, { save, restore }: Kept<State>): void {
    this.#kept.set(key, { save, restore: (state) => restore(schema.parse(state)) });
  }

  /** Stops all nodes in order, and returns the image of the mesh. The mesh goes on only by `restore`. */
  async halt(): Promise<MeshImage> {
    const { simulation } = this;
    const running = simulation.nodes.filter(({ isUp }) => isUp);
    for (const node of running) node.spare();
    await simulation.outcome(Promise.all(running.map((node) => node.stop())));
    const parts = Object.fromEntries([...this.#kept].map(([key, kept]) => [key, structuredClone(kept.save())]));
    return {
      seed: this.seed,
      generation: this.#generation + 1,
      timeMs: simulation.clock.now(),
      chain: simulation.chain.image(),
      nodes: simulation.nodes.map((node) => ({
        ...this.#member(node.name, this.#allNames).identity,
        isUp: running.includes(node),
        database: imageOf(node.database),
        backup: node.backup,
      })),
      parts,
    };
  }

  /** Replaces the simulation by one that begins with this image. */
  async restore(image: MeshImage): Promise<void> {
    await this.#enrol(image.nodes);
    this.#endWorld(this.simulation);
    const { date } = this.#options;
    this.#generation = image.generation;
    this.#world = this.#makeWorld(date === 'today' ? caughtUp(image.timeMs) : Math.max(date, image.timeMs), image);
    const running = image.nodes.flatMap(({ settings, words, database, backup, isUp }) => {
      const node = this.#simulate({ settings, words });
      node.database = this.simulation.world.databases.take(database);
      node.backup = backup;
      return isUp ? [node] : [];
    });
    for (const [key, kept] of this.#kept) if (Object.hasOwn(image.parts, key)) kept.restore(image.parts[key]);
    await this.start(running);
  }

  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#endWorld(this.#world.simulation);
    await Promise.all([...this.#members.values()].map((member) => member.close()));
    await this.#nostr?.close();
  }

  #makeWorld(startMs: number, image?: MeshImage): World {
    const seed = `${this.seed}/${this.#generation}`;
    const options = { ...FOR_APPS, ...this.#options.simulation, seed, nodes: [], startMs, chain: image?.chain };
    const simulation = new Mesh(options);
    simulation.allowsHardship = true;
    const onError = (error: unknown): void =>
      simulation.world.problem(`a timer threw ${error instanceof Error ? error.stack : String(error)}`);
    return { simulation, pace: new Pace(simulation.clock, { isToday: this.#options.date === 'today', onError }) };
  }

  #endWorld(simulation: Mesh): void {
    simulation.end();
    this.standIns?.stop();
    this.#world.pace.stop();
  }

  async #enrol(identities: readonly Identity[]): Promise<void> {
    for (const { name, implementation } of identities.map(({ settings }) => settings)) {
      if (implementation !== undefined) {
        const message = `${name} is to be ${implementation}, which needs a process: start with { processes: true }`;
        throw new MeshError('needs_processes', message);
      }
    }
    for (const identity of identities) {
      const { name } = identity.settings;
      const worldNow = (): World | undefined => (this.#removed.has(name) ? undefined : this.#world);
      if (!this.#members.has(name)) this.#members.set(name, new Member(identity, worldNow));
    }
    await Promise.all([...this.#members.values()].map((member) => member.opened));
  }

  #simulate(identity: Identity): MeshNode {
    const { settings, words } = identity;
    const node = this.simulation.add(settings.name, signerOfWords(words, this.standIns?.nodeKeyOf(settings)));
    node.options = this.#optionsOf(settings, node);
    this.#options.prepare?.(this.simulation, node, words);
    this.#member(node.name, this.#allNames).become(identity, node.nodeId);
    return node;
  }

  #readmit({ settings }: Identity): MeshNode {
    const [node, member] = [this.simulated(settings.name), this.#member(settings.name)];
    node.crash();
    node.options = this.#optionsOf(settings, node);
    member.become({ ...member.identity, settings }, node.nodeId);
    return node;
  }

  #optionsOf(settings: TopologyNode, node: MeshNode): MeshNode['options'] {
    const options = {
      ...optionsOf(settings),
      ...this.standIns?.optionsOf(settings, node),
      nostr: this.#nostr,
      zapRelays: this.#nostr,
      sendWebhook: platform.webhookSender(() => this.#world.pace),
    };
    return this.#options.adjust?.(options) ?? options;
  }

  get #allNames(): string[] {
    return this.#world.simulation.nodes.map(({ name }) => name);
  }

  get #names(): string[] {
    return this.#allNames.filter((name) => !this.#removed.has(name));
  }

  #member(node: NodeName, names = this.#names): Member {
    const given = typeof node === 'string' ? node : node.name;
    const name = names.includes(given) ? given : (this.gatewayFor(given) ?? given);
    const member = names.includes(name) ? this.#members.get(name) : undefined;
    if (member !== undefined) return member;
    throw new MeshError('node_unknown', `the mesh has no node ${name}: it has ${names.join(', ')}`);
  }
}

/** What a node is made from, beside its data. */
export interface Identity {
  readonly settings: TopologyNode;
  /** The 24 words of its seed. */
  readonly words: string;
}

/** Holds what stays of a node through restarts and reverts: its client, its URL and its token. */
class Member {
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
    const facts = { name: this.#name, nodeId: this.#nodeId, url, token: this.#token };
    return (this.#client ??= withLndAccess({ ...directClient(url, lifeNow), ...facts }, () => this.#port.lnd.access));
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
