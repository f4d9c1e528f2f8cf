/** Does the work behind the control server's routes: it shows and changes a running cluster. */
import { z } from 'zod';
import { ApiError } from '../../../api/errors.ts';
import { eventSchema } from '../../../api/events.ts';
import type { Logger } from '../../../common/logging.ts';
import { systemClock, type Clock } from '../../../common/runtime/clock.ts';
import type { LinkPlan } from '../../link-shaping/plan.ts';
import type { Site } from '../../topology/site.ts';
import type { Topology } from '../../topology/topology.ts';
import type { ChainProcess } from '../chain-process.ts';
import { ChainControl, type ChainControlOptions } from '../chain/chain-control.ts';
import { isPlain } from '../chain/inputs.ts';
import type { Cheats } from '../cheat/cheats.ts';
import type { Lessons } from '../lessons/lessons.ts';
import type { Links } from '../links/links.ts';
import type { NodeState } from '../node-life.ts';
import { reconnect } from '../reconnect.ts';
import { refusals } from '../standby/refusals.ts';
import type { Traffic } from '../traffic.ts';
import type { ControlMessage, Mesh } from './contract.ts';
import type { ControlledDaemon, ControlledNode } from './controlled-node.ts';
import { followEvents } from './feed.ts';
import { TowerReport } from './tower-report.ts';

/** Changes of the mesh are gathered for this time, so that a hundred payments a second do not send a hundred meshes. */
const TELL_DELAY_MS = 100;
/** A tower sends no event when a node comes or goes, so it is asked at this interval. */
const TOWER_POLL_MS = 1_000;

export interface ControlOptions {
  /** The list may change in place. Whoever changes it calls `nodesChanged`. */
  readonly nodes: readonly ControlledNode[];
  readonly tower?: ControlledDaemon;
  readonly standby?: Readonly<Record<'node' | 'daemon', ControlledDaemon>>;
  readonly signer?: object | undefined;
  readonly cheats: Pick<Cheats, 'last' | 'begin' | 'assertFree' | 'close'>;
  readonly lessons?: Pick<Lessons, 'last' | 'assertNone' | 'onChange' | 'close'>;
  readonly chain: ChainControlOptions['chain'] & Pick<ChainProcess, 'height'>;
  /** Moves all clocks forward, and ends all processes for that. */
  readonly warp: (seconds: number) => Promise<void>;
  readonly links: Pick<Links, 'follow' | 'shown' | 'change' | 'isBroken' | 'connect' | 'close'>;
  readonly until: Site['until'];
  /** Automatic mining goes by this clock, and looks at the mempool this often. */
  readonly mining?: { readonly clock: Clock; readonly pollMs: number };
  readonly traffic: Traffic;
  readonly blockIntervalSeconds: number;
  /** The link with which guests join a shared cluster. */
  readonly invitation?: string | undefined;
  readonly logger: Pick<Logger, 'debug' | 'warn'>;
}

export class ClusterControl {
  readonly chain: ChainControl;
  readonly #options: ControlOptions;
  /** Each daemon that is followed, with the function that ends this. */
  readonly #watched = new Map<ControlledDaemon, () => void>();
  readonly #tower: TowerReport | undefined;
  readonly #listeners = new Set<(message: ControlMessage) => void>();
  readonly #ends: (() => void)[] = [];
  /** The running nodes whose event stream is not open yet. */
  readonly #unheard = new Map<ControlledDaemon, Promise<void>>();
  #phase: Mesh['phase'] = 'preparing';
  /** Says why all processes are stopped for a moment. */
  #pause: string | undefined;
  /** A pause waits for these commands. Else it would save a state that they have half made, or undo them. */
  readonly #underWay = new Set<Promise<void>>();
  #blockHeight = 0;
  #told = '';
  #cancelTelling: (() => void) | undefined;

  constructor(options: ControlOptions) {
    this.#options = options;
    const { tower, logger } = options;
    this.#tower = tower && new TowerReport(tower, logger);
    this.chain = new ChainControl({
      chain: options.chain,
      clock: systemClock,
      ...options.mining,
      addressOf: async (name) => (await this.node(name).client.newaddress()).address,
      warp: options.warp,
      aroundWarp: async (work) => {
        this.assertNoGuests('they would refuse blocks from the future');
        await this.paused('warps', work);
      },
      onError: (error) => logger.debug({ err: error }, 'could not mine'),
    });
    const poll = tower && setInterval(() => this.#touch(), TOWER_POLL_MS).unref();
    options.lessons?.onChange(() => this.#touch());
    this.nodesChanged();
    this.#ends.push(
      () => this.#watched.forEach((end) => end()),
      options.traffic.onChange(() => this.#touch()),
      () => clearInterval(poll),
      () => options.cheats.close(),
      () => options.lessons?.close(),
      () => this.chain.close(),
      () => options.links.close(),
    );
  }

  /** Follows the nodes that have joined the list, and forgets those that have left it. */
  nodesChanged(): void {
    const { nodes, tower } = this.#options;
    const daemons: readonly ControlledDaemon[] = tower === undefined ? nodes : [...nodes, tower];
    for (const [daemon, end] of this.#watched) {
      if (daemons.includes(daemon)) continue;
      end();
      this.#watched.delete(daemon);
    }
    for (const daemon of daemons) if (!this.#watched.has(daemon)) this.#watched.set(daemon, this.#watch(daemon));
    this.#touch();
  }

  /** Like `nodesChanged`, and lists a link for each of these channels. */
  layoutChanged({ channels }: Topology): void {
    const { links, logger } = this.#options;
    links.follow(channels.map(({ from, to }) => [from, to])).catch((error: unknown) => {
      logger.warn({ err: error }, 'could not shape the links of new nodes');
    });
    this.nodesChanged();
  }

  /** Resolves once the event streams of all running nodes are open. */
  async heard(nodes = [...this.#watched.keys()]): Promise<void> {
    await Promise.all(nodes.map((node) => this.#unheard.get(node)));
  }

  /** Returns the current state of the mesh. */
  async mesh(): Promise<Mesh> {
    try {
      this.#blockHeight = await this.#options.chain.height();
    } catch (error) {
      // If the chain was killed, the mesh shows its last known height.
      this.#options.logger.debug({ err: error }, 'the chain does not answer');
    }
    await this.#tower?.refresh();
    return this.lastMesh;
  }

  /** Returns the current state of the mesh, but with what chain and tower said last. */
  get lastMesh(): Mesh {
    const { nodes, chain, cheats, lessons, traffic, invitation } = this.#options;
    const { rules } = this.chain;
    return {
      phase: this.#phase,
      nodes: nodes.map((node) => ({
        name: node.name,
        nodeId: node.id,
        ...(node.implementation && { implementation: node.implementation }),
        ...(node.servesLnd === true && { servesLnd: true }),
        state: this.#stateOf(node),
        apiPort: node.apiPort,
      })),
      ...(this.#tower && { tower: this.#tower.last }),
      ...(cheats.last && { cheat: cheats.last }),
      ...(lessons?.last && { lesson: lessons.last }),
      ...this.#options.links.shown(),
      blockHeight: this.#blockHeight,
      chain: chain.kind,
      blockIntervalSeconds: this.#phase === 'ready' ? rules.autoMine.everySeconds : this.#options.blockIntervalSeconds,
      ...(!isPlain(rules) && { chainRules: rules }),
      traffic: traffic.status,
      ...(invitation !== undefined && { invitation }),
    };
  }

  /** Returns the node with this name. Throws `ApiError` if there is none. */
  node(name: string): ControlledNode {
    const { nodes } = this.#options;
    const node = nodes.find((each) => each.name === name);
    if (node !== undefined) return node;
    const names = nodes.map((each) => each.name);
    const hint = `the nodes are ${names.slice(0, 10).join(', ')}${names.length > 10 ? ', …' : ''}`;
    throw new ApiError('notFound', 'unknown_node', `this cluster has no node named ${name}`, { hint });
  }

  /** Returns the node, tower or standby with this name. Throws `ApiError` if there is none. */
  daemon(name: string): ControlledDaemon {
    const { tower, standby } = this.#options;
    return [tower, standby?.daemon].find((daemon) => daemon?.name === name) ?? this.node(name);
  }

  /** Throws `ApiError` if the cluster has a standby or a signer. With `name`, it throws only if that is the standby's node. */
  assertNoStandby(work: keyof typeof refusals, name?: string): void {
    const { standby, signer } = this.#options;
    if (signer !== undefined && (work === 'pause' || work === 'cheat' || work === 'lesson'))
      throw new ApiError('refused', 'has_signer', "a cluster cannot copy, rewind or read its signer's data for that", {
        hint: 'start a cluster without --signer',
      });
    if (standby === undefined || (name !== undefined && name !== standby.node.name)) return;
    throw new ApiError('refused', 'has_standby', `a cluster with a standby cannot do that, since ${refusals[work]}`, {
      hint: 'start a cluster without --standby',
    });
  }

  /** Throws `ApiError` if the cluster is shared. `harm` says what the command would do to guests. */
  assertNoGuests(harm: string): void {
    if (this.#options.invitation === undefined) return;
    throw new ApiError('refused', 'has_guests', `a cluster with guests cannot do that, since ${harm}`, {
      hint: 'start a cluster without --share',
    });
  }

  /** Throws `ApiError` while the cluster makes the payments that it checks, or plays a lesson. Any change would disturb them. */
  assertReady(): void {
    this.#options.lessons?.assertNone();
    if (this.#pause !== undefined) {
      throw new ApiError('conflict', 'cluster_paused', `the cluster is stopped while it ${this.#pause}`, {
        hint: 'try again once its nodes are up',
      });
    }
    if (this.#phase === 'ready') return;
    throw new ApiError('conflict', 'cluster_preparing', 'the cluster is still making its first payments', {
      hint: 'try again once they are done',
    });
  }

  /** Like `assertReady`, for work that needs all daemons. */
  assertIdle(): void {
    this.assertReady();
    for (const { name } of this.#watched.keys()) this.#options.cheats.assertFree(name);
  }

  setReady(): void {
    this.#phase = 'ready';
    // A saved mesh may have set `whenWaiting` by now.
    this.chain.autoMine({ ...this.chain.rules.autoMine, everySeconds: this.#options.blockIntervalSeconds });
    this.#touch();
  }

  async command(name: string, command: 'kill' | 'stop' | 'restart'): Promise<void> {
    const node = this.daemon(name);
    this.assertReady();
    this.#options.cheats.assertFree(name);
    await this.#beforePause(node[command]());
    await this.heard([node]);
  }

  /** Changes links, for which it needs the nodes of these names. */
  async onLinks(names: readonly string[], edit: (plan: LinkPlan) => void): Promise<void> {
    for (const name of names) this.node(name);
    this.assertNoStandby('links');
    this.assertReady();
    try {
      await this.#beforePause(this.#options.links.change(edit));
    } finally {
      this.#touch();
    }
  }

  mine(blocks: number): Promise<void> {
    return this.onChain((chain) => chain.mine(blocks));
  }

  /** Does a command for chain or time. */
  async onChain<Result>(command: (chain: ChainControl) => Promise<Result>): Promise<Result> {
    this.assertReady();
    try {
      return await command(this.chain);
    } finally {
      this.#touch();
    }
  }

  /** Resolves once the channels between running nodes are online, but for those whose link is cut. */
  reconnect(): Promise<void> {
    return reconnect(this.#options);
  }

  /** Does work that ends all processes and starts them again. Other commands are refused meanwhile. */
  async paused<Result>(reason: string, work: () => Promise<Result>): Promise<Result> {
    this.assertNoStandby('pause');
    this.assertIdle();
    this.#pause = reason;
    try {
      await Promise.allSettled(this.#underWay);
      const result = await work();
      await this.reconnect();
      return result;
    } finally {
      this.#pause = undefined;
      await this.heard();
      this.#touch();
    }
  }

  /** Does work that adds or removes nodes or channels, for which it needs the nodes of these names. */
  changing(names: readonly string[], work: () => Promise<void>): Promise<void> {
    this.assertReady();
    for (const name of names) this.#options.cheats.assertFree(name);
    return this.#beforePause(work());
  }

  /** Resolves once the cheat has begun. The mesh then shows each of its steps. */
  async cheat(cheater: string, channel: string): Promise<void> {
    this.assertNoStandby('cheat');
    this.assertReady();
    await this.#options.cheats.begin(this.node(cheater).name, channel, () => this.#touch());
  }

  setTraffic(perSecond: number): void {
    this.assertReady();
    this.#options.traffic.set(perSecond);
  }

  /** Sends the events of all nodes, and the mesh after each change, to `listener`. The returned function ends this. */
  subscribe(listener: (message: ControlMessage) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  close(): void {
    for (const end of this.#ends.splice(0)) end();
    this.#cancelTelling?.();
    this.#listeners.clear();
  }

  #beforePause(command: Promise<void>): Promise<void> {
    this.#underWay.add(command);
    return command.finally(() => this.#underWay.delete(command));
  }

  /**
   * Returns a node's state. A node counts as up only when its event stream is open, so that nobody who looks at it then
   * misses an event.
   */
  #stateOf(node: ControlledDaemon): NodeState {
    return node.state === 'up' && this.#unheard.has(node) ? 'starting' : node.state;
  }

  /** Follows a node from now on. The returned function ends this. */
  #watch(node: ControlledDaemon): () => void {
    let up = new AbortController();
    const onState = (state: NodeState): void => {
      up.abort();
      if (state === 'up') {
        up = new AbortController();
        this.#onUp(node, up.signal);
      }
      this.#touch();
    };
    onState(node.state);
    const unwatch = node.onChange(onState);
    return () => {
      unwatch();
      up.abort();
    };
  }

  #onUp(node: ControlledDaemon, signal: AbortSignal): void {
    const { logger } = this.#options;
    let onHeard = (): void => {};
    const heard = new Promise<void>((resolve) => (onHeard = resolve)).then(() => {
      if (this.#unheard.get(node) === heard) this.#unheard.delete(node);
      this.#touch();
    });
    this.#unheard.set(node, heard);
    signal.addEventListener('abort', onHeard);
    void followEvents(node, signal, {
      onOpen: onHeard,
      onEvent: (event) => {
        if (event.type === 'block' && event.height !== this.#blockHeight) this.#touch();
        this.#tell({ node: node.name, event: z.encode(eventSchema, event) });
      },
      onBreak: (error) => {
        logger.debug({ err: error, node: node.name }, 'lost the event stream of a node');
        onHeard();
      },
    });
  }

  #tell(message: ControlMessage): void {
    for (const listener of this.#listeners) listener(message);
  }

  /** Call this when the mesh may have changed. */
  #touch(): void {
    if (this.#cancelTelling !== undefined) return;
    this.#cancelTelling = systemClock.setTimer(TELL_DELAY_MS, () => {
      this.#cancelTelling = undefined;
      void this.#tellMesh();
    });
  }

  async #tellMesh(): Promise<void> {
    const mesh = await this.mesh();
    const told = JSON.stringify(mesh);
    if (told === this.#told) return;
    this.#told = told;
    this.#tell({ mesh });
  }
}
