import { Transaction } from 'bitcoinjs-lib';
import type { ChannelStateValue } from '../../../machines/channel/channel.ts';
import type { AnnouncementSignatures } from '../../../machines/channel/data.ts';
import type { ChannelEffect, ChannelNotice, HtlcNotice } from '../../../machines/channel/effects.ts';
import { isUndecided } from '../../../machines/channel/splice/fundings.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { HtlcChange } from '../../../machines/htlc/htlc-table.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import { signedClosing, signedCommitment, signedSimpleClose } from './channel-wire.ts';
import type { LiveChannel } from './live-channel.ts';
import { signedSplice } from './splicing/splice-wire.ts';

/** Performs the effects of channels once the turn is written. These functions must not throw. */
export interface ChannelWorld {
  send(nodeId: NodeId, messages: readonly Uint8Array[]): void;
  disconnect(nodeId: NodeId, reason: string): void;
  /** A channel wants a new connection, and is offline until then. The peer's other channels may still need this one. */
  hangUpFor(channel: LiveChannel, reason: string): void;
  /** Broadcasts a funding transaction that this node made. */
  broadcastFunding(transaction: Uint8Array): void;
  /** Broadcasts a mutual close or our commitment. */
  broadcastEnding(transaction: Transaction): void;
  /** Broadcasts a splice, whichever side began it. */
  broadcastSplice(transaction: Transaction, splice: Splice): void;
  broadcastDualFunding(transaction: Transaction, attempt: Splice): void;
  spliceFailed(channel: LiveChannel, reason: string): void;
  /** Has the wallet make the funding transaction, which answers with `fundingReady` or `fundingUnavailable`. */
  fundChannel(channelIndex: number, request: Extract<ChannelEffect, { type: 'fundChannel' }>): void;
  releaseFunding(channelIndex: number): void;
  announce(channel: LiveChannel, shortChannelId: bigint, remote: AnnouncementSignatures): void;
  /** Unlike the others this is called within the turn, just before the channel gets a `revoke_and_ack`. */
  revoking(channel: LiveChannel): void;
  /** This is asked at the end of a turn, for a channel that is ready to sign. See `SigningDelay`. */
  delaysSignature?(channel: LiveChannel): boolean;
  /** This is asked within the turn, before a received HTLC is failed. See `forwardViolation`. */
  failureViolation?(htlc: HtlcLocation): string | undefined;
  /** This is called within the turn too, when the node gives a channel up. */
  abandoning(channel: LiveChannel): void;
  /**
   * Called for each channel that a turn touched, with its state before the turn and the HTLCs that moved.
   */
  changed(channel: LiveChannel, before: ChannelStateValue, htlcs: readonly HtlcChange[]): void;
}

const notices: ReadonlySet<string> = new Set([
  'htlcReceived',
  'htlcOffered',
  'htlcRefused',
  'htlcFulfilled',
  'htlcFailed',
  'htlcReturned',
  'htlcEnded',
] satisfies HtlcNotice['type'][]);

/** These effects need nothing here: the first kind became a message, and `ChannelWorld.changed` reports the second. */
type Done = Extract<ChannelEffect, { readonly type: `send${string}` }> | ChannelNotice;

const isNotice = (effect: ChannelEffect): effect is HtlcNotice => notices.has(effect.type);

/** Takes the effects of all channels in a turn, and performs them once the turn is written. */
export class ChannelOutbox {
  readonly world: ChannelWorld;
  /** The messages to each peer, which leave together at the end of the turn. */
  #sends = new Map<NodeId, Uint8Array[]>();
  /** The link to each of these peers has ended, and their channels have not heard of it yet. */
  readonly #linkEnds = new Map<NodeId, symbol>();
  /** The channels of these peers have heard in the present turn that their connection has ended. */
  readonly #disconnected = new Set<NodeId>();

  constructor(world: ChannelWorld) {
    this.world = world;
  }

  /** Takes an effect, with the wire bytes that it became, if any. */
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
        // Queued messages must arrive before the link ends, above all the warning that says why.
        const last = this.#sends.get(nodeId) ?? [];
        this.#sends.delete(nodeId);
        turn.afterCommit(() => world.send(nodeId, last));
        turn.afterCommit(() => world.hangUpFor(channel, effect.reason));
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
        // The chart repeats this after each restart, also for a transaction that a block holds by now.
        if (channel.data.fundingSpend !== undefined) return;
        const transaction = signedClosing(effect.closing, effect.remoteSignature, keys);
        turn.afterCommit(() => world.broadcastEnding(transaction));
        return;
      }
      case 'broadcastSimpleClose': {
        const transaction = signedSimpleClose(channel.data, effect.close, keys);
        turn.afterCommit(() => world.broadcastEnding(transaction));
        return;
      }
      case 'broadcastCommitment': {
        const transaction = signedCommitment(
          effect.commitment,
          effect.remoteSignature,
          keys,
          channel.data.localCommitmentNumber,
        );
        turn.afterCommit(() => world.broadcastEnding(transaction));
        return;
      }
      case 'broadcastSplice': {
        const transaction = signedSplice(effect.signing, keys);
        const { splice, spent } = effect.signing;
        turn.afterCommit(() => {
          // A later event of this turn may have brought a rival's block. The wallet would then count the splice for ever.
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
        turn.afterCommit(() => world.broadcastEnding(transaction));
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
   * Drops all messages to a peer until the returned function is called. Events of the link that has ended may still
   * wait for their turn when the next link is up, and the answers to them must not leave over that one. It begins with
   * `channel_reestablish`, which repeats what was lost (BOLT 2, "Message Retransmission").
   */
  linkEnded(nodeId: NodeId): () => void {
    const end = Symbol();
    this.#linkEnds.set(nodeId, end);
    return () => {
      this.#disconnected.add(nodeId);
      if (this.#linkEnds.get(nodeId) === end) this.#linkEnds.delete(nodeId);
    };
  }

  wasDisconnectedInTurn(nodeId: NodeId): boolean {
    return this.#disconnected.has(nodeId);
  }

  /** Has the queued messages leave after the commit. */
  endTurn(turn: Turn): void {
    const { world } = this;
    const sends = this.#sends;
    this.#sends = new Map();
    for (const [nodeId, messages] of sends) turn.afterCommit(() => world.send(nodeId, messages));
  }

  /** Forgets a turn that is over. The messages of a discarded one are dropped. */
  clear(): void {
    this.#sends.clear();
    this.#disconnected.clear();
  }

  #queue(nodeId: NodeId, message: Uint8Array): void {
    if (this.#linkEnds.has(nodeId)) return;
    const queued = this.#sends.get(nodeId);
    if (queued === undefined) this.#sends.set(nodeId, [message]);
    else queued.push(message);
  }
}
