/** Runs inside a gateway, and passes HTLCs between its real channels and the network of stand-ins: see `messages.ts`. */
import type { HtlcNotice } from '../../../machines/channel/effects.ts';
import type { Candidate } from '../../../machines/forwarding/channel-choice.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import { channelFailure } from '../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import { OnionError } from '../../../protocols/onion/errors.ts';
import type { CoreParts, HtlcBridge } from '../../api/core-parts.ts';
import type { PaymentsEvent, Turn } from '../../common/runtime/turn.ts';
import { localChannels } from '../../lightning/channels/local-channels.ts';
import { outgoingChannel } from '../../lightning/payments/forwarding/outgoing-channel.ts';
import { htlcKey } from '../../lightning/payments/switch/htlc-key.ts';
import { readOnion } from '../../lightning/payments/switch/onion-reader.ts';
import { choose } from './forwarding.ts';
import { onionKey, type FromGateway, type Link, type ToGateway } from './messages.ts';

const REFERENCE = 'bridge/';
const NO_UPDATE = new Uint8Array();

export class Bridge implements HtlcBridge {
  readonly #node: CoreParts;
  readonly #link: Link<FromGateway, ToGateway>;
  /** The incoming HTLCs that wait for the network's answer. */
  readonly #unanswered = new Map<string, HtlcLocation>();

  constructor(node: CoreParts, link: Link<FromGateway, ToGateway>) {
    this.#node = node;
    this.#link = link;
    link.listen((message) => {
      if (message.type === 'look') this.#sendView();
      else if (message.type === 'offer') this.#inTurn((turn) => this.#offer(message, turn));
      else this.#inTurn((turn) => this.#remove(message, turn));
    });
  }

  start(): void {
    const { channels, feed } = this.#node;
    this.#inTurn((turn) =>
      turn.afterCommit(() => {
        const [received, offered] = [[], []] as [string[], string[]];
        for (const { index: channelIndex, htlcs } of channels.all()) {
          for (const { details } of htlcs.rows()) {
            if (details.direction === 'offered') offered.push(onionKey(details.onionRoutingPacket));
            else received.push(htlcKey({ channelIndex, id: details.id }));
          }
        }
        this.#link.send({ type: 'height', height: feed.height });
        this.#link.send({ type: 'ready', received, offered });
      }),
    );
  }

  takes(event: PaymentsEvent, turn: Turn): boolean {
    if (event.type === 'continueQueued') return false;
    const message: FromGateway | undefined =
      event.type === 'blockHeight'
        ? { type: 'height', height: event.height }
        : this.#messageOf(event.channelIndex, event.notice);
    if (message !== undefined) turn.afterCommit(() => this.#link.send(message));
    return message?.type === 'received';
  }

  /** The network and the switch each ignore what is said of the other's HTLCs. */
  #messageOf(channelIndex: number, notice: HtlcNotice): FromGateway | undefined {
    if (notice.type === 'htlcOffered') return undefined;
    if (notice.type === 'htlcRefused') {
      if (!notice.reference.startsWith(REFERENCE)) return undefined;
      return { type: 'refused', key: notice.reference.slice(REFERENCE.length), failure: channelFailure(NO_UPDATE) };
    }
    const { htlc } = notice;
    const location = { channelIndex, id: htlc.id };
    const key = htlc.direction === 'received' ? htlcKey(location) : onionKey(htlc.onionRoutingPacket);
    switch (notice.type) {
      case 'htlcReceived': {
        if (!this.#isForNetwork(location, htlc)) return undefined;
        this.#unanswered.set(key, location);
        const { amountMsat, paymentHash, cltvExpiry, onionRoutingPacket, pathKey } = htlc;
        const add = { amountMsat, paymentHash, cltvExpiry, onionRoutingPacket, ...(pathKey && { pathKey }) };
        return { type: 'received', key, add };
      }
      case 'htlcEnded':
        this.#unanswered.delete(key);
        return { type: 'ended', key, isPaid: notice.removal.kind === 'fulfilled' };
      case 'htlcFulfilled': {
        const { paymentPreimage, attribution, fulfillmentPayload } = notice;
        const removal = {
          kind: 'fulfilled',
          paymentPreimage,
          ...(attribution && { attribution }),
          ...(fulfillmentPayload && { fulfillmentPayload }),
        } as const;
        return { type: 'removed', key, removal };
      }
      case 'htlcFailed':
        return { type: 'removed', key, removal: notice.removal };
      case 'htlcReturned': {
        const { code } = notice;
        const failure = code === 'temporary_channel_failure' ? channelFailure(NO_UPDATE) : { type: code };
        return { type: 'refused', key, failure };
      }
    }
  }

  /** The gateway itself forwards between its real channels, and takes the payments of its own invoices. */
  #isForNetwork(location: HtlcLocation, htlc: HtlcDetails): boolean {
    const { payments, options } = this.#node;
    const { forwardOf, held, invoices } = payments.inTurnApi;
    if (forwardOf(location) !== undefined) return false;
    try {
      const { instruction } = readOnion(htlc, options.signer.node);
      if (instruction.type === 'fail') return false;
      if (instruction.type === 'forward')
        return !outgoingChannel(payments.directory, instruction.next).channel && !held.wants(instruction.next);
      return instruction.payload.amp === undefined && invoices.get(htlc.paymentHash) === undefined;
    } catch (error) {
      if (!(error instanceof OnionError)) throw error;
      return false;
    }
  }

  #offer({ paymentHash, next, incoming }: Extract<ToGateway, { type: 'offer' }>, turn: Turn): void {
    const { directory } = this.#node.payments;
    const { shortChannelId, channel } = outgoingChannel(directory, next);
    const funded = (own: Candidate): Candidate => ({
      ...own,
      isUsable: own.isUsable && directory.freeMsat(own.channelIndex) >= next.amountMsat,
    });
    const choices = {
      named: channel && funded(channel),
      toPeer: () => (channel ? directory.toPeer(channel.peer).map(funded) : []),
      update: () => (channel ? directory.channelUpdate(channel.channelIndex, shortChannelId) : NO_UPDATE),
    };
    const chosen = incoming
      ? choose(incoming, next, directory.blockHeight(), choices)
      : (channel?.channelIndex ?? channelFailure(NO_UPDATE));
    const { amountMsat, cltvExpiry, onion: onionRoutingPacket, pathKey } = next;
    const key = onionKey(onionRoutingPacket);
    if (typeof chosen !== 'number')
      return turn.afterCommit(() => this.#link.send({ type: 'refused', key, failure: chosen }));
    const add = { amountMsat, paymentHash, cltvExpiry, onionRoutingPacket, ...(pathKey && { pathKey }) };
    const event = { type: 'addHtlc', reference: REFERENCE + key, ...add } as const;
    turn.dispatch({ to: 'channel', channelIndex: chosen, event });
  }

  #remove({ key, removal }: Extract<ToGateway, { type: 'remove' }>, turn: Turn): void {
    const location = this.#unanswered.get(key);
    if (location === undefined) return;
    this.#unanswered.delete(key);
    const { channelIndex, id } = location;
    turn.dispatch({ to: 'channel', channelIndex, event: { type: 'removeHtlc', id, removal } });
  }

  #sendView(): void {
    const { channels, graph, updates } = this.#node;
    const announced = [...graph.shortChannelIds()].flatMap((id) => {
      const channel = graph.channel(id);
      return channel === undefined ? [] : { channel, policies: [graph.policy(id, 0), graph.policy(id, 1)] };
    });
    const own = localChannels(channels, undefined, (channel) => updates.theirs(channel)?.inboundFee);
    this.#link.send({ type: 'view', own, announced });
  }

  /** A turn fails only if the node stops, and `ready` then tells the network what became of its HTLCs. */
  #inTurn(work: (turn: Turn) => void): void {
    this.#node.dispatcher.inTurn(work).catch(() => {});
  }
}
