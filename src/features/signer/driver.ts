/**
 * Drives the signer's own statechart of a channel. The signer plays both the node and the peer, from what a request
 * says, and returns only the messages that the statechart then sends.
 */
import { fundingOf, negotiated } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import type { ExternalChannelEvent } from '../../../machines/channel/events.ts';
import { channelIdOfFunding } from '../../../machines/channel/opening/channel-id.ts';
import { encodeMessage, type Message } from '../../../protocols/wire/messages.ts';
import { printableText } from '../../../protocols/wire/text.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import { nameOf } from '../../lightning/chain/onchain-resolver.ts';
import type { ChannelManager } from '../../lightning/channels/channel-manager.ts';
import type { ChannelInterceptor, Effects } from '../../lightning/channels/channel-outbox.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import type { Ledger } from './ledger.ts';
import { Refusal } from './rules.ts';
import type { SignerStore } from './store.ts';

type WithoutId<Each> = Each extends unknown ? Omit<Each, 'channelId'> : never;

export class ChannelDriver implements ChannelInterceptor {
  readonly #channels: ChannelManager;
  readonly #store: SignerStore;
  readonly #ledger: Pick<Ledger, 'notice' | 'fundingSpent'>;
  #effects: Effects = [];
  /** The turn in which the signer handles requests. */
  turn: Turn = { dispatch: () => {}, afterCommit: () => {} };

  constructor(channels: ChannelManager, store: SignerStore, ledger: Pick<Ledger, 'notice' | 'fundingSpent'>) {
    this.#store = store;
    this.#channels = channels;
    this.#ledger = ledger;
  }

  /** Keeps the messages for `tell`, and passes the notices to the ledger at once, since the next request may need them. */
  intercept(channel: LiveChannel, _event: ExternalChannelEvent, before: ChannelData, effects: Effects): Effects {
    const { index, data } = channel;
    this.#effects = effects;
    if (before.fundingSpend === undefined && data.fundingSpend !== undefined) this.#ledger.fundingSpent(channel);
    return effects.filter(({ effect }) => {
      if ('htlc' in effect) this.#ledger.notice(index, effect);
      if (effect.type === 'broadcastCommitment' && before.failure === undefined) {
        const details = { channel: nameOf(channel), amountMsat: data.toLocalMsat };
        this.#store.log.add('close', `signed a force close: ${data.failure?.reason}`, details);
      }
      return effect.type.startsWith('broadcast') && effect.type !== 'broadcastFunding';
    });
  }

  /** Returns the channel, ready for its next step. */
  open(channelIndex: number): LiveChannel {
    const channel = this.#channels.get(channelIndex);
    if (channel === undefined && this.#store.channel(channelIndex) === undefined)
      throw new Refusal('channel_unknown', 'the signer has no such channel');
    if (channel === undefined || channel.isEnded || (channel.data.failure ?? channel.data.fundingSpend) !== undefined)
      throw new Refusal('channel_closed', 'the channel is closed, or is being closed on chain');
    if (this.#channels.isFrozen(channelIndex))
      throw new Refusal('channel_state', 'an internal error has frozen the channel until the signer restarts');
    if (channel.value.connection !== 'online') this.reconnect(channel);
    return channel;
  }

  /** Sends an event, and returns its effects. Throws a `Refusal` if the statechart objects. */
  tell(channel: LiveChannel, event: ExternalChannelEvent): Effects {
    const effects = this.order(channel, event);
    for (const { effect } of effects) {
      const message = effect.type === 'send' ? effect.message : undefined;
      if (message?.type === 'warning' || message?.type === 'error')
        throw new Refusal('channel_state', printableText(message.data));
      if (effect.type === 'htlcRefused') throw new Refusal('channel_state', effect.reason);
      if (effect.type === 'channelAbandoned') throw new Refusal('channel_state', effect.failure.reason);
    }
    return effects;
  }

  /** Like `tell`, for an event after which the statechart may send an error. */
  order({ index: channelIndex }: LiveChannel, event: ExternalChannelEvent): Effects {
    this.#effects = [];
    const bytes = event.type === 'message' && { bytes: encodeMessage(event.message) };
    this.#channels.handle({ to: 'channel', channelIndex, event, ...bytes }, this.turn);
    return this.#effects;
  }

  /** Delivers a message of the peer. */
  hear(channel: LiveChannel, message: WithoutId<Message>): Effects {
    const { txid, outputIndex } = fundingOf(negotiated(channel.data));
    const channelId = channel.data.channelId ?? channelIdOfFunding(txid, outputIndex);
    return this.tell(channel, { type: 'message', message: { ...message, channelId } as Message });
  }

  /** Undoes the updates that are in no commitment yet (BOLT 2, "Message Retransmission"). */
  rollBack(channel: LiveChannel): void {
    this.order(channel, { type: 'disconnected' });
  }

  /** Brings a channel online. With `lacksCommitment`, the statechart signs the peer's latest commitment again. */
  reconnect(channel: LiveChannel, lacksCommitment = false): Effects {
    const { localCommitmentNumber: local, remoteCommitmentNumber: remote, features } = channel.data;
    const keys = channel.keys.channel;
    this.tell(channel, { type: 'connected', features });
    return this.hear(channel, {
      type: 'channel_reestablish',
      nextCommitmentNumber: lacksCommitment ? remote : remote + 1,
      nextRevocationNumber: local,
      yourLastPerCommitmentSecret: local === 0 ? new Uint8Array(32) : keys.perCommitmentSecret(local - 1, local),
      myCurrentPerCommitmentPoint: channel.data.local.fundingPubkey,
    });
  }
}

/** Returns the message that one of the effects sends. Throws a `Refusal` if there is none. */
export function messageOf(effects: Effects, type: 'sendSigned' | 'sendRevocation', otherwise: string): Uint8Array {
  const bytes = effects.find(({ effect }) => effect.type === type)?.bytes;
  if (bytes === undefined) throw new Refusal('channel_state', otherwise);
  return bytes;
}
