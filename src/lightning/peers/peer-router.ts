import { equals } from 'uint8arrays';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { ALL_CHANNELS } from '../../../protocols/wire/bolt1.ts';
import { encodeMessage, type Message, type MessageOf, type StreamMessage } from '../../../protocols/wire/messages.ts';
import { peerText, printable, type PeerText } from '../../../protocols/wire/peer-text.ts';
import { printableText } from '../../../protocols/wire/text.ts';
import { during } from '../../common/runtime/activity.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { PeerStorage } from '../backup/peer-storage.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { DisconnectBackoff } from '../channels/disconnect-backoff.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { ChannelAccepter } from '../channels/opening/channel-accepter.ts';
import type { ChannelOpener } from '../channels/opening/channel-opener.ts';
import type { SpliceRateLimit } from '../channels/splicing/splice-rate-limit.ts';
import { twinRefusal } from '../channels/twins.ts';
import type { UnverifiedChannels } from '../channels/unverified-channels.ts';
import type { Backlog } from './backlog.ts';
import type { PeerLog } from './peer-log.ts';
import type { PeerHandlers } from './peer.ts';

export interface PeerRouterOptions {
  readonly channels: ChannelManager;
  readonly backlog: Pick<Backlog, 'run'>;
  readonly opener: Pick<ChannelOpener, 'signed'>;
  readonly accepter: Pick<ChannelAccepter, 'accept' | 'peerDisconnected'>;
  readonly peerLog: PeerLog;
  /** Returns the features of channels that are negotiated with a connected peer. */
  readonly featuresWith: (nodeId: NodeId) => ChannelData['features'];
  readonly send: (nodeId: NodeId, messages: readonly Uint8Array[]) => void;
  readonly disconnectBackoff: Pick<DisconnectBackoff, 'request'>;
  readonly allowance: Pick<SpliceRateLimit, 'refusal'>;
  /** Gets the BOLT 7 messages that a peer sends only to us, such as its policy for a private channel. */
  readonly onGossip: (nodeId: NodeId, bytes: Uint8Array) => void;
  readonly onStream: (nodeId: NodeId, message: StreamMessage) => void;
  readonly onOnionMessage: (nodeId: NodeId, message: MessageOf<'onion_message'>) => void;
  readonly onLsps: (nodeId: NodeId, payload: Uint8Array) => void;
  readonly onAttestation?: (nodeId: NodeId, message: MessageOf<'channel_attestation'>) => void;
  readonly storage: Pick<PeerStorage, 'message' | 'mayBeLost'>;
  /** Called within the turn, before the channel gets the message. */
  readonly onReestablish?: UnverifiedChannels['heard'];
  /** Called just before a channel gets the peer's `shutdown`. */
  readonly onShutdown?: (channel: LiveChannel, turn: Turn) => void;
  /** Called just before a channel gets the peer's `tx_signatures`. */
  readonly onSpliceSigned?: (channel: LiveChannel, turn: Turn) => void;
  readonly onPeer: (nodeId: NodeId, isUp: boolean) => void;
}

/**
 * Passes each message of a peer to the part that it concerns: the channel that it names, all channels with that peer,
 * or gossip.
 */
export class PeerRouter implements PeerHandlers {
  readonly #options: PeerRouterOptions;

  constructor(options: PeerRouterOptions) {
    this.#options = options;
  }

  onPeerUp(nodeId: NodeId): void {
    const features = this.#options.featuresWith(nodeId);
    this.#options.backlog.run(nodeId, 0, (turn) => this.#tellChannels(nodeId, { type: 'connected', features }, turn));
    this.#options.onPeer(nodeId, true);
  }

  onPeerDown(nodeId: NodeId): void {
    const { channels, backlog } = this.#options;
    const sendAgain = channels.connectionEnded(nodeId);
    backlog.run(nodeId, 0, (turn) => {
      sendAgain();
      this.#options.accepter.peerDisconnected(nodeId);
      this.#tellChannels(nodeId, { type: 'disconnected' }, turn);
    });
    this.#options.onPeer(nodeId, false);
  }

  onMessage(nodeId: NodeId, message: Message, bytes: Uint8Array): void {
    during(`peer message ${message.type}`, () => this.#route(nodeId, message, bytes));
  }

  #route(nodeId: NodeId, message: Message, bytes: Uint8Array): void {
    switch (message.type) {
      case 'channel_announcement':
      case 'channel_update':
      case 'node_announcement':
        this.#options.onGossip(nodeId, bytes);
        return;
      case 'query_channel_range':
      case 'query_short_channel_ids':
      case 'reply_channel_range':
      case 'reply_short_channel_ids_end':
      case 'gossip_timestamp_filter':
      case 'init':
      case 'ping':
      case 'pong':
        // Queries for gossip have streams of their own, and the connection has already handled the other messages.
        return;
      case 'ask_stream_terms':
      case 'stream_terms':
      case 'offer_stream':
      case 'stream_payment':
      case 'close_stream':
      case 'stream_refused':
        this.#options.onStream(nodeId, message);
        return;
      case 'stream_total':
        this.#options.onStream(nodeId, message);
        // The payer queues work of its own for each total. This entry follows that work, and counts in its place.
        this.#options.backlog.run(nodeId, bytes.length, () => {});
        return;
      case 'onion_message':
        this.#options.onOnionMessage(nodeId, message);
        return;
      case 'lsps':
        this.#options.onLsps(nodeId, message.payload);
        return;
      case 'channel_attestation':
        this.#options.onAttestation?.(nodeId, message);
        return;
      case 'peer_storage':
      case 'peer_storage_retrieval':
        this.#options.storage.message(nodeId, message);
        return;
      case 'open_channel':
      case 'open_channel2':
        this.#options.backlog.run(nodeId, bytes.length, (turn) =>
          this.#options.accepter.accept(nodeId, message, bytes, turn),
        );
        return;
      case 'accept_channel':
      case 'accept_channel2':
      case 'funding_created':
        this.#toChannel(nodeId, message.temporaryChannelId, message, bytes);
        return;
      default:
        this.#toChannel(nodeId, message.channelId, message, bytes);
    }
  }

  onUnreadableGossip(nodeId: NodeId, bytes: Uint8Array): void {
    this.#options.onGossip(nodeId, bytes);
  }

  #toChannel(nodeId: NodeId, channelId: Uint8Array, message: Message, bytes: Uint8Array): void {
    const { channels, backlog, opener, peerLog, allowance } = this.#options;
    backlog.run(nodeId, bytes.length, (turn) => {
      if (message.type === 'error' || message.type === 'warning') {
        peerLog(nodeId)?.warn(
          { peer: nodeId, text: printableText(message.data) },
          `the peer sent ${message.type === 'error' ? 'an error' : 'a warning'}`,
        );
        if (equals(channelId, ALL_CHANNELS)) {
          for (const { index } of channels.ofPeer(nodeId))
            turn.dispatch({ to: 'channel', channelIndex: index, event: { type: 'message', message }, bytes });
          return;
        }
      }
      const channel = channels.find(nodeId, channelId);
      const refusal = channel && allowance.refusal(channel, message, bytes.length);
      if (channel !== undefined && refusal !== undefined) {
        turn.afterCommit(() => this.#warn(channel, channelId, refusal));
      } else if (channel !== undefined && message.type === 'funding_signed') {
        opener.signed(channel, message, bytes, turn);
      } else if (channel !== undefined) {
        const twin = message.type === 'funding_created' ? twinRefusal(channels, channel, message) : undefined;
        if (twin !== undefined)
          return turn.dispatch({
            to: 'channel',
            channelIndex: channel.index,
            event: { type: 'fundingUnavailable', ...twin },
          });
        if (message.type === 'channel_reestablish') this.#options.onReestablish?.(channel, message, turn);
        if (message.type === 'shutdown') this.#options.onShutdown?.(channel, turn);
        if (message.type === 'tx_signatures') this.#options.onSpliceSigned?.(channel, turn);
        turn.dispatch({ to: 'channel', channelIndex: channel.index, event: { type: 'message', message }, bytes });
      } else if (message.type !== 'error' && message.type !== 'warning' && message.type !== 'tx_abort') {
        // A tx_abort may be the echo of the one with which this node has ended an opening.
        this.#refuseUnknown(nodeId, channelId, turn);
      }
    });
  }

  #warn(channel: LiveChannel, channelId: Uint8Array, reason: PeerText): void {
    const { send, disconnectBackoff } = this.#options;
    send(channel.nodeId, [encodeMessage({ type: 'warning', channelId, data: printable(reason) })]);
    disconnectBackoff.request(channel, reason);
  }

  /**
   * Answers a message for an unknown channel. An `error` makes the peer stop waiting for the channel (BOLT 1). An
   * `error` whose id is all zeros would mean every channel, so that case gets a warning.
   */
  #refuseUnknown(nodeId: NodeId, channelId: Uint8Array, turn: Turn): void {
    if (this.#options.storage.mayBeLost(channelId)) return;
    const type = equals(channelId, ALL_CHANNELS) ? 'warning' : 'error';
    const refusal = encodeMessage({ type, channelId, data: printable(peerText`unknown channel`) });
    turn.afterCommit(() => this.#options.send(nodeId, [refusal]));
  }

  #tellChannels(nodeId: NodeId, event: ExternalChannelEvent, turn: Turn): void {
    for (const { index } of this.#options.channels.ofPeer(nodeId))
      turn.dispatch({ to: 'channel', channelIndex: index, event });
  }
}
