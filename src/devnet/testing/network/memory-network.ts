import { hexOf } from '../../../../protocols/hex.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { MAX_BOLT_MESSAGE_BYTES, NetworkError, messageTooLarge } from '../../../lightning/network/errors.ts';
import type { NetworkErrorCode } from '../../../lightning/network/errors.ts';
import type { Network, NetworkHandlers } from '../../../lightning/network/network.ts';
import { pairKey } from '../../link-shaping/plan.ts';
import { MemoryLink, memoryAddress } from './memory-link.ts';
import type { LinkOwner, LinkTiming, MemoryLinkEnd } from './memory-link.ts';
import { Course, type Shaping } from './memory-timing.ts';

export interface MemoryHubOptions {
  readonly clock: Clock;
  /** A seeded generator of numbers in [0, 1). Nothing else is random, so the same seed gives the same run. */
  readonly random: () => number;
  /** Every message takes a whole number of milliseconds from `minDelayMs` to `maxDelayMs`, both included. */
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** A link with a shape takes its delays from that instead. */
  readonly shaping?: Shaping;
}

/** Connects nodes within one process, over links in memory and with an injected clock. */
export interface MemoryHub {
  /**
   * Returns the network of a node. After a crash or a stop, the restarted node needs a new one.
   * @throws Error while the node's earlier network still runs
   */
  network(nodeId: NodeId): Network;
  /**
   * Breaks the link between two nodes and allows no new one until `heal`. In each direction a random number of the
   * messages in flight still arrives: always the oldest, in order.
   */
  cut(a: NodeId, b: NodeId): void;
  heal(a: NodeId, b: NodeId): void;
  /**
   * Takes a node off the network until the returned function is called. Its peers see their links end. The node's own
   * ends stay up and carry nothing, as after a sleep or a change of network.
   */
  unplug(nodeId: NodeId): () => void;
  /** Delivers what was held back in directions that `shaping` no longer mutes. */
  resume(): void;
  /**
   * Ends a node at once, as `kill -9` does. Its handlers are not called again, and none of its promises settles. Some
   * of its messages in flight still arrive, as with `cut`. Messages to it are lost.
   */
  crash(nodeId: NodeId): void;
  /** Shows a listener each message as it arrives, until the returned function is called. */
  overhear(listener: Listener): () => void;
}

type Listener = (from: NodeId, to: NodeId, message: Uint8Array) => void;

/** A gossip message is remembered for this time, as in gossipsub. */
const GOSSIP_SEEN_MS = 120_000;
/** The bytes that may be in flight from one peer to another before the link ends. */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;

/** Makes the links in memory for simulations; see `MemoryHub`. Handlers never run inside a call to the network. */
export function createMemoryHub(options: MemoryHubOptions): MemoryHub {
  const hub = new Hub(options);
  return {
    network: (nodeId) => hub.network(nodeId),
    cut: (a, b) => hub.cut(a, b),
    heal: (a, b) => void hub.cuts.delete(pairKey(a, b)),
    unplug: (nodeId) => hub.unplug(nodeId),
    resume: () => hub.resume(),
    crash: (nodeId) => hub.crash(nodeId),
    overhear(listener) {
      hub.listeners.add(listener);
      return () => void hub.listeners.delete(listener);
    },
  };
}

class Hub implements LinkTiming {
  readonly clock: Clock;
  readonly nodes = new Map<NodeId, MemoryNetwork>();
  readonly cuts = new Set<string>();
  readonly listeners = new Set<Listener>();
  readonly #unplugged = new Set<NodeId>();
  readonly #options: MemoryHubOptions;

  constructor(options: MemoryHubOptions) {
    this.#options = options;
    this.clock = options.clock;
  }

  network(nodeId: NodeId): Network {
    if (this.nodes.get(nodeId)?.alive === true) throw new Error(`${nodeId} has a network that has not ended`);
    const network = new MemoryNetwork(this, nodeId);
    this.nodes.set(nodeId, network);
    return network;
  }

  cut(a: NodeId, b: NodeId): void {
    this.cuts.add(pairKey(a, b));
    this.nodes.get(a)?.ends.get(b)?.link.break('the link was cut');
    this.nodes.get(b)?.ends.get(a)?.link.break('the link was cut');
  }

  crash(nodeId: NodeId): void {
    const network = this.nodes.get(nodeId);
    if (network?.alive !== true) return;
    network.alive = false;
    network.crashed = true;
    for (const end of network.ends.values()) end.leave(this.part(end.outgoing.length), 'the peer is gone');
    network.ends.clear();
  }

  unplug(nodeId: NodeId): () => void {
    this.#unplugged.add(nodeId);
    for (const end of this.nodes.get(nodeId)?.ends.values() ?? []) {
      if (end.state === 'up') end.leave(0, 'the peer is gone', 'up');
      else end.link.break('the network is gone');
    }
    return () => void this.#unplugged.delete(nodeId);
  }

  resume(): void {
    for (const { ends } of this.nodes.values()) for (const { incoming } of ends.values()) incoming.resume();
  }

  course(from: NodeId, to: NodeId): Course {
    const { minDelayMs, maxDelayMs, shaping } = this.#options;
    return new Course(this.clock, () => minDelayMs + this.#below(maxDelayMs - minDelayMs + 1), shaping, from, to);
  }

  /** Whether two nodes can connect. A handshake needs both directions. */
  isOpen(a: NodeId, b: NodeId): boolean {
    if (this.#unplugged.has(a) || this.#unplugged.has(b)) return false;
    return !this.cuts.has(pairKey(a, b)) && !this.course(a, b).isMuted && !this.course(b, a).isMuted;
  }

  /** Returns how many of `count` messages in flight survive when the link breaks. */
  part(count: number): number {
    return this.#below(count + 1);
  }

  #below(limit: number): number {
    return Math.floor(this.#options.random() * limit);
  }
}

class MemoryNetwork implements Network, LinkOwner {
  readonly nodeId: NodeId;
  readonly ends = new Map<NodeId, MemoryLinkEnd>();
  handlers: NetworkHandlers | undefined;
  /** False once the node has crashed or stopped. */
  alive = true;
  crashed = false;
  readonly #hub: Hub;
  readonly #dials = new Map<NodeId, PromiseWithResolvers<void>>();
  /** The gossip messages seen, with the time until which each is remembered, sorted by that time. */
  readonly #seen = new Map<string, number>();

  constructor(hub: Hub, nodeId: NodeId) {
    this.#hub = hub;
    this.nodeId = nodeId;
  }

  async start(handlers: NetworkHandlers): Promise<void> {
    if (!this.alive || this.handlers !== undefined) throw stopped(this.nodeId);
    this.handlers = handlers;
  }

  async stop(): Promise<void> {
    if (!this.alive) return;
    await Promise.all([...this.ends.values()].map((end) => this.#disconnectPeer(end, 'stopped', 'the peer stopped')));
    this.alive = false;
    this.ends.clear();
    for (const dial of this.#dials.values()) dial.reject(stopped(this.nodeId));
    this.#dials.clear();
  }

  listenAddresses(): readonly string[] {
    return [memoryAddress(this.nodeId)];
  }

  async connect(nodeId: NodeId, address?: string): Promise<void> {
    if (!this.#running) throw stopped(this.nodeId);
    if (nodeId === this.nodeId) throw new NetworkError('peer_is_self', `${nodeId} is this node itself`);
    // The end of a link that was just closed is reported before a new one is made.
    if (this.ends.get(nodeId)?.state === 'leaving') await Promise.resolve();
    if (this.ends.get(nodeId)?.state === 'up') return;
    const running = this.#dials.get(nodeId);
    if (running !== undefined) return running.promise;
    const dial = Promise.withResolvers<void>();
    this.#dials.set(nodeId, dial);
    this.#hub.clock.setTimer(this.#hub.course(this.nodeId, nodeId).delayMs(0), () => this.#arriveAt(nodeId, address));
    return dial.promise;
  }

  async canDial(nodeId: NodeId): Promise<boolean> {
    return this.#hub.nodes.has(nodeId);
  }

  async disconnect(nodeId: NodeId, reason: string): Promise<void> {
    const end = this.ends.get(nodeId);
    if (end?.state === 'up' && this.alive) await this.#disconnectPeer(end, reason, 'the peer disconnected');
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    const end = this.ends.get(nodeId);
    if (end === undefined || end.state !== 'up' || !this.alive) return;
    for (const message of messages) {
      if (message.length > MAX_BOLT_MESSAGE_BYTES) return end.link.break('bad_outgoing_message');
      const copy = message.slice();
      const peer = end.peer;
      end.outgoing.send(copy.length, () => {
        for (const listener of this.#hub.listeners) listener(this.nodeId, nodeId, copy);
        return peer.handlers?.onMessage(this.nodeId, copy);
      });
    }
    if (end.outgoing.queuedBytes > MAX_QUEUED_BYTES) end.link.break('outgoing_queue_full');
  }

  queuedBytes(nodeId: NodeId): number {
    return this.ends.get(nodeId)?.outgoing.queuedBytes ?? 0;
  }

  isLightningPeer(): boolean {
    return false;
  }

  /** Links in memory keep no scores. */
  distrustGossip(): void {}

  /** Everything that is published arrives. */
  startGossip(): void {}

  /** Broadcasts reach all peers. */
  tellGossip(): void {}

  async publishGossip(message: Uint8Array): Promise<void> {
    if (!this.#running) throw stopped(this.nodeId);
    if (message.length > MAX_BOLT_MESSAGE_BYTES) {
      throw messageTooLarge(message.length);
    }
    if (this.#firstSight(message)) this.#flood(message.slice());
  }

  async *requestSync(nodeId: NodeId, request: Uint8Array): AsyncIterable<Uint8Array> {
    const end = this.ends.get(nodeId);
    if (end === undefined || !end.usable) throw new NetworkError('not_connected', `no connection to ${nodeId}`);
    const copy = request.slice();
    const pass = async (course: Course, bytes: number, sentMs?: number): Promise<void> => {
      await new Promise<void>((resolve) => {
        this.#hub.clock.setTimer(course.delayMs(bytes, sentMs), resolve);
      });
      // A crashed node runs no more code, so whatever awaits this promise never continues.
      if (this.crashed) await new Promise<never>(() => {});
      if (!end.usable || course.isMuted)
        throw new NetworkError('stream_failed', `lost the connection to ${nodeId} while syncing`);
    };
    await pass(this.#hub.course(this.nodeId, nodeId), copy.length);
    // The peer sends all answers at once, so a shaped link delays them together.
    const [back, askedMs] = [this.#hub.course(nodeId, this.nodeId), this.#hub.clock.now()];
    const answers = end.peer.handlers?.onSyncRequest(this.nodeId, copy)[Symbol.asyncIterator]();
    if (answers === undefined) throw new NetworkError('stream_failed', `${nodeId} does not answer`);
    try {
      for (;;) {
        const next = await answers.next();
        if (next.done === true) return;
        const answer = next.value.slice();
        await pass(back, answer.length, askedMs);
        yield answer;
      }
    } finally {
      if (end.peer.alive) await answers.return?.();
    }
  }

  /** Takes the end of a dial to `nodeId`. An error counts only while no link is up. */
  dialled(nodeId: NodeId, error?: NetworkError): void {
    const dial = this.#dials.get(nodeId);
    if (dial === undefined || !this.alive) return;
    this.#dials.delete(nodeId);
    if (error === undefined) dial.resolve();
    else dial.reject(error);
  }

  /** Takes a gossip message that a neighbour passes on. */
  receiveGossip(message: Uint8Array, from: NodeId): void {
    const { handlers } = this;
    if (handlers === undefined || !this.#firstSight(message)) return;
    void handlers.onGossip(message.slice(), from).then((verdict) => {
      if (verdict === 'accept' && this.alive) this.#flood(message, from);
    });
  }

  get #running(): boolean {
    return this.alive && this.handlers !== undefined;
  }

  /** Takes this node's dial at the other node. Here it is decided which link the pair gets. */
  #arriveAt(nodeId: NodeId, address: string | undefined): void {
    // Either the dial has ended meanwhile, or the other node's dial came first. In that case its link is the pair's,
    // once its answer is here.
    if (!this.alive || !this.#dials.has(nodeId) || this.ends.has(nodeId)) return;
    const peer = this.#hub.nodes.get(nodeId);
    if (address !== undefined && address !== memoryAddress(nodeId)) {
      const other = [...this.#hub.nodes.keys()].some((id) => memoryAddress(id) === address);
      this.#dialFailed(nodeId, other ? 'peer_identity_mismatch' : 'peer_unreachable', `${address} is not ${nodeId}`);
    } else if (peer === undefined && address === undefined) {
      this.#dialFailed(nodeId, 'peer_unknown_address', `no address of ${nodeId} is known`);
    } else if (peer === undefined || !peer.#running || !this.#hub.isOpen(this.nodeId, nodeId)) {
      this.#dialFailed(nodeId, 'peer_unreachable', `${nodeId} does not answer`);
    } else {
      this.#accept(peer);
    }
  }

  #accept(peer: MemoryNetwork): void {
    const last = peer.ends.get(this.nodeId);
    // The peer does not know yet that the last link is gone, and learns it from the new one. If the last link never
    // came up, this dial answers the peer's own.
    if (last?.state === 'pending') last.leave(0, 'replaced by a new link');
    else last?.down('replaced by a new link');
    const link = new MemoryLink(this.#hub, this, peer);
    this.ends.set(peer.nodeId, link.dialler);
    peer.ends.set(this.nodeId, link.accepter);
    // This must be the first item in the pipe, so that every message of the peer comes after it.
    link.accepter.outgoing.send(0, () => link.dialler.up());
    link.accepter.up();
  }

  #dialFailed(nodeId: NodeId, code: NetworkErrorCode, message: string): void {
    this.dialled(nodeId, new NetworkError(code, message, { nodeId }));
  }

  async #disconnectPeer(end: MemoryLinkEnd, reason: string, peersReason: string): Promise<void> {
    if (end.state !== 'up') return end.leave(0, peersReason);
    end.leave(end.outgoing.length, peersReason, 'leaving');
    await Promise.resolve();
    if (!this.crashed) end.down(reason);
  }

  #flood(message: Uint8Array, except?: NodeId): void {
    for (const [peerId, end] of this.ends) {
      if (end.state !== 'up' || peerId === except) continue;
      const deliver = (): void => {
        if (end.peer.alive && this.ends.get(peerId) === end) end.peer.receiveGossip(message.slice(), this.nodeId);
      };
      // Over a shaped or muted link, gossip waits in line with the other messages.
      const { course } = end.outgoing;
      if (course.isPlain) this.#hub.clock.setTimer(course.delayMs(message.length), deliver);
      else end.outgoing.send(message.length, deliver);
    }
  }

  #firstSight(message: Uint8Array): boolean {
    const now = this.#hub.clock.now();
    for (const [key, until] of this.#seen) {
      if (until > now) break;
      this.#seen.delete(key);
    }
    const key = hexOf(message);
    if (this.#seen.has(key)) return false;
    this.#seen.set(key, now + GOSSIP_SEEN_MS);
    return true;
  }
}

function stopped(nodeId: NodeId): NetworkError {
  return new NetworkError('network_stopped', `the network of ${nodeId} is not running`);
}
