import { Transaction } from 'bitcoinjs-lib';
import type { ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { AnnouncementSignatures, ChannelData } from '../../../machines/channel/data.ts';
import type { ChannelEffect, ChannelNotice, HtlcNotice } from '../../../machines/channel/effects.ts';
import type { AddHtlcCommand, ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { isUndecided } from '../../../machines/channel/splice/funding-views.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import { signedClosing, signedCommitment, signedSimpleClose } from './channel-wire.ts';
import type { LiveChannel, Outcome } from './live-channel.ts';
import { signedSplice } from './splicing/splice-wire.ts';

/**
 * The handlers that perform channel effects. Unless noted otherwise, a handler runs after the turn is committed.
 * Handlers must not throw.
 */
export interface ChannelEffectHandlers {
  send(nodeId: NodeId, messages: readonly Uint8Array[]): void;
  disconnect(nodeId: NodeId, reason: string): void;
  /**
   * Asks the node to disconnect from the channel's peer and reconnect. The channel stays offline until the reconnect.
   * The node may delay the disconnect to avoid interrupting other channels with the same peer.
   */
  requestDisconnect(channel: LiveChannel, reason: string): void;
  /** Broadcasts a funding transaction that this node made. */
  broadcastFunding(transaction: Uint8Array): void;
  /** Broadcasts a mutual close or our commitment. */
  broadcastChannelTx(transaction: Transaction): void;
  /** Broadcasts a splice, whichever side began it. */
  broadcastSplice(transaction: Transaction, splice: Splice): void;
  broadcastDualFunding(transaction: Transaction, attempt: Splice): void;
  spliceFailed(channel: LiveChannel, reason: string): void;
  /** Asks the wallet to build the funding transaction. The channel then gets `fundingReady` or `fundingUnavailable`. */
  fundChannel(channelIndex: number, request: Extract<ChannelEffect, { type: 'fundChannel' }>): void;
  releaseFunding(channelIndex: number): void;
  announce(channel: LiveChannel, shortChannelId: bigint, remote: AnnouncementSignatures): void;
  /** Called within the turn, just before the channel receives a `revoke_and_ack`. */
  revoking(channel: LiveChannel): void;
  /**
   * Returns true to postpone the channel's `commitment_signed`. Called at the end of a turn if the channel is ready to
   * sign. See `SigningDelay`.
   */
  delaysSignature?(channel: LiveChannel): boolean;
  /**
   * Returns the reason why an incoming HTLC must not be failed, if there is one. Called within the turn, before the
   * channel fails the HTLC. See `forwardViolation`.
   */
  failureViolation?(htlc: HtlcLocation): string | undefined;
  /** Present on both sides of the link between a node and its validating signer. */
  readonly interceptor?: ChannelInterceptor | undefined;
  /** Called within the turn when the node abandons a channel. */
  abandoning(channel: LiveChannel): void;
  /**
   * Called for each channel that the turn touched. `before` is the channel's state before the turn, and `htlcs` lists
   * the HTLCs that changed.
   */
  changed(channel: LiveChannel, before: ChannelStateValue, htlcs: readonly HtlcChange[]): void;
}

/** Stands between the channels and their outbox. All methods are called within the turn. */
export interface ChannelInterceptor {
  /** Returns the limits that a new channel must keep to, whatever the node's settings are. */
  limits?(): { readonly maxHtlcs: number; readonly maxFeeratePerKw: number };
  /** Returns the event that the channel is to get in place of this one. */
  screen?(channel: LiveChannel, event: ExternalChannelEvent): ExternalChannelEvent;
  /** Returns why the channel must not offer this HTLC, if there is a reason. */
  refuseOffer?(
    channel: LiveChannel,
    add: AddHtlcCommand,
  ): { readonly code: string; readonly reason: string } | undefined;
  /** Sees each event with its effects, and returns the effects that the outbox is to perform. */
  intercept(channel: LiveChannel, event: ExternalChannelEvent, before: ChannelData, effects: Effects): Effects;
}

export type Effects = Outcome['effects'];

const notices: ReadonlySet<string> = new Set([
  'htlcReceived',
  'htlcOffered',
  'htlcRefused',
  'htlcFulfilled',
  'htlcFailed',
  'htlcReturned',
  'htlcEnded',
] satisfies HtlcNotice['type'][]);

/**
 * Effects that need no handling here. `send…` effects are already encoded as messages, and notices are reported through
 * `ChannelEffectHandlers.changed`.
 */
type Done = Extract<ChannelEffect, { readonly type: `send${string}` }> | ChannelNotice;

const isNotice = (effect: ChannelEffect): effect is HtlcNotice => notices.has(effect.type);

/** Collects the effects of all channels during a turn, and performs the effects once the turn is committed. */
export class ChannelOutbox {
  readonly world: ChannelEffectHandlers;
  /** The queued messages for each peer. A peer's messages are sent together at the end of the turn. */
  #sends = new Map<NodeId, Uint8Array[]>();
  /** Peers that have disconnected, but whose channels have not been notified yet. */
  readonly #pendingDisconnects = new Map<NodeId, symbol>();
  /** Peers whose channels were notified of a disconnect in the current turn. */
  readonly #disconnected = new Set<NodeId>();

  constructor(world: ChannelEffectHandlers) {
    this.world = world;
  }

  /** Queues an effect. `message` is its encoded wire message, if it has one. */
  put(channel: LiveChannel, effect: ChannelEffect, message: Uint8Array | undefined, turn: Turn): void {
    const { world } = this;
    const { keys, index, nodeId } = channel;
    if (message !== undefined) {
      this.#queue(nodeId, message);
      return;
    }
    if (isNotice(effect)) {
      turn.dispatch({ to: 'payments', event: { type: 'htlcNotice', channelIndex: index, notice: effect } });
      return;
    }
    switch (effect.type) {
      case 'disconnect': {
        // Send the queued messages before disconnecting, especially the `warning` that gives the reason.
        const last = this.#sends.get(nodeId) ?? [];
        this.#sends.delete(nodeId);
        turn.afterCommit(() => world.send(nodeId, last));
        turn.afterCommit(() => world.requestDisconnect(channel, effect.reason));
        return;
      }
      case 'fundChannel':
        turn.afterCommit(() => world.fundChannel(index, effect));
        return;
      case 'releaseFunding':
        turn.afterCommit(() => world.releaseFunding(index));
        return;
      case 'channelAbandoned':
        world.abandoning(channel);
        return;
      case 'broadcastFunding':
        turn.afterCommit(() => world.broadcastFunding(effect.transaction));
        return;
      case 'broadcastClosing': {
        // Skip the broadcast if the funding output is already spent. The statechart repeats this effect after every
        // restart, even once the closing transaction has confirmed.
        if (channel.data.fundingSpend !== undefined) return;
        const transaction = signedClosing(effect.closing, effect.remoteSignature, keys);
        turn.afterCommit(() => world.broadcastChannelTx(transaction));
        return;
      }
      case 'broadcastSimpleClose': {
        const transaction = signedSimpleClose(channel.data, effect.close, keys);
        turn.afterCommit(() => world.broadcastChannelTx(transaction));
        return;
      }
      case 'broadcastCommitment': {
        const transaction = signedCommitment(
          effect.commitment,
          effect.remoteSignature,
          keys,
          channel.data.localCommitmentNumber,
        );
        turn.afterCommit(() => world.broadcastChannelTx(transaction));
        return;
      }
      case 'broadcastSplice': {
        const transaction = signedSplice(effect.signing, keys);
        const { splice, spent } = effect.signing;
        turn.afterCommit(() => {
          // Skip the broadcast if a later event in this turn reported that a conflicting transaction has confirmed.
          // Otherwise the wallet would treat the splice as pending forever.
          if (!isUndecided(channel.data, splice)) return;
          if (spent === undefined) world.broadcastDualFunding(transaction, splice);
          else world.broadcastSplice(transaction, splice);
        });
        return;
      }
      case 'spliceFailed':
        turn.afterCommit(() => world.spliceFailed(channel, effect.reason));
        return;
      case 'broadcastTransaction': {
        const transaction = Transaction.fromBuffer(effect.transaction);
        turn.afterCommit(() => world.broadcastChannelTx(transaction));
        return;
      }
      case 'announceChannel':
        turn.afterCommit(() => world.announce(channel, effect.shortChannelId, effect.remote));
        return;
      default:
        effect satisfies Done;
    }
  }

  /**
   * Drops all messages to a peer until the returned function is called. Events from the old connection may still be
   * queued when the peer reconnects, and our responses to those events must not be sent over the new connection. Lost
   * messages are retransmitted after `channel_reestablish` (BOLT 2, "Message Retransmission").
   */
  connectionEnded(nodeId: NodeId): () => void {
    const end = Symbol();
    this.#pendingDisconnects.set(nodeId, end);
    return () => {
      this.#disconnected.add(nodeId);
      if (this.#pendingDisconnects.get(nodeId) === end) this.#pendingDisconnects.delete(nodeId);
    };
  }

  /** Sends messages that an interceptor has held back, unless the connection has ended since. */
  release(nodeId: NodeId, messages: readonly Uint8Array[]): void {
    if (!this.#pendingDisconnects.has(nodeId)) this.world.send(nodeId, messages);
  }

  wasDisconnectedInTurn(nodeId: NodeId): boolean {
    return this.#disconnected.has(nodeId);
  }

  /** Schedules the queued messages to be sent after the turn's database commit. */
  endTurn(turn: Turn): void {
    const { world } = this;
    const sends = this.#sends;
    this.#sends = new Map();
    for (const [nodeId, messages] of sends) turn.afterCommit(() => world.send(nodeId, messages));
  }

  /** Clears the per-turn state. If the turn was discarded, its messages are dropped. */
  clear(): void {
    this.#sends.clear();
    this.#disconnected.clear();
  }

  #queue(nodeId: NodeId, message: Uint8Array): void {
    if (this.#pendingDisconnects.has(nodeId)) return;
    const queued = this.#sends.get(nodeId);
    if (queued === undefined) this.#sends.set(nodeId, [message]);
    else queued.push(message);
  }
}
