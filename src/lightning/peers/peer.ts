import { createActor, type ActorRefFrom } from 'xstate';
import { peerMachine, type PeerEffect, type PeerEvent, type PeerTiming } from '../../../machines/peer/peer.machine.ts';
import { cachedLogic } from '../../../machines/stepping/cached-logic.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import type { LinkInfo, Network } from '../network/network.ts';
import { PeerError } from './errors.ts';
import { PeerAddresses } from './peer-addresses.ts';
import type { PeerStore } from './peer-store.ts';

/** The handlers get each peer's messages, connections and disconnections in the order in which they happened. */
export interface PeerHandlers {
  onPeerUp(nodeId: NodeId): void;
  onPeerDown(nodeId: NodeId): void;
  onMessage(nodeId: NodeId, message: Message, bytes: Uint8Array): void;
  /** Called for gossip that cannot be read. Another node may have made it, so the connection stays. */
  onUnreadableGossip(nodeId: NodeId, bytes: Uint8Array): void;
}

export interface PeerOptions {
  readonly network: Network;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: PeerStore;
  readonly features: Uint8Array;
  readonly chainHash: Uint8Array;
  readonly timing?: Partial<PeerTiming>;
}

/** A peer needs these things from the manager that made it. */
export interface PeerOwner {
  readonly handlers: PeerHandlers;
  /** Ends the connection. Resolves when it has ended, also if that failed. */
  readonly disconnect: (nodeId: NodeId, reason: string) => Promise<void>;
  readonly tasks: Tasks;
  readonly queueDial: (dial: () => Promise<void>) => void;
  /** Returns the features for the next `init` to this peer. */
  readonly featuresFor: (nodeId: NodeId) => Uint8Array;
}

export interface PeerInfo {
  readonly nodeId: NodeId;
  readonly isConnected: boolean;
  /** The user wants no connection with this peer until it is admitted again. */
  readonly isApart: boolean;
  readonly inbound: boolean;
  readonly address: string | undefined;
  /** The node through which the present link goes. */
  readonly relay?: NodeId | undefined;
  readonly features: Uint8Array;
}

/** This is how long a connection may take until both `init` messages are exchanged. */
const CONNECT_TIMEOUT_MS = 15_000;

/** Runs the chart of one peer over the network's links. The chart exchanges `init`, sends pings and reconnects. */
export class Peer {
  readonly nodeId: NodeId;
  readonly addresses: PeerAddresses;
  /** The feature bits of our last `init`. */
  offered: Uint8Array;
  readonly #options: PeerOptions;
  readonly #owner: PeerOwner;
  readonly #actor: ActorRefFrom<typeof peerMachine>;
  /** Callers of `connect` that wait for both `init` messages. */
  readonly #callers: Callers;
  #cancelTimer: () => void = () => {};
  /** Resolves when the last connection that the peer's chart closed has ended. */
  #hangingUp: Promise<void> = Promise.resolve();
  /** Callers of `connect` dial with these once the peer is no longer suspended. */
  readonly #deferredDials: (() => void)[] = [];
  #inbound = false;
  #relay: NodeId | undefined;
  #isForgotten = false;

  constructor(nodeId: NodeId, options: PeerOptions, owner: PeerOwner) {
    const { features, chainHash, timing, clock } = options;
    this.nodeId = nodeId;
    this.offered = features;
    this.#options = options;
    this.#owner = owner;
    this.#callers = new Callers(clock);
    this.addresses = new PeerAddresses(nodeId, options);
    const effects: PeerEffect[] = [];
    const emit = (effect: PeerEffect): void => void effects.push(effect);
    const input = { features, chainHash, timing: { ...defaultPeerTiming, ...timing }, emit };
    this.#actor = createActor(cachedLogic(peerMachine), { input });
    this.#actor.subscribe(() => {
      for (const effect of effects.splice(0)) this.#perform(effect);
    });
    this.#actor.start();
  }

  get isUp(): boolean {
    return typeof this.#actor.getSnapshot().value.link === 'object';
  }

  /** There is a connection, though the `init` messages may not be exchanged yet. */
  get isLinked(): boolean {
    return this.isUp || this.#actor.getSnapshot().value.link === 'initializing';
  }

  get isNamed(): boolean {
    return this.#actor.getSnapshot().value.choice === 'named';
  }

  /** There is a channel with the peer. */
  get isWanted(): boolean {
    return this.#actor.getSnapshot().value.interest === 'wanted';
  }

  /** The chart reconnects to this peer by itself, and no caller of `connect` waits for it. */
  get isRedialled(): boolean {
    return (this.isWanted || this.isNamed) && this.#callers.count === 0;
  }

  /** Nothing needs this peer: it is neither connected nor wanted, and nobody waits for it. */
  get isIdle(): boolean {
    return this.#actor.getSnapshot().value.link === 'down' && !this.isWanted && this.#callers.count === 0;
  }

  /** The feature bits (BOLT 9) of the peer's last `init`. */
  get features(): Uint8Array {
    return this.#actor.getSnapshot().context.theirFeatures;
  }

  get info(): PeerInfo {
    return {
      nodeId: this.nodeId,
      isConnected: this.isUp,
      isApart: this.#actor.getSnapshot().value.link === 'apart',
      inbound: this.#inbound,
      address: this.addresses.reached,
      relay: this.#relay,
      features: this.features,
    };
  }

  want(): void {
    this.#send({ type: 'want' });
    this.#saveAddresses();
  }

  unwant(): void {
    this.#send({ type: 'unwant' });
    if (!this.isNamed) this.addresses.forgetSaid();
  }

  /** `address` is tried later if the peer has dialled in, and has given none for itself. */
  name(address?: string): void {
    if (address !== undefined && this.addresses.all().length === 0) this.addresses.noteSaid(address);
    this.#send({ type: 'name' });
    this.#saveAddresses();
  }

  unname(): void {
    this.#send({ type: 'unname' });
    if (!this.isWanted) this.addresses.forgetSaid();
  }

  /**
   * Connects, at the given address if there is one, and resolves once both `init` messages are exchanged. Throws
   * `PeerError`.
   */
  async connect(address?: string): Promise<void> {
    if (this.isUp) return;
    const { nodeId, addresses } = this;
    const { done: up, giveUp } = this.#callers.wait(
      CONNECT_TIMEOUT_MS,
      () => new PeerError('peer_unreachable', `${nodeId} did not answer in time`),
    );
    try {
      if (this.#isSuspended) await Promise.race([new Promise<void>((dial) => this.#deferredDials.push(dial)), up]);
      // Either promise may reject first, and the other one must not reject unhandled.
      await Promise.all([this.#options.network.connect(nodeId, address ?? addresses.all()[0]), up]);
    } catch (error) {
      giveUp();
      if (error instanceof PeerError) throw error;
      throw new PeerError('peer_unreachable', `could not connect to ${nodeId}: ${text(error)}`, {}, { cause: error });
    }
    // Only the address at which the peer answered replaces the stored one. It may differ from the address that was
    // asked for.
    if (!this.#inbound) addresses.save();
  }

  async keepApart(): Promise<void> {
    this.#callers.rejectAll(
      new PeerError('peer_refused', `the connection to ${this.nodeId} is blocked by \`runnel disconnect --stay\``),
    );
    this.#send({ type: 'keepApart' });
    await this.#hangingUp;
  }

  admit(): void {
    this.#send({ type: 'admit' });
  }

  suspend(): void {
    this.#send({ type: 'suspend' });
  }

  /** Dials once the old connection has ended, since the network would take that for the new one. */
  async resume(isStillDue: () => boolean): Promise<void> {
    for (let ended; ended !== this.#hangingUp;) await (ended = this.#hangingUp);
    if (!isStillDue()) return;
    this.#send({ type: 'resume' });
    for (const dial of this.#deferredDials.splice(0)) dial();
  }

  linkUp({ inbound, address, relay }: LinkInfo): void {
    this.#relay = relay;
    this.#inbound = inbound;
    if (!inbound) {
      this.addresses.reached = address;
      this.#saveAddresses();
    }
    this.#send({ type: 'linkUp' });
  }

  linkDown(reason: string): void {
    this.#relay = undefined;
    if (!this.#isSuspended)
      this.#callers.rejectAll(new PeerError('peer_refused', `${this.nodeId} closed the connection: ${reason}`));
    this.#send({ type: 'linkDown' });
  }

  linkBusy(): void {
    // This is called for many messages, and concerns one state only.
    const { link } = this.#actor.getSnapshot().value;
    if (typeof link === 'object' && link.up === 'pinged') this.#send({ type: 'linkBusy' });
  }

  addressSaid(address: string): void {
    this.addresses.noteSaid(address);
    this.#saveAddresses();
  }

  message(message: Message, bytes: Uint8Array): void {
    this.#send({ type: 'message', message, bytes });
  }

  /** Ends the peer's chart. It gets no more events. */
  forget(): void {
    this.#isForgotten = true;
    this.#cancelTimer();
    this.#actor.stop();
  }

  get #isSuspended(): boolean {
    return this.#actor.getSnapshot().value.link === 'suspended';
  }

  #send(event: PeerEvent): void {
    if (!this.#isForgotten) this.#actor.send(event);
  }

  #perform(effect: PeerEffect): void {
    const { network } = this.#options;
    const { handlers, disconnect, tasks } = this.#owner;
    const { nodeId } = this;
    switch (effect.type) {
      case 'send': {
        const { message } = effect;
        if (message.type === 'init') this.offered = this.#owner.featuresFor(nodeId);
        network.send(nodeId, [
          encodeMessage(message.type === 'init' ? { ...message, features: this.offered } : message),
        ]);
        return;
      }
      case 'deliver':
        handlers.onMessage(nodeId, effect.message, effect.bytes);
        return;
      case 'connect':
        this.#owner.queueDial(this.#reconnect);
        return;
      case 'disconnect':
        this.#hangingUp = disconnect(nodeId, effect.reason);
        return;
      case 'peerUp':
        this.#callers.resolveAll();
        handlers.onPeerUp(nodeId);
        return;
      case 'peerDown':
        handlers.onPeerDown(nodeId);
        return;
      case 'setTimer':
        this.#cancelTimer();
        this.#cancelTimer = tasks.after(effect.delayMs, () => this.#send({ type: 'timer' }));
        return;
    }
  }

  /** The chart may have moved on while the dial was queued, for example because the peer has connected to us. */
  readonly #reconnect = async (): Promise<void> => {
    if (this.#isForgotten || this.#actor.getSnapshot().value.link !== 'connecting') return;
    await this.#dial().catch(() => this.#send({ type: 'connectFailed' }));
  };

  /** Dials the stored addresses first. The peer may have moved, so the network then looks for it by its id. */
  async #dial(): Promise<void> {
    const { network } = this.#options;
    for (const address of this.addresses.all()) {
      try {
        return await network.connect(this.nodeId, address);
      } catch {
        // The search by id below fails with an error that says as much.
      }
    }
    await network.connect(this.nodeId);
  }

  /** Saves the addresses only of peers that this node dials again, since there may be any number of others. */
  #saveAddresses(): void {
    if (this.isWanted || this.isNamed) this.addresses.save();
  }
}

const text = (error: unknown): string => (error instanceof Error ? error.message : String(error));

interface Caller {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** Callers that wait for the same event, each with a timeout of its own. */
class Callers {
  readonly #clock: Clock;
  readonly #callers = new Set<Caller>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#callers.size;
  }

  /**
   * Adds a caller. Its promise `done` settles with `resolveAll` or `rejectAll`, or rejects with the error of
   * `onTimeout`. After `giveUp` it never settles.
   */
  wait(timeoutMs: number, onTimeout: () => Error): { readonly done: Promise<void>; readonly giveUp: () => void } {
    let giveUp = (): void => {};
    const done = new Promise<void>((resolve, reject) => {
      const cancel = this.#clock.setTimer(timeoutMs, () => caller.reject(onTimeout()));
      const caller: Caller = { resolve: () => (giveUp(), resolve()), reject: (error) => (giveUp(), reject(error)) };
      this.#callers.add(caller);
      giveUp = () => {
        cancel();
        this.#callers.delete(caller);
      };
    });
    return { done, giveUp };
  }

  resolveAll(): void {
    for (const { resolve } of this.#callers) resolve();
  }

  rejectAll(error: Error): void {
    for (const { reject } of this.#callers) reject(error);
  }
}

export const defaultPeerTiming: PeerTiming = {
  pingIntervalMs: 60_000,
  pongTimeoutMs: 30_000,
  // The side that is dialled waits a whole round trip for `init`, as it does for a pong.
  initTimeoutMs: 30_000,
  lastingMs: 10_000,
  firstRetryMs: 1_000,
  longestRetryMs: 60_000,
};
