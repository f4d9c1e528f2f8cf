/** Notes what becomes of payment requests, from the wire and the peers' own books. It never asks the payee what it can receive. */
import { answersTo } from '../../../../../machines/channel/announcement/short-ids.ts';
import { bytesOf, hexOf } from '../../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../../protocols/invoice/decode.ts';
import type { RouteHint } from '../../../../../protocols/invoice/invoice.ts';
import { sumOf, toMsat, type Msat, type NodeId } from '../../../../../protocols/units.ts';
import { decodeMessage } from '../../../../../protocols/wire/messages.ts';
import { formatMsat } from '../../../../common/amounts.ts';
import type { LiveChannel } from '../../../../lightning/channels/live-channel.ts';
import { typeOf } from '../../simulated/node.ts';
import type { Party } from '../moves.ts';
import type { World } from '../world.ts';
import type { Owner } from './owner.ts';
import { directMsat, isOpenWith, lacksSlot, sendableOver } from './payers.ts';

/** These change what a channel can take, and the payee could not know of them when it answered. */
const CHANGES = /^(stfu|splice_|tx_|shutdown|update_fee|channel_reestablish)/;

/** A node has given this answer to somebody who asked for a payment request. */
export interface Handout {
  readonly invoice?: string | undefined;
  readonly inboundWarning?: string | undefined;
}

/** A request went out without a warning and was tried at once, while nothing else happened to the payee's channels. */
export interface Trial {
  readonly payee: Owner;
  readonly way: string;
  readonly amountMsat: Msat;
  readonly isPaid: boolean;
  /** The peers that a payer can find could send this much at most. Undefined if the request leads over a new channel. */
  readonly peersMsat: Msat | undefined;
  /** The payer is honest, and could send this much over a channel of its own with the payee. */
  readonly payerMsat: Msat;
  /** Honest peers have offered this much to the payee, with what a provider has deducted. */
  readonly offeredMsat: Msat;
  /** The payee has failed such an HTLC, or refused an honest provider's channel. */
  readonly isRefused: boolean;
}

interface Overheard {
  readonly peer: NodeId;
  readonly isToPayee: boolean;
  readonly type: string;
  readonly bytes: Uint8Array;
}

export class Witness {
  readonly #world: World;
  readonly #payee: Owner;
  readonly #payer: Party;
  readonly #heard: Overheard[] = [];
  readonly #stop: () => void;
  readonly #requests = new Map<string, Pick<Trial, 'amountMsat' | 'peersMsat' | 'payerMsat'>>();

  /** Must be made before the payee is asked. */
  constructor(world: World, payee: Owner, payer: Party) {
    this.#world = world;
    this.#payee = payee;
    this.#payer = payer;
    this.#stop = world.mesh.hub.overhear((from, to, bytes) => {
      const isToPayee = to === payee.nodeId;
      if (isToPayee || from === payee.nodeId)
        this.#heard.push({ peer: isToPayee ? from : to, isToPayee, type: typeOf(bytes), bytes });
    });
  }

  /** Must be called before the payer tries. */
  note({ invoice, inboundWarning }: Handout): void {
    const payee = this.#payee;
    if (inboundWarning !== undefined) return this.#world.mesh.trace(() => `${payee.name} warns: ${inboundWarning}`);
    if (invoice === undefined || !payee.self.isUp) return;
    const { paymentHash, amountMsat = 0n, routeHints } = decodeInvoice(invoice);
    const hash = hexOf(paymentHash);
    if (this.#isPaid(hash)) return;
    this.#world.mesh.trace(() => `${payee.name} asks for ${formatMsat(amountMsat)} without a warning`);
    const buys = payee.node.features.buying.buyer.purchases.get(hash) !== undefined;
    const peersMsat = buys ? undefined : this.#peersMsat(routeHints.flat());
    this.#requests.set(hash, { amountMsat, peersMsat, payerMsat: directMsat(this.#world, this.#payer, payee) });
  }

  /** Must be called when the payments have had their time. */
  end(way: string): Trial[] {
    this.#stop();
    const payee = this.#payee;
    const isCalm =
      this.#world.owners.every(({ self }) => self.isUp) && !this.#heard.some(({ type }) => CHANGES.test(type));
    if (!isCalm || this.#wasHtlcUnderWay() || this.#wasFundingRejected() || !payee.member.isHonest) return [];
    return [...this.#requests].flatMap(([hash, request]) => {
      const offers = this.#offersOf(hash);
      if (offers === undefined) return [];
      // Held payments keep their slots, and a payer without a slot has no route.
      const isBlocked = request.payerMsat > 0n && lacksSlot(this.#world, this.#payer, payee, request.amountMsat);
      return { payee, way, isPaid: this.#isPaid(hash), ...request, ...offers, ...(isBlocked && { payerMsat: 0n }) };
    });
  }

  /** A buyer must not accept a payment over a new channel whose funding transaction the LSP's backend has rejected. */
  #wasFundingRejected(): boolean {
    const { faults, victim } = this.#world;
    const isOpening = ({ type, peer, isToPayee }: Overheard): boolean =>
      type === 'open_channel' && isToPayee && peer === victim.nodeId;
    return faults.backend.isRejectingAll && this.#heard.some(isOpening);
  }

  /** An HTLC that was sent just before the request shows only by its later messages. */
  #wasHtlcUnderWay(): boolean {
    const updates = this.#heard.filter(({ type }) => /^(update_\w+_htlc|commitment_signed|revoke_and_ack)$/.test(type));
    const firstTypes = new Map(updates.toReversed().map(({ peer, type }) => [peer, type]));
    return [...firstTypes.values()].some((type) => type === 'commitment_signed' || type === 'revoke_and_ack');
  }

  /** The payment of a hold invoice has done its part when the payee holds it. */
  #isPaid(hash: string): boolean {
    const { status } = this.#payee.node.payments.getInvoice(bytesOf(hash));
    return status === 'paid' || status === 'accepted';
  }

  /** Returns undefined if another HTLC came first, or if a part came from a peer that cheats, stalls or has no channel. */
  #offersOf(hash: string): Pick<Trial, 'offeredMsat' | 'isRefused'> | undefined {
    const parts = new Set<string>();
    const openers = new Set<NodeId>();
    let [offeredMsat, isRefused] = [0n, false];
    for (const { peer, isToPayee, type, bytes } of this.#heard) {
      if (type === 'open_channel' && isToPayee && this.#answers(peer)) openers.add(peer);
      if (type === 'error' && (isToPayee || !openers.has(peer))) return undefined;
      isRefused ||= type === 'error';
      const message = /^update_(add|fail)_htlc$/.test(type) ? decodeMessage(bytes) : undefined;
      if (message?.type === 'update_fail_htlc')
        isRefused ||= !isToPayee && parts.has(`${hexOf(message.channelId)} ${message.id}`);
      if (message?.type !== 'update_add_htlc') continue;
      const isOwn = isToPayee && hexOf(message.paymentHash) === hash;
      if (isOwn ? !this.#answers(peer) || !isOpenWith(this.#payee, peer) : parts.size === 0) return undefined;
      if (!isOwn) continue;
      parts.add(`${hexOf(message.channelId)} ${message.id}`);
      offeredMsat += message.amountMsat + (message.extraFeeMsat ?? 0n);
    }
    return { offeredMsat, isRefused };
  }

  #answers(peer: NodeId): boolean {
    const { neighbours, owners } = this.#world;
    return (
      neighbours.some(({ nodeId, answers }) => nodeId === peer && answers) ||
      owners.some(({ nodeId, member }) => nodeId === peer && member.isHonest)
    );
  }

  /** A neighbour is in no hint, and pays by itself, as any payer does that is a peer. The payee cannot know the books of a peer that cheats or stalls. */
  #peersMsat(hints: readonly RouteHint[]): Msat {
    const { neighbours, owners } = this.#world;
    const { node, nodeId: payeeId } = this.#payee;
    const sendableMsat = (peer: NodeId): Msat[] => {
      const neighbour = neighbours.find(({ nodeId }) => nodeId === peer);
      const ids = hints.flatMap(({ nodeId, shortChannelId }) => (hexOf(nodeId) === peer ? shortChannelId : []));
      if (!node.peers.isUp(peer) || !isOpenWith(this.#payee, peer)) return [];
      const owner = owners.find(({ nodeId, self }) => nodeId === peer && self.isUp);
      if (!this.#answers(peer)) return node.channels.ofPeer(peer).map(({ data }) => toMsat(data.fundingSatoshis));
      if (neighbour !== undefined) return [neighbour.spendableMsat];
      const open = owner?.node.channels.ofPeer(payeeId).filter(({ lifecycle }) => lifecycle === 'normal') ?? [];
      const isNamed = ({ data, value }: LiveChannel): boolean =>
        value.announcement === 'announced' || ids.some((id) => answersTo(data, id));
      return open.filter((each) => owner?.name === this.#payer || isNamed(each)).map(sendableOver);
    };
    return sumOf([...neighbours, ...owners].flatMap(({ nodeId }) => sendableMsat(nodeId)));
  }
}
