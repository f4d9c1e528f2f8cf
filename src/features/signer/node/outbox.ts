import { Transaction } from 'bitcoinjs-lib';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import type { ChannelEffect } from '../../../../machines/channel/effects.ts';
import type { ExternalChannelEvent } from '../../../../machines/channel/events.ts';
import {
  isOrdered,
  request as requestCodec,
  type Request,
  type RequestOf,
} from '../../../../protocols/signer/messages.ts';
import type { NodeId } from '../../../../protocols/units.ts';
import { decode, encode } from '../../../../protocols/wire/codec.ts';
import type { CoreParts } from '../../../api/core-parts.ts';
import type { Effects } from '../../../lightning/channels/channel-outbox.ts';
import type { LiveChannel } from '../../../lightning/channels/live-channel.ts';
import { refusesOffers } from '../rules.ts';
import { pendingOf, type Pending, type Refused, type SignerLink } from './link.ts';
import type { OfferForecast } from './offers.ts';
import { noticesOf, preimagesOf, requestFor } from './requests.ts';

/** `waits` is true if the node keeps asking, so that the channel cannot go on. */
type OnRefused = (channelIndex: number, refusal: Refused, waits: boolean) => void;

/** What one channel has done in one turn. Its messages leave together, once the signer has accepted its requests. */
interface Step {
  readonly nodeId: NodeId;
  needs: Pending[];
  /** A request stands for the message that the signer returns for it. */
  messages: (Uint8Array | Pending)[];
}

/**
 * Orders a turn as: commit, signer, send. A turn that is discarded therefore never reaches the signer, and the signer
 * has stored each step before the peer hears of it.
 *
 * The requests that change the signer's state are written with the turn, and repeated after a restart. The statechart
 * repeats all others by itself.
 */
export class SignerOutbox {
  readonly #node: Pick<CoreParts, 'channels' | 'dispatcher' | 'funding' | 'options'>;
  readonly #link: SignerLink;
  readonly #forecast: OfferForecast;
  readonly #onRefused: OnRefused;
  readonly #steps = new Map<number, Step[]>();
  readonly #rowIds = new WeakMap<Pending, number>();
  /** These requests only fetch a message, which a new connection to the peer makes needless. */
  readonly #ofConnection = new WeakSet<Pending>();
  #turn = new Map<number, Step>();
  #turnRequests: Pending[] = [];
  /** The refused commitments that this turn has changed, each with what remains of it. */
  #withdrawn = new Map<Pending, Request | undefined>();
  #settledRows: number[] = [];
  #nextRowId = 0;

  constructor(node: CoreParts, link: SignerLink, forecast: OfferForecast, onRefused: OnRefused) {
    this.#node = node;
    this.#link = link;
    this.#forecast = forecast;
    this.#onRefused = onRefused;
  }

  /** Queues the requests that were unanswered when the node stopped. */
  load(): void {
    const sql = 'SELECT id, request FROM signer_requests ORDER BY id';
    for (const { id, request } of this.#node.options.database.all<{ id: number; request: Uint8Array }>(sql)) {
      const pending = this.#pending(decode(requestCodec, request));
      this.#rowIds.set(pending, id);
      this.#nextRowId = id + 1;
      this.#link.push([pending]);
    }
  }

  /** Takes the effects that need the signer, and all messages, which must not overtake them. Returns the others. */
  intercept(channel: LiveChannel, event: ExternalChannelEvent, before: ChannelData, effects: Effects): Effects {
    const { index: channelIndex, data } = channel;
    for (const notice of noticesOf(channel, event, before)) this.#ask(channel, notice, true);
    // A warning must leave before the disconnect that follows it, which cancels the messages that it overtakes.
    const passes = effects.some(({ effect }) => effect.type === 'disconnect');
    if (passes || event.type === 'disconnected') this.#disconnected(channelIndex);
    if (event.type === 'signatureRefused' && passes) this.#noteWithdrawal(channel, event.number);
    const passed: Effects[number][] = [];
    for (const each of effects) {
      const { effect, bytes } = each;
      const request = requestFor(channel, effect, (id) => this.#forecast.incomingOf({ channelIndex, id }));
      this.#note(channel, effect);
      if (request === undefined) {
        if (bytes === undefined || passes) passed.push(each);
        else this.#step(channel).messages.push(bytes);
      } else if (bytes !== undefined) {
        const pending = this.#ask(channel, request, changesSigner(request, before, data));
        if (!this.#rowIds.has(pending)) this.#ofConnection.add(pending);
        this.#step(channel).messages.push(pending);
      } else if (data.fundingSpend === undefined) this.#ask(channel, request, false);
    }
    return passed;
  }

  /** Called for each request that has left the link's queue. */
  settled(pending: Pending): void {
    const { request } = pending;
    const rowId = this.#rowIds.get(pending);
    if (rowId !== undefined) this.#settledRows.push(rowId);
    if (request.type !== 'sign' || rowId === undefined) return;
    for (const { id } of request.updates.adds) this.#forecast.ended({ channelIndex: request.channelIndex, id });
  }

  /** Sends the messages that wait for nothing any more, each peer's together. */
  release(): void {
    const sends = new Map<NodeId, Uint8Array[]>();
    for (const [channelIndex, steps] of this.#steps) {
      while (steps[0]?.needs.every(({ result }) => result !== undefined)) {
        const { nodeId, needs, messages } = steps.shift() as Step;
        // If the node has dropped a request, the peer must not learn of the step.
        if (needs.some(({ isDropped, request }) => isDropped && request.type !== 'forceClose')) continue;
        const all = messages.map((each) => (each instanceof Uint8Array ? each : each.result));
        sends.set(nodeId, [...(sends.get(nodeId) ?? []), ...all.filter((each): each is Uint8Array => !!each?.length)]);
      }
      if (steps.length === 0) this.#steps.delete(channelIndex);
    }
    for (const [nodeId, messages] of sends) if (messages.length > 0) this.#node.channels.release(nodeId, messages);
  }

  persist(): void {
    const { database } = this.#node.options;
    for (const id of this.#settledRows) database.run('DELETE FROM signer_requests WHERE id = ?', id);
    for (const [pending, rest] of this.#withdrawn) {
      const id = this.#rowIds.get(pending);
      if (rest === undefined) database.run('DELETE FROM signer_requests WHERE id = ?', id);
      else database.run('UPDATE signer_requests SET request = ? WHERE id = ?', encode(requestCodec, rest), id);
    }
    for (const pending of this.#turnRequests) {
      const id = this.#rowIds.get(pending);
      if (id !== undefined) database.run('INSERT INTO signer_requests VALUES (?, ?)', id, pending.bytes);
    }
  }

  /** Returns the turn's requests, for the link. */
  committed(): Pending[] {
    const requests = this.#turnRequests;
    for (const [channelIndex, step] of this.#turn)
      this.#steps.set(channelIndex, [...(this.#steps.get(channelIndex) ?? []), step]);
    this.#settledRows = [];
    for (const [pending, rest] of this.#withdrawn) {
      if (rest === undefined) this.#link.drop((each) => each === pending);
      else Object.assign(pending, { request: rest, bytes: encode(requestCodec, rest) });
    }
    this.reset();
    return requests;
  }

  reset(): void {
    this.#turn = new Map();
    this.#turnRequests = [];
    this.#withdrawn = new Map();
  }

  /**
   * Has the channel take its HTLCs and its feerate out of a refused commitment, so that the refusal costs only those
   * payments. Until that is on disk, a restart repeats the whole request.
   */
  #withdraw(pending: Pending, { channelIndex, number }: RequestOf<'sign'>): void {
    const { request } = pending;
    pending.isHeld = true;
    const end = (): void => {
      if (pending.result !== undefined || pending.request !== request) this.#link.resume(pending);
      else pending.isHeld = false;
    };
    this.#node.dispatcher
      .inTurn((turn) => turn.dispatch({ to: 'channel', channelIndex, event: { type: 'signatureRefused', number } }))
      .then(end, end);
  }

  /** The rest of the commitment keeps its place in the queue, since the later requests build on it. */
  #noteWithdrawal({ index, data }: LiveChannel, number: number): void {
    for (const pending of this.#link.queued) {
      const { request, isHeld } = pending;
      if (request.type !== 'sign' || request.channelIndex !== index || isHeld !== true) continue;
      const rest = { ...request, updates: { ...request.updates, feeratePerKw: undefined, adds: [] } };
      this.#withdrawn.set(pending, data.remoteCommitmentNumber === number ? rest : undefined);
    }
  }

  #note(channel: LiveChannel, effect: ChannelEffect): void {
    const { index: channelIndex } = channel;
    if (effect.type === 'htlcOffered') this.#forecast.offered({ channelIndex, id: effect.htlc.id });
    if (effect.type === 'htlcReturned') this.#forecast.ended({ channelIndex, id: effect.htlc.id });
    // The signer may have refused the commitment that would have brought it these preimages.
    if (effect.type === 'broadcastCommitment')
      for (const request of preimagesOf(channelIndex, channel.htlcs.rows())) this.#ask(channel, request, false);
    if (effect.type === 'channelAbandoned' && channel.data.localSignatures !== undefined)
      this.#ask(channel, { type: 'forceClose', channelIndex }, false);
  }

  #ask(channel: LiveChannel, request: Request, isStored: boolean): Pending {
    const step = this.#step(channel);
    if (request.type === 'sign' && isStored) {
      // The commitment brings these preimages itself.
      const needless = new Set(step.needs.filter((each) => each.request.type === 'preimage'));
      step.needs = step.needs.filter((each) => !needless.has(each));
      if (needless.size > 0) this.#turnRequests = this.#turnRequests.filter((each) => !needless.has(each));
    }
    const pending = this.#pending(request);
    if (isStored) this.#rowIds.set(pending, this.#nextRowId++);
    step.needs.push(pending);
    this.#turnRequests.push(pending);
    return pending;
  }

  #pending(request: Request): Pending {
    const { channels, dispatcher, funding } = this.#node;
    const channelIndex = 'channelIndex' in request ? request.channelIndex : -1;
    const tell = (event: ExternalChannelEvent): void => dispatcher.submit({ to: 'channel', channelIndex, event });
    const pending = pendingOf(request, {
      onDone: (result) => {
        if (request.type === 'forceClose') this.#link.dropChannel(channelIndex);
        if (request.type === 'close' && request.remoteSignature !== undefined)
          funding.broadcastChannelTx(Transaction.fromBuffer(result));
      },
      onRefused: (refusal) => {
        const asked = pending.request;
        if (asked.type === 'sign' && hasOffers(asked) && refusesOffers(refusal.rule) && this.#rowIds.has(pending)) {
          this.#onRefused(channelIndex, refusal, false);
          this.#withdraw(pending, asked);
          return false;
        }
        const endsChannel = request.type === 'open' || refusal.rule === 'channel_closed';
        this.#onRefused(channelIndex, refusal, !endsChannel && isOrdered(request));
        if (!endsChannel) return false;
        this.#link.dropChannel(channelIndex);
        const channel = channels.get(channelIndex);
        const reason = `the signer refuses the channel (rule ${refusal.rule}): ${refusal.reason}`;
        if (channel?.lifecycle === 'opening') tell({ type: 'fundingUnavailable', reason });
        else if (request.type !== 'close' || channel?.lifecycle !== 'closing') tell({ type: 'forceClose' });
        return true;
      },
    });
    return pending;
  }

  #step({ index, nodeId }: LiveChannel): Step {
    const step = this.#turn.get(index) ?? { nodeId, needs: [], messages: [] };
    this.#turn.set(index, step);
    return step;
  }

  /** The messages of the old connection are lost, and retransmitted (BOLT 2, "Message Retransmission"). */
  #disconnected(channelIndex: number): void {
    const current = this.#turn.get(channelIndex);
    const steps = [...(this.#steps.get(channelIndex) ?? []), ...(current ? [current] : [])];
    const needless = new Set(steps.flatMap(({ needs }) => needs.filter((each) => this.#ofConnection.has(each))));
    for (const step of steps) {
      step.messages = [];
      step.needs = step.needs.filter((each) => !needless.has(each));
    }
    if (this.#steps.has(channelIndex))
      this.#steps.set(
        channelIndex,
        steps.filter((step) => step !== current && step.needs.length > 0),
      );
    this.#turnRequests = this.#turnRequests.filter((each) => !needless.has(each));
    if (needless.size > 0) this.#link.drop((each) => needless.has(each));
  }
}

const hasOffers = ({ updates }: RequestOf<'sign'>): boolean =>
  updates.adds.length > 0 || updates.feeratePerKw !== undefined;

/** Returns false for a request that repeats a message, or that the statechart would repeat. */
function changesSigner(request: Request, before: ChannelData, after: ChannelData): boolean {
  if (request.type === 'open') return request.signature !== undefined;
  if (request.type === 'revoke') return after.localCommitmentNumber > before.localCommitmentNumber;
  const isReplaced = after.replacedCommitments !== before.replacedCommitments;
  return request.type === 'sign' && (after.remoteCommitmentNumber > before.remoteCommitmentNumber || isReplaced);
}
