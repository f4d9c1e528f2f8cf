import { equals, fromString, toString } from 'uint8arrays';
import { HEARTBEAT_MS } from '../../../../machines/tower/tower-link.machine.ts';
import { harmless } from '../../../../protocols/harmless-text.ts';
import {
  decodeOwnMessage,
  encodeOwnMessage,
  isOwnMessage,
  MAX_WATCHED_CHANNELS,
  standingMessages,
  type OwnMessage,
  type OwnMessageOf,
} from '../../../../protocols/watchtower/own-messages.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import type { ConnectionHandlers, TowerConnection } from '../../../lightning/network/tower-transport.ts';
import type { Caller } from '../door.ts';
import { TowerError } from '../errors.ts';
import type { DoorOptions } from '../tower-options.ts';
import type { WatchStore } from './watch-store.ts';
import type { WatchedChannels } from './watched-channels.ts';

/** The limit is far above what an owner has. It bounds what a leaked address can put on the tower's disk. */
const MAX_OWN_NODES = 10_000;
/** A node's alias has at most 32 bytes (BOLT 7, "The `node_announcement` Message"). */
const ALIAS_BYTES = 32;
/** A connection that is silent for so long has died. */
const SILENCE_MS = 3 * HEARTBEAT_MS;

export interface OwnConnectionOptions extends Pick<
  DoorOptions,
  'clock' | 'chainHash' | 'writes' | 'follower' | 'logger'
> {
  readonly store: WatchStore;
  readonly channels: WatchedChannels;
  /** Never rejects. */
  readonly drill: (ownNodeId: number, drill: OwnMessageOf<'drill'>) => Promise<OwnMessageOf<'drilled'>>;
  /** Called when a write has changed a channel that has ended. */
  readonly onEndingChanged: () => void;
  readonly onEnd: (connection: OwnConnection) => void;
}

/** Serves one connection of a node of the tower's owner. It answers a message only when that is on disk. */
export class OwnConnection implements ConnectionHandlers {
  readonly caller: Caller;
  readonly #connection: TowerConnection;
  readonly #options: OwnConnectionOptions;
  /** Undefined until the node's `hello` is on disk. */
  #node: { readonly id: number; readonly alias: string } | undefined;
  #heardAtMs: number;
  #cancelTimer: () => void = () => {};
  #drill: Promise<void> | undefined;

  constructor(connection: TowerConnection, caller: Caller, options: OwnConnectionOptions) {
    this.caller = caller;
    this.#connection = connection;
    this.#options = options;
    this.#heardAtMs = options.clock.now();
    this.#watchSilence();
  }

  get heardAtMs(): number {
    return this.#heardAtMs;
  }

  readonly onMessage = async (bytes: Uint8Array): Promise<void> => {
    this.#heardAtMs = this.#options.clock.now();
    try {
      await (this.#node === undefined ? this.#greet(bytes) : this.#take(this.#node.id, decodeOwnMessage(bytes)));
    } catch (error) {
      this.#refuse(error);
    }
  };

  readonly onEnd = (): void => {
    const { store, writes, onEnd } = this.#options;
    this.#cancelTimer();
    onEnd(this);
    const node = this.#node;
    // A write that fails ends the whole tower, so nothing is left to do about it here.
    if (node !== undefined) writes.write(() => store.noteHeard(node.id, node.alias, this.#heardAtMs)).catch(() => {});
  };

  close(): void {
    void this.#connection.close();
    this.onEnd();
  }

  async #greet(bytes: Uint8Array): Promise<void> {
    const { store, writes, chainHash } = this.#options;
    const { invitation, clientKey } = this.caller;
    const hello = isOwnMessage(bytes) ? decodeOwnMessage(bytes) : undefined;
    if (hello?.type !== 'hello')
      throw refusal("this address is for nodes of the tower's owner, which add it with --own");
    if (!equals(hello.chainHash, chainHash)) throw refusal('it follows another chain than this node');
    const alias = harmless(toString(hello.alias.subarray(0, ALIAS_BYTES)));
    const id = await writes.write(() => {
      const known = store.findNode(invitation.id, clientKey)?.id;
      if (known === undefined && store.nodeCount >= MAX_OWN_NODES)
        throw refusal(`it serves ${MAX_OWN_NODES} nodes already`);
      const nodeId = known ?? store.addNode(invitation.id, clientKey);
      store.noteHeard(nodeId, alias, this.#heardAtMs);
      return nodeId;
    });
    this.#node = { id, alias };
    this.#send(...standingMessages(store.standing(id)));
  }

  async #take(ownNodeId: number, message: OwnMessage): Promise<void> {
    const { channels, writes, follower, drill, onEndingChanged } = this.#options;
    switch (message.type) {
      case 'watch':
      case 'forget': {
        // These have no answer, so the next message need not wait: a node's first batch shares few commits.
        const written = writes
          .write(() => (message.type === 'watch' ? this.#watch(ownNodeId, message) : this.#forget(ownNodeId, message)))
          .then(
            (hasEnded) => hasEnded && onEndingChanged(),
            (error: unknown) => (error instanceof TowerError ? this.#refuse(error) : this.close()),
          );
        if (writes.isFull) await written;
        return;
      }
      case 'cover': {
        const ended = await writes.write(() => message.channels.map((each) => channels.cover(ownNodeId, each)));
        if (message.isLast) this.#send({ type: 'covered', height: follower.tip?.height ?? 0 });
        if (ended.includes(true)) onEndingChanged();
        return;
      }
      case 'drill':
        // A drill asks the chain, which may hang. Only the next drill waits for it, and covers do not.
        await this.#drill;
        this.#drill = drill(ownNodeId, message).then((drilled) => this.#send(drilled));
        return;
      default:
        throw refusal(`it expected no ${message.type}`);
    }
  }

  #watch(ownNodeId: number, { funding, terms }: OwnMessageOf<'watch'>): void {
    const { store } = this.#options;
    if (store.channelCount >= MAX_WATCHED_CHANNELS)
      throw refusal(`it watches ${MAX_WATCHED_CHANNELS} channels already`);
    store.watch(ownNodeId, funding, terms);
  }

  /** Returns whether the channel had ended. */
  #forget(ownNodeId: number, { funding }: OwnMessageOf<'forget'>): boolean {
    const { store } = this.#options;
    const channel = store.find(ownNodeId, funding);
    if (channel !== undefined) store.remove(channel.id);
    return channel?.data.ending !== undefined;
  }

  /** Throws an error again that is no fault of the node. */
  #refuse(error: unknown): void {
    if (!(error instanceof TowerError || error instanceof WireError)) throw error;
    this.#options.logger.warn(
      { invitation: this.caller.invitation.name },
      `the tower refuses a node: ${error.message}`,
    );
    this.#send({ type: 'refused', reason: fromString(error.message) });
    this.close();
  }

  #watchSilence(): void {
    const { clock } = this.#options;
    const leftMs = this.#heardAtMs + SILENCE_MS - clock.now();
    if (leftMs <= 0) this.close();
    else this.#cancelTimer = clock.setTimer(Math.min(leftMs, SILENCE_MS), () => this.#watchSilence());
  }

  #send(...messages: readonly OwnMessage[]): void {
    this.#connection.send(messages.map(encodeOwnMessage));
  }
}

const refusal = (reason: string): TowerError => new TowerError('client_refused', reason);
