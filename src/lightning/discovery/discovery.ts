import { createActor, type Actor } from 'xstate';
import { discoveryMachine, GOSSIP_PEERS } from '../../../machines/discovery/discovery.machine.ts';
import type { Census, DiscoveryEffect, DiscoveryEvent } from '../../../machines/discovery/discovery.machine.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { toHostPort, type NodeAddress } from '../../../protocols/gossip/node-address.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { hasFeature } from '../../../protocols/wire/features.ts';
import { groupOf } from '../../bitcoin/light/address-book.ts';
import type { Logger } from '../../common/logging.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { messageOf, NetworkError } from '../network/errors.ts';
import type { Network } from '../network/network.ts';
import type { PeerManager } from '../peers/peer-manager.ts';
import { Candidates, type CandidatesOptions } from './candidates.ts';
import type { Candidate } from './peer-sources.ts';

export interface DiscoveryOptions extends CandidatesOptions {
  readonly network: Pick<Network, 'nodeId' | 'connect'>;
  readonly peers: Pick<PeerManager, 'list' | 'has' | 'isLinked' | 'isUp' | 'features' | 'disconnect' | 'isSuspended'>;
  /** Whether the node has a channel with the peer that cost money, or its owner chose the peer. */
  readonly isTrusted: (nodeId: NodeId) => boolean;
  /** Whether the connection serves something other than gossip. */
  readonly isNeeded: (nodeId: NodeId) => boolean;
  /** Whether the syncs with a connected peer have shown that it gives no graph. */
  readonly isOfNoUse: (nodeId: NodeId) => boolean;
  readonly logger: Logger;
}

/** A node that did not answer rests this long. The fault may have been with this machine's network. */
const UNREACHED_REST_MS = 60_000;
/** A lost peer is not redialled for as long as a misbehaving peer's gossip is ignored. */
const GONE_REST_MS = 600_000;

interface Found {
  readonly candidate: Candidate;
  /** The network of its address, once that is known. */
  group?: string;
  isDialling: boolean;
}

/**
 * Runs the chart that keeps gossip peers. The peers that it finds stay strangers: they get no trust and no share that
 * an inbound peer would not get, and nothing about them is stored.
 */
export class Discovery {
  readonly #options: DiscoveryOptions;
  readonly #candidates: Candidates;
  readonly #actor: Actor<typeof discoveryMachine>;
  readonly #effects: DiscoveryEffect[] = [];
  /** The nodes that are being dialled or are linked, the oldest first. */
  readonly #found = new Map<NodeId, Found>();
  readonly #tasks: Tasks;

  constructor(options: DiscoveryOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#candidates = new Candidates(options);
    const emit = (effect: DiscoveryEffect): void => void this.#effects.push(effect);
    this.#actor = createActor(discoveryMachine, { input: { emit } }).start();
  }

  /** Must be called once the network runs, and the node has begun to dial its own peers. */
  start(): void {
    this.#send('start');
  }

  /** Whether the node has dialled this peer for its gossip. */
  has(nodeId: NodeId): boolean {
    return this.#found.has(nodeId);
  }

  suspend(): void {
    this.#send('suspend');
  }

  resume(): void {
    this.#send('resume');
  }

  stop(): void {
    this.#tasks.stop();
    this.#actor.stop();
  }

  #send(type: DiscoveryEvent['type']): void {
    if (this.#tasks.isStopped) return;
    this.#review();
    this.#actor.send({ type, ...this.#census() });
    for (const effect of this.#effects.splice(0)) this.#perform(effect);
  }

  /** Frees the places of peers that have gone, or that have no gossip to share. */
  #review(): void {
    const { peers } = this.#options;
    for (const [nodeId, { isDialling }] of this.#found) {
      const isLost = peers.isUp(nodeId) ? !this.#hasGossip(nodeId) : !peers.isLinked(nodeId);
      if (isLost && !isDialling) this.#drop(nodeId, 'it has no gossip to share');
    }
  }

  /**
   * Strangers that have dialled in do not count, since anybody could otherwise end the search. Nor do the node's own
   * peers while they have told it of no channel.
   */
  #census(): Census {
    const { peers, graph, isTrusted } = this.#options;
    const own = peers.list().filter(({ nodeId }) => isTrusted(nodeId) && !this.#found.has(nodeId));
    const isGraphEmpty = graph.channelCount === 0;
    const serving = isGraphEmpty ? [] : own.filter(({ nodeId, isConnected }) => isConnected && this.#hasGossip(nodeId));
    return {
      numMissing: Math.max(0, GOSSIP_PEERS - this.#found.size - serving.length),
      hasOwnPeers: own.length > 0,
      isGraphEmpty,
      isSuspended: peers.isSuspended,
    };
  }

  #perform(effect: DiscoveryEffect): void {
    const { sources, isNeeded } = this.#options;
    switch (effect.type) {
      case 'askSeeds':
        void Promise.all(sources.seeds.map((seed) => this.#ask(seed))).then(() => this.#send('answered'));
        return;
      case 'dial':
        void Promise.all(Array.from({ length: effect.count }, () => this.#dialNext())).then(() =>
          this.#send('dialled'),
        );
        return;
      case 'dropOldest': {
        const oldest = [...this.#found.keys()].find((nodeId) => !isNeeded(nodeId));
        if (oldest !== undefined) this.#drop(oldest, 'it has announced no channel');
        return;
      }
      case 'forgetAttempts':
        this.#candidates.endRests();
        return;
      case 'setTimer':
        this.#tasks.after(effect.delayMs, () => this.#send(effect.timer), effect.timer);
    }
  }

  async #ask(seed: string): Promise<void> {
    const { sources, logger } = this.#options;
    const { signal } = this.#tasks;
    try {
      this.#candidates.seedAnswered(seed, await sources.askSeed(seed, signal));
    } catch (error) {
      if (!signal.aborted) logger.info(`the DNS seed ${seed} returned no Lightning node: ${messageOf(error)}`);
    }
  }

  async #dialNext(): Promise<void> {
    const { network, peers, logger } = this.#options;
    try {
      // The manager also has the peers that the node dials anyway, and those that the owner keeps away.
      const candidate = this.#candidates.next(
        ({ nodeId, address }) =>
          nodeId !== network.nodeId &&
          !peers.has(nodeId) &&
          !this.#found.has(nodeId) &&
          (address.type === 'dns' || this.#mayDial(address)),
      );
      if (candidate !== undefined) await this.#dial(candidate);
    } catch (error) {
      if (error instanceof RunnelError) logger.debug(`could not connect to a gossip peer: ${error.message}`);
      else logger.error({ err: error }, 'the search for gossip peers has met an unexpected error');
    }
  }

  async #dial(candidate: Candidate): Promise<void> {
    const { network, peers, sources, logger } = this.#options;
    const { signal } = this.#tasks;
    const { nodeId } = candidate;
    const found: Found = { candidate, isDialling: true };
    this.#found.set(nodeId, found);
    try {
      // The network gets the address that was checked and not the name, which could resolve differently next time.
      const all =
        candidate.address.type === 'dns' ? await sources.resolve(candidate.address, signal) : [candidate.address];
      const address = all.find((each) => this.#mayDial(each));
      if (address === undefined)
        throw new NetworkError('invalid_address', `${candidate.address.host} has no address that may be dialled`);
      if (signal.aborted || peers.isSuspended)
        throw new NetworkError('network_stopped', 'the node allows no connections now');
      found.group = groupOf(address.host);
      await network.connect(nodeId, toHostPort(address));
      found.isDialling = false;
      logger.info({ peer: nodeId }, `dialled ${toHostPort(address)} for its gossip`);
    } catch (error) {
      this.#found.delete(nodeId);
      this.#candidates.rest(candidate, UNREACHED_REST_MS);
      throw error;
    }
  }

  /** Two peers in one network are likely to have one owner. */
  #mayDial(address: NodeAddress): boolean {
    const group = groupOf(address.host);
    return this.#options.sources.mayDial(address) && ![...this.#found.values()].some((each) => each.group === group);
  }

  #hasGossip(nodeId: NodeId): boolean {
    const { peers, isOfNoUse } = this.#options;
    return hasFeature(peers.features(nodeId), 'gossip_queries') && !isOfNoUse(nodeId);
  }

  #drop(nodeId: NodeId, reason: string): void {
    const { peers, isNeeded } = this.#options;
    const found = this.#found.get(nodeId);
    if (found !== undefined) this.#candidates.rest(found.candidate, GONE_REST_MS);
    this.#found.delete(nodeId);
    if (peers.isLinked(nodeId) && !isNeeded(nodeId)) void peers.disconnect(nodeId, reason);
  }
}
