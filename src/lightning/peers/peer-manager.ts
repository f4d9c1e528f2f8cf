import { negotiatedFeatures, type ChannelFeature } from '../../../machines/channel/features.ts';
import { isBroadcast } from '../../../protocols/gossip/gossip-message.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { ALL_CHANNELS } from '../../../protocols/wire/bolt1.ts';
import { isNegotiated } from '../../../protocols/wire/features.ts';
import {
  decodeMessage,
  encodeMessage,
  UnknownMessageError,
  WireError,
  type Message,
} from '../../../protocols/wire/messages.ts';
import { peerText, printable } from '../../../protocols/wire/peer-text.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import type { LinkInfo } from '../network/network.ts';
import { DialQueue } from './dial-queue.ts';
import { withoutDualFunding } from './offered-features.ts';
import type { PeerLog } from './peer-log.ts';
import { Peer, type PeerHandlers, type PeerInfo, type PeerOptions } from './peer.ts';

export interface PeerManagerOptions extends PeerOptions {
  readonly peerLog: PeerLog;
  /** Whether an HTLC depends on the peer. The node reconnects to such peers first. */
  readonly isUrgent?: (nodeId: NodeId) => boolean;
  /** Called when the manager forgets a peer that nothing needs any more. */
  readonly onForgotten?: (nodeId: NodeId) => void;
}

/** Holds the peers and finds them by their node ids. It decodes what they send. */
export class PeerManager {
  readonly #options: PeerManagerOptions;
  #startedWith: PeerHandlers | undefined;
  readonly #peers = new Map<NodeId, Peer>();
  /** Each peer's chart is told of this, also that of a new peer. */
  #isSuspended = false;
  readonly #tasks: Tasks;
  readonly #dials: DialQueue;
  /** The next `init` to each of these peers lacks option_dual_fund. */
  readonly #withoutDualFunding = new Set<NodeId>();

  constructor(options: PeerManagerOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#dials = new DialQueue(this.#tasks);
  }

  /**
   * Call this once, before the network reports any peer. The handlers come separately because they may need this
   * manager.
   */
  start(handlers: PeerHandlers): void {
    this.#startedWith = handlers;
  }

  get #handlers(): PeerHandlers {
    if (this.#startedWith === undefined) throw new Error('expected start() before the first peer');
    return this.#startedWith;
  }

  isUp(nodeId: NodeId): boolean {
    return this.#peers.get(nodeId)?.isUp === true;
  }

  /** Whether there is a connection, though the `init` messages may not be exchanged yet. */
  isLinked(nodeId: NodeId): boolean {
    return this.#peers.get(nodeId)?.isLinked === true;
  }

  /** Whether the peer is connected, is being dialled, or is kept apart. */
  has(nodeId: NodeId): boolean {
    return this.#peers.has(nodeId);
  }

  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  /** Returns whether there is a channel with the peer. */
  isWanted(nodeId: NodeId): boolean {
    return this.#peers.get(nodeId)?.isWanted === true;
  }

  /** Whether this node wants a connection with the peer, and the user does not keep them apart. */
  isSought(nodeId: NodeId): boolean {
    const peer = this.#peers.get(nodeId);
    return peer !== undefined && peer.isWanted && !peer.info.isApart;
  }

  isRedialled(nodeId: NodeId): boolean {
    return this.#peers.get(nodeId)?.isRedialled === true;
  }

  /** Whether a new connection with the peer would stay. */
  mayLink(nodeId: NodeId): boolean {
    return !this.#isSuspended && this.#peers.get(nodeId)?.info.isApart !== true;
  }

  /** Whether the user keeps this node and the peer apart. */
  isApart(nodeId: NodeId): boolean {
    return this.#peers.get(nodeId)?.info.isApart === true;
  }

  info(nodeId: NodeId): PeerInfo | undefined {
    return this.#peers.get(nodeId)?.info;
  }

  list(): PeerInfo[] {
    return [...this.#peers.values()].map(({ info }) => info);
  }

  /** Returns the feature bits (BOLT 9) of the peer's last `init`, or no bits for an unknown peer. */
  features(nodeId: NodeId): Uint8Array {
    return this.#peers.get(nodeId)?.features ?? new Uint8Array();
  }

  /** Returns the features of channels that this node's `init` and the peer's last one negotiate. */
  channelFeatures(nodeId: NodeId): readonly ChannelFeature[] | undefined {
    return negotiatedFeatures(this.#options.features, this.features(nodeId));
  }

  /** Tells whether both sides offer option_dual_fund, whatever this connection has negotiated. */
  canFundTogether(nodeId: NodeId): boolean {
    return this.isUp(nodeId) && isNegotiated(this.#options.features, this.features(nodeId), 'option_dual_fund');
  }

  /** Tells whether the present connection has negotiated option_dual_fund. */
  fundsTogether(nodeId: NodeId): boolean {
    const peer = this.#peers.get(nodeId);
    return peer !== undefined && isNegotiated(peer.offered, peer.features, 'option_dual_fund');
  }

  /**
   * Connects anew, with or without option_dual_fund. With it, open_channel must not be sent (BOLT 2, "The open_channel2
   * Message"), though only that message can do what some openings need. A connection that this node could not make
   * again stays as it is, and the peer decides whether it takes the opening. Throws `PeerError`.
   */
  async renegotiate(nodeId: NodeId, fundsTogether: boolean): Promise<void> {
    const address = this.address(nodeId);
    if (address === undefined && this.#peers.get(nodeId)?.info.inbound === true) return;
    if (!fundsTogether) this.#withoutDualFunding.add(nodeId);
    try {
      await this.disconnect(nodeId, 'the channel has to be opened by the other protocol');
      await this.connect(nodeId, address);
    } finally {
      this.#withoutDualFunding.delete(nodeId);
    }
  }

  /** Returns the address at which this node last reached the peer. */
  address(nodeId: NodeId): string | undefined {
    return this.#peers.get(nodeId)?.addresses.reached ?? this.#options.store.address(nodeId);
  }

  /** Returns the address that a peer gave for itself when it dialled this node. */
  saidAddress(nodeId: NodeId): string | undefined {
    return this.#peers.get(nodeId)?.addresses.said ?? this.#options.store.saidAddress(nodeId);
  }

  /** Stores an address to try for a peer that this node has never reached. */
  suggestAddress(nodeId: NodeId, address: string): void {
    const { store } = this.#options;
    if (this.#peers.has(nodeId) || store.address(nodeId) !== undefined) return;
    store.saveAddress(nodeId, address);
  }

  /** Keeps a connection to the peer from now on, for its channels. */
  want(nodeId: NodeId): void {
    this.#peer(nodeId).want();
  }

  unwant(nodeId: NodeId): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    peer.unwant();
    this.#forgetIfIdle(peer);
  }

  /** Keeps a connection to a peer that the user has named, also after a restart. It gains none of a channel's rights. */
  name(nodeId: NodeId, address?: string): void {
    if (this.#peers.get(nodeId)?.isNamed !== true) this.#options.store.saveNamed(nodeId);
    this.#peer(nodeId).name(address);
  }

  /** Takes `name` back. A connection stays. */
  unname(nodeId: NodeId): void {
    this.#options.store.forgetNamed(nodeId);
    const peer = this.#peers.get(nodeId);
    if (peer?.isNamed !== true) return;
    peer.unname();
    this.#forgetIfIdle(peer);
  }

  /** Dials the peers that the user has named before this start. */
  dialNamed(): void {
    for (const nodeId of this.#options.store.named()) this.#peer(nodeId).name();
  }

  /**
   * Connects, at the given address if there is one, and resolves once both `init` messages are exchanged. Throws
   * `PeerError`.
   */
  async connect(nodeId: NodeId, address?: string): Promise<void> {
    const peer = this.#peer(nodeId);
    try {
      await peer.connect(address);
    } catch (error) {
      this.#forgetIfIdle(peer);
      throw error;
    }
  }

  /**
   * Ends the connection, and neither makes nor accepts another until `admit`. Resolves when the peer is gone. A restart
   * forgets this.
   */
  async keepApart(nodeId: NodeId): Promise<void> {
    await this.#peer(nodeId).keepApart();
  }

  /** Allows connections with a peer that was kept apart. */
  admit(nodeId: NodeId): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    peer.admit();
    if (this.#isSuspended) peer.suspend();
    this.#forgetIfIdle(peer);
  }

  /**
   * Ends all connections, and neither makes nor accepts one until `resume`. This may be called within a turn, so the
   * handlers hear of it only after the call.
   */
  suspend(): void {
    this.#isSuspended = true;
    void Promise.resolve().then(() => {
      for (const peer of this.#peers.values()) peer.suspend();
    });
  }

  /** Allows connections, and dials each wanted peer now, however long it would have waited. */
  resume(): void {
    this.#isSuspended = false;
    const isStillDue = (): boolean => !this.#isSuspended && !this.#tasks.isStopped;
    for (const peer of this.#peers.values()) void peer.resume(isStillDue).then(() => this.#forgetIfIdle(peer));
  }

  /** Resolves when the peer is gone, also if it was not connected. */
  async disconnect(nodeId: NodeId, reason: string): Promise<void> {
    try {
      await this.#options.network.disconnect(nodeId, reason);
    } catch (error) {
      this.#options.logger.warn({ peer: nodeId, err: error }, 'a connection did not end cleanly');
    }
  }

  send(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    if (messages.length > 0 && this.isUp(nodeId)) this.#options.network.send(nodeId, messages);
  }

  // The network's handlers call the methods from here on.

  linkUp(nodeId: NodeId, info: LinkInfo): void {
    if (this.#tasks.isStopped) return;
    // A stranger must leave nothing behind.
    if (this.#isSuspended && !this.#peers.has(nodeId)) void this.disconnect(nodeId, 'this node reads the chain first');
    else this.#peer(nodeId).linkUp(info);
  }

  /**
   * Notes the address that a peer gave for itself when it dialled this node. From now on this node can dial the peer
   * too, also after a restart.
   */
  addressSaid(nodeId: NodeId, address: string): void {
    this.#peers.get(nodeId)?.addressSaid(address);
  }

  linkDown(nodeId: NodeId, reason: string): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    peer.linkDown(reason);
    this.#forgetIfIdle(peer);
  }

  /** Notes that the peer's messages arrive, but that others wait in one direction of the link. */
  linkBusy(nodeId: NodeId): void {
    this.#peers.get(nodeId)?.linkBusy();
  }

  message(nodeId: NodeId, bytes: Uint8Array): void {
    const peer = this.#peers.get(nodeId);
    if (peer === undefined) return;
    let message: Message;
    try {
      message = decodeMessage(bytes);
    } catch (error) {
      if (peer.isUp && isBroadcast(bytes)) this.#handlers.onUnreadableGossip(nodeId, bytes);
      else this.#refuse(nodeId, error);
      return;
    }
    peer.message(message, bytes);
  }

  stop(): void {
    this.#tasks.stop();
  }

  /**
   * BOLT 1: an unknown message with an odd type is ignored. An unknown even type, or bytes that are no message, end the
   * connection.
   */
  #refuse(nodeId: NodeId, error: unknown): void {
    if (error instanceof UnknownMessageError && error.ignorable) return;
    if (!(error instanceof WireError)) throw error;
    const { peerLog, network } = this.#options;
    peerLog(nodeId)?.warn({ peer: nodeId, code: error.code }, `closing the connection: ${error.message}`);
    const data = printable(peerText`a message could not be decoded: ${error.code}`);
    network.send(nodeId, [encodeMessage({ type: 'warning', channelId: ALL_CHANNELS, data })]);
    void this.disconnect(nodeId, error.message);
  }

  #peer(nodeId: NodeId): Peer {
    const known = this.#peers.get(nodeId);
    if (known !== undefined) return known;
    const peer = new Peer(nodeId, this.#options, {
      handlers: this.#handlers,
      disconnect: (id, reason) => this.disconnect(id, reason),
      tasks: this.#tasks,
      queueDial: (dial) => this.#dials.add(dial, this.#options.isUrgent?.(nodeId) === true),
      featuresFor: (id) =>
        this.#withoutDualFunding.has(id) ? withoutDualFunding(this.#options.features) : this.#options.features,
    });
    this.#peers.set(nodeId, peer);
    if (this.#isSuspended) peer.suspend();
    return peer;
  }

  /** Forgets a peer that is neither connected nor wanted, so that strangers leave nothing behind. */
  #forgetIfIdle(peer: Peer): void {
    if (!peer.isIdle || this.#peers.get(peer.nodeId) !== peer) return;
    peer.forget();
    this.#peers.delete(peer.nodeId);
    this.#options.onForgotten?.(peer.nodeId);
  }
}
