/** Makes the payments of a life, lets the neighbours answer them, and notes what each neighbour has seen of them. */
import { equals } from 'uint8arrays';
import type { HtlcNotice } from '../../../../machines/channel/effects.ts';
import type { AddHtlcCommand, ExternalChannelEvent } from '../../../../machines/channel/events.ts';
import { forwardingFeeMsat } from '../../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import { sha256 } from '../../../../protocols/crypto/hash.ts';
import { randomSecretKey } from '../../../../protocols/crypto/secret-key.ts';
import { bytesOf, hexOf } from '../../../../protocols/hex.ts';
import { decodeInvoice } from '../../../../protocols/invoice/decode.ts';
import type { Invoice, RouteHint } from '../../../../protocols/invoice/invoice.ts';
import { deriveChild } from '../../../../protocols/onion/amp.ts';
import {
  decodeFinalPayload,
  encodePayload,
  type FinalPayload,
  type HopPayload,
} from '../../../../protocols/onion/payload.ts';
import { createOnion, peelOnion } from '../../../../protocols/onion/sphinx.ts';
import { minOf, type Msat } from '../../../../protocols/units.ts';
import { ampReceiptHash } from '../../../lightning/payments/receiving/amp-ids.ts';
import type { PaymentRecord } from '../../../lightning/payments/records.ts';
import type { Seeded } from '../seeded.ts';
import type { Mesh } from '../simulated/mesh.ts';
import type { MeshNode } from '../simulated/node.ts';
import { ampHtlcs, isUnpayable } from './amp-sets.ts';
import { hopsOf, lastOnionOf, type Circle } from './circles.ts';
import type { Action, Answer, Note } from './moves.ts';
import type { Neighbour } from './neighbour.ts';

/** One HTLC of a payment, into the victim or out of it. */
export interface Leg {
  readonly peer: Neighbour;
  readonly amountMsat: Msat;
  readonly expiry: number;
  /** The neighbour has sent or received this answer on the wire. */
  removal?: 'fulfilled' | 'failed';
}

export interface Payment {
  readonly number: number;
  readonly hash: Uint8Array;
  readonly height: number;
  /** A payment `onward` goes through the victim to another whole node, so no neighbour sees its second HTLC. */
  kind: 'forward' | 'receive' | 'send' | 'onward' | 'circle';
  readonly answer: Answer | undefined;
  /** The victim has asked for this payment with an invoice. */
  readonly isInvoiced: boolean;
  /** The payee's preimage, once the neighbours know it. */
  preimage?: Uint8Array | undefined;
  /** An HTLC of an AMP set has the hash of the set's record here: the receipt, or the victim's own payment. */
  amp?: { readonly receiptHash: Uint8Array; readonly isUnpayable: boolean };
  circle?: Circle;
  /** The victim's hook has tried to settle this forward. It counts as received, unless the victim forwards it. */
  isSettledByHook?: boolean;
  incoming?: Leg;
  outgoing?: Leg;
}

/** A payer adds so many blocks to the expiry that an invoice demands. */
const SPARE_BLOCKS = 6;
const SLOT_WAIT_MS = 2_000;
/** Junk HTLCs have this payment hash, whose preimage nobody knows, and expire so late that no run waits for them. */
const [JUNK_HASH, JUNK_BLOCKS] = [new Uint8Array(32).fill(1), 1_000];

/** Full channels take long to play. After so many HTLCs, each move adds only one. */
const HTLCS_PER_RUN = 1_500;

export const isJunk = ({ paymentHash }: Pick<HtlcDetails, 'paymentHash'>): boolean => equals(paymentHash, JUNK_HASH);

/** An honest payee withholds nothing, and answers well before the expiry. */
export const answerOf = ({ isHonest }: Neighbour, { answer, after }: Answer, blocks = 14): Answer =>
  isHonest
    ? { answer: answer === 'fail' ? answer : 'fulfill', after: Math.min(after, Math.max(blocks - 6, 0)) }
    : { answer, after };

export class Payments {
  readonly #byHash = new Map<string, Payment>();
  readonly #mesh: Mesh;
  readonly #victim: MeshNode;
  readonly #random: Seeded;
  readonly #noteEffect: Note;
  #htlcsLeft = HTLCS_PER_RUN;
  /** The answers to the victim's AMP payments, by their set ids. */
  readonly #ampSends = new Map<string, Answer>();
  /** The references of the offers for which a neighbour's channel had no slot. */
  readonly #withoutSlot = new Set<string>();
  #lastSetId: Uint8Array | undefined;
  /** All neighbours pay the same AMP invoice. */
  #ampInvoice: string | undefined;

  constructor(mesh: Mesh, victim: MeshNode, note: Note) {
    this.#noteEffect = note;
    this.#mesh = mesh;
    this.#victim = victim;
    this.#random = mesh.random.fork('payments');
  }

  get all(): Payment[] {
    return [...this.#byHash.values()];
  }

  of({ paymentHash }: Pick<HtlcDetails, 'paymentHash'>): Payment | undefined {
    return this.#byHash.get(hexOf(paymentHash));
  }

  /** Tells whether neighbours see all HTLCs of the payment with this hash. */
  isSeenWhole(paymentHash: string): boolean {
    return paymentHash === hexOf(JUNK_HASH) || (this.#byHash.get(paymentHash)?.kind ?? 'onward') !== 'onward';
  }

  /** Offers HTLCs with an onion that nobody can read. */
  junk(from: Neighbour, amountMsat: Msat, count: number): void {
    const terms = { type: 'addHtlc', reference: 'junk', paymentHash: JUNK_HASH, amountMsat } as const;
    const offer = {
      ...terms,
      cltvExpiry: this.#mesh.chain.height + JUNK_BLOCKS,
      onionRoutingPacket: new Uint8Array(1_366),
    };
    const { size } = from.context.htlcs;
    if (from.isUsable) from.tell(...Array.from({ length: this.#allowed(count) }, () => offer));
    if (from.context.htlcs.size > size) this.#noteEffect('junk');
  }

  /** Must be called with each preimage that the victim sends to a neighbour. */
  reveal(preimage: Uint8Array): void {
    const payment = this.of({ paymentHash: sha256(preimage) });
    const { kind, incoming } = payment ?? {};
    if (kind === 'receive' && incoming?.removal !== 'fulfilled') this.#noteEffect('receive');
    if (incoming !== undefined) incoming.removal = 'fulfilled';
    if (payment?.circle === undefined) return;
    payment.preimage = preimage;
    this.answer(payment.circle.to);
  }

  forward(from: Neighbour, to: Neighbour, wantedMsat: Msat, count: number, blocks: number, answer: Answer): void {
    if (!from.isUsable) return;
    const policy = this.#victim.node.options.forwardingPolicy;
    const shortChannelId = to.context.data.remoteAlias ?? 0n;
    const amountMsat = minOf(wantedMsat, (minOf(from.spendableMsat, this.#sendableMsat(to)) * 99n) / 100n);
    const expiry = this.#mesh.chain.height + blocks;
    const payload = { amtToForwardMsat: amountMsat, outgoingCltvValue: expiry };
    const incoming = {
      peer: from,
      amountMsat: amountMsat + forwardingFeeMsat(amountMsat, policy),
      expiry: expiry + policy.cltvExpiryDelta,
    };
    const length = amountMsat > 0n ? this.#allowed(Math.min(count, Number(from.spendableMsat / amountMsat))) : 0;
    const offers = Array.from({ length }, () => {
      const preimage = this.#random.bytes(32);
      const payment = this.#note('forward', sha256(preimage), answerOf(to, answer, blocks));
      payment.preimage = preimage;
      return this.#offer(payment, incoming, [this.#victim, { shortChannelId, ...payload }], [to, payload]);
    });
    from.tell(...offers);
  }

  async receive(from: Neighbour, wantedMsat: Msat, count: number, blocks: number): Promise<void> {
    const amountMsat = minOf(wantedMsat, from.spendableMsat);
    if (!from.isUsable || amountMsat <= 0n) return;
    const { payments } = this.#victim.node;
    const length = this.#allowed(Math.min(count, Number(from.spendableMsat / amountMsat)));
    const made = Array.from({ length }, () => payments.createInvoice({ amountMsat, description: 'goods' }));
    const expiry = this.#mesh.chain.height + blocks;
    const offers = ((await this.#whileUp(Promise.all(made))) ?? []).map(({ invoice = '' }) => {
      const { paymentHash, paymentSecret = new Uint8Array() } = decodeInvoice(invoice);
      const paymentData = { paymentSecret, totalMsat: amountMsat };
      const payload = { amtToForwardMsat: amountMsat, outgoingCltvValue: expiry, paymentData };
      const payment = this.#note('receive', paymentHash, undefined);
      return this.#offer(payment, { peer: from, amountMsat, expiry }, [this.#victim, payload]);
    });
    if (from.isUsable) from.tell(...offers);
  }

  /** Offers the HTLCs of one AMP set. Each counts as a payment, since it has a hash of its own. */
  async amp(from: Neighbour, wantedMsat: Msat, move: Action<'amp'>): Promise<void> {
    const count = this.#allowed(move.count);
    const amountMsat = minOf(wantedMsat, from.spendableMsat / BigInt(count + 1));
    if (!from.isUsable || amountMsat <= 0n) return;
    if (move.toInvoice === true)
      this.#ampInvoice ??= (await this.#whileUp(this.#victim.node.payments.createInvoice({ isAmp: true })))?.invoice;
    const invoice = move.toInvoice === true ? this.#ampInvoice : undefined;
    const paymentSecret = (invoice && decodeInvoice(invoice).paymentSecret) || this.#random.bytes(32);
    const setId = (move.flaw === 'sameSetId' && this.#lastSetId) || this.#random.bytes(32);
    const expiry = this.#mesh.chain.height + move.expiry;
    const terms = { flaw: move.flaw, count, amountMsat, expiry, setId, paymentSecret };
    // Further HTLCs could repair an unpayable set.
    if (!isUnpayable(terms)) this.#lastSetId = setId;
    const receiptHash = ampReceiptHash(setId);
    const offers = ampHtlcs(terms, this.#random).map(({ paymentHash, payload }) => {
      const payment = this.#note('receive', paymentHash, undefined, invoice === undefined);
      payment.amp = { receiptHash, isUnpayable: isUnpayable(terms) };
      return this.#offer(payment, { peer: from, amountMsat, expiry }, [this.#victim, payload]);
    });
    const { size } = from.context.htlcs;
    if (from.isUsable) from.tell(...offers);
    if (from.context.htlcs.size > size) this.#noteEffect('amp');
  }

  /** Lets a neighbour pay invoices of any whole node. It pays none a second time, since a payment has one HTLC here. */
  async payInvoices(from: Neighbour, invoices: readonly Invoice[]): Promise<void> {
    const offers = invoices.flatMap((invoice) => {
      const { paymentHash, paymentSecret = new Uint8Array(), amountMsat = 0n, payeeNodeId } = invoice;
      const hints = this.#hintsTo(invoice);
      if (hints === undefined || this.of(invoice) !== undefined || !from.isUsable) return [];
      const leg = {
        peer: from,
        amountMsat,
        expiry: this.#mesh.chain.height + invoice.minFinalCltvExpiryDelta + SPARE_BLOCKS,
      };
      const paymentData = { paymentSecret, totalMsat: amountMsat };
      const last = { amtToForwardMsat: amountMsat, outgoingCltvValue: leg.expiry, paymentData };
      const route: [{ readonly nodeId: string }, HopPayload][] = [[{ nodeId: hexOf(payeeNodeId) }, last]];
      for (const { nodeId, shortChannelId, ...policy } of hints.toReversed()) {
        route.unshift([
          { nodeId: hexOf(nodeId) },
          { shortChannelId, amtToForwardMsat: leg.amountMsat, outgoingCltvValue: leg.expiry },
        ]);
        leg.amountMsat += forwardingFeeMsat(leg.amountMsat, policy);
        leg.expiry += policy.cltvExpiryDelta;
      }
      return [
        this.#offer(this.#note(hints.length === 0 ? 'receive' : 'onward', paymentHash, undefined), leg, ...route),
      ];
    });
    await this.#offerAsSlotsFree(from, offers);
  }

  /** Waits for slots as a Runnel payer does, and gives up when none has become free. */
  async #offerAsSlotsFree(from: Neighbour, offers: readonly AddHtlcCommand[], isRetry = false): Promise<void> {
    this.#withoutSlot.clear();
    from.tell(...offers);
    const waiting = offers.filter(({ reference }) => this.#withoutSlot.has(reference));
    if (waiting.length === 0 || (isRetry && waiting.length === offers.length)) return;
    await this.#mesh.runFor(SLOT_WAIT_MS);
    if (from.isUsable) await this.#offerAsSlotsFree(from, waiting, true);
  }

  /** Returns the channels from the victim to the payee of an invoice, by its hints. */
  #hintsTo({ payeeNodeId, routeHints }: Invoice): readonly RouteHint[] | undefined {
    const { nodeId, isUp } = this.#victim;
    if (!isUp) return undefined;
    if (hexOf(payeeNodeId) === nodeId) return [];
    const { node } = this.#victim;
    const [hint] = routeHints.flatMap((hints) => (hints[0] === undefined ? [] : [[hints[0], hints] as const]));
    if (hint === undefined || hexOf(hint[0].nodeId) === nodeId) return hint?.[1];
    const shortChannelId = node.channels.ofPeer(hexOf(hint[0].nodeId))[0]?.data.localAlias;
    const first = { nodeId: bytesOf(nodeId), ...node.options.forwardingPolicy };
    return shortChannelId === undefined ? undefined : [{ shortChannelId, ...first }, ...hint[1]];
  }

  maySettleByHook(payment: Payment): void {
    if (payment.kind !== 'forward' || payment.outgoing !== undefined) return;
    payment.kind = 'receive';
    payment.isSettledByHook = true;
  }

  /** Notes a payment that a wallet app has asked the victim for. */
  expectSend(paymentHash: Uint8Array, answer: Answer): Payment {
    return this.#note('send', paymentHash, answer);
  }

  async send(to: Neighbour, wantedMsat: Msat, answer: Answer): Promise<void> {
    const amountMsat = minOf(wantedMsat, (this.#sendableMsat(to) * 99n) / 100n);
    if (amountMsat <= 0n) return;
    const begun = this.#victim.node.payments.keysend({ nodeId: to.nodeId, amountMsat });
    const { paymentHash } = (await this.#whileUp(begun)) ?? {};
    if (paymentHash !== undefined) this.#note('send', paymentHash, answerOf(to, answer));
  }

  /** Lets the victim pay a hash, over a route of its own choice, or by AMP. */
  async sendBy(to: Neighbour, wantedMsat: Msat, move: Action<'sendBy'>): Promise<void> {
    const amountMsat = minOf(wantedMsat, this.#sendableMsat(to) / 4n);
    if (amountMsat <= 0n) return;
    const { payments } = this.#victim.node;
    const preimage = this.#random.bytes(32);
    const terms = { nodeId: to.nodeId, amountMsat, paymentHash: sha256(preimage), finalCltvDelta: 42, maxAttempts: 1 };
    const key = { key: hexOf(preimage), tokenId: undefined, terms: preimage };
    const call = async (): Promise<PaymentRecord> => {
      if (move.by === 'hash') return payments.payHash(terms);
      if (move.by === 'amp') return payments.keysend({ amp: true, key, maxParts: 1, ...terms });
      const steering = { via: [{ nodeId: to.nodeId }] };
      const read = () => ({ payment: { steering, ...terms }, part: undefined });
      return (await payments.sendRoute({ paymentHash: terms.paymentHash, read }))[0];
    };
    const calls = await this.#whileUp(Promise.allSettled(Array.from({ length: move.calls }, call)));
    const begun = calls?.find((each) => each.status === 'fulfilled')?.value;
    if (begun === undefined) return;
    this.#noteEffect('sendBy');
    if (move.by === 'amp') this.#ampSends.set(hexOf(begun.paymentHash), answerOf(to, move));
    else this.#note('send', begun.paymentHash, answerOf(to, move)).preimage = preimage;
  }

  /** Lets the victim pay its own invoice over a route through its neighbours. */
  async circle(circle: Circle, wantedMsat: Msat, answer: Answer): Promise<void> {
    const { to, via } = circle;
    const amountMsat = minOf(wantedMsat, minOf(this.#sendableMsat(to), via.spendableMsat) / 2n);
    if (amountMsat <= 0n) return;
    const { payments } = this.#victim.node;
    const made = await this.#whileUp(payments.createInvoice({ amountMsat, description: 'transfer' }));
    if (made?.invoice === undefined) return;
    const { invoice, paymentHash } = made;
    this.#note('circle', paymentHash, answerOf(to, answer)).circle = circle;
    const part = hopsOf(circle, this.#victim.nodeId, amountMsat);
    await this.#whileUp(payments.sendRoute({ paymentHash, read: () => ({ payment: { invoice }, part }) }));
  }

  #allowed(count: number): number {
    const allowed = Math.min(count, Math.max(this.#htlcsLeft, 1));
    this.#htlcsLeft -= allowed;
    return allowed;
  }

  #whileUp<Result>(work: Promise<Result>): Promise<Result | undefined> {
    const ended = new Promise<undefined>((resolve) => this.#victim.endListeners.add(() => resolve(undefined)));
    return this.#mesh.outcome(Promise.race([work, ended]));
  }

  /** Must be called with each notice of a neighbour's chart. */
  notice(peer: Neighbour, notice: HtlcNotice): void {
    if (notice.type === 'htlcReceived') return peer.tell(...this.#answerTo(peer, notice.htlc));
    if (notice.type === 'htlcRefused' && notice.code === 'htlc_too_many') this.#withoutSlot.add(notice.reference);
    const payment = 'htlc' in notice ? this.of(notice.htlc) : undefined;
    const leg = payment?.incoming;
    if (leg !== undefined && notice.type === 'htlcFailed') leg.removal ??= 'failed';
  }

  /** Lets a neighbour give the answers that are due. */
  answer(peer: Neighbour): void {
    const waiting = [...peer.context.htlcs.rows()].filter(({ state }) => state === 'RCVD_ADD_ACK_REVOCATION');
    if (waiting.length > 0) peer.tell(...waiting.flatMap(({ details }) => this.#answerTo(peer, details)));
  }

  /** Returns the payment of an HTLC that the victim has offered, as the neighbour knows it from then on. */
  outgoing(peer: Neighbour, htlc: Pick<HtlcDetails, 'paymentHash' | 'amountMsat' | 'cltvExpiry'>): Payment | undefined {
    const payment = this.of(htlc);
    if (payment === undefined || payment.outgoing !== undefined) return payment;
    if (payment.isSettledByHook === true) payment.kind = 'forward';
    payment.outgoing = { peer, amountMsat: htlc.amountMsat, expiry: htlc.cltvExpiry };
    if (payment.kind !== 'receive' && payment.kind !== 'onward') this.#noteEffect(payment.kind);
    return payment;
  }

  /** Lets a neighbour read the preimages in the onions of the victim's own payments. */
  readOnions(peer: Neighbour): void {
    for (const { details } of peer.context.htlcs.rows())
      if (details.direction === 'received') this.#read(peer, details);
  }

  #read(peer: Neighbour, htlc: HtlcDetails): Payment | undefined {
    const onion = (): FinalPayload =>
      decodeFinalPayload(
        peelOnion(htlc.onionRoutingPacket, htlc.paymentHash, (key) => peer.signer.node.ecdh(key)).payload,
      );
    if (this.#ampSends.size > 0 && this.of(htlc) === undefined) this.#noteAmpPart(htlc, onion().amp);
    const payment = this.outgoing(peer, htlc);
    if (payment !== undefined && payment.kind !== 'circle') payment.preimage ??= onion().keysendPreimage;
    return payment;
  }

  /** The only part of an AMP payment has the whole root as its share. */
  #noteAmpPart({ paymentHash }: HtlcDetails, amp: FinalPayload['amp']): void {
    const answer = amp && this.#ampSends.get(hexOf(amp.setId));
    if (amp === undefined || answer === undefined) return;
    const payment = this.#note('send', paymentHash, answer);
    payment.preimage = deriveChild(amp.rootShare, amp).preimage;
    payment.amp = { receiptHash: amp.setId, isUnpayable: false };
  }

  #answerTo(peer: Neighbour, htlc: HtlcDetails): ExternalChannelEvent[] {
    const payment = this.#read(peer, htlc);
    if (payment !== undefined) this.#sendBack(payment, htlc);
    const { answer, outgoing, preimage, height = 0 } = payment ?? {};
    if (!peer.isUsable || answer === undefined || outgoing === undefined) return [];
    // The first neighbour of a circle gives up if no preimage has come back within a block.
    if (preimage === undefined && (payment?.kind !== 'circle' || this.#mesh.chain.height <= height)) return [];
    if (answer.answer === 'withhold' || this.#mesh.chain.height < height + answer.after) return [];
    const removal =
      answer.answer === 'fulfill' && preimage !== undefined
        ? ({ kind: 'fulfilled', paymentPreimage: preimage } as const)
        : ({ kind: 'failed', reason: new Uint8Array(292) } as const);
    outgoing.removal = removal.kind;
    return [{ type: 'removeHtlc', id: htlc.id, removal }];
  }

  /** Returns the HTLC of a circular payment to the victim, once. */
  #sendBack(payment: Payment, htlc: HtlcDetails): void {
    const { circle, incoming, number } = payment;
    if (circle === undefined || incoming !== undefined || !circle.via.isUsable) return;
    const [{ via: peer, expiry }, { amountMsat, paymentHash }] = [circle, htlc];
    payment.incoming = { peer, amountMsat, expiry };
    const terms = { amountMsat, paymentHash, cltvExpiry: expiry, onionRoutingPacket: lastOnionOf(circle, htlc) };
    peer.tell({ type: 'addHtlc', reference: String(number), ...terms });
  }

  #note(kind: Payment['kind'], hash: Uint8Array, answer: Answer | undefined, isSpontaneous = false): Payment {
    const isInvoiced = (kind === 'receive' || kind === 'circle') && !isSpontaneous;
    const payment = { number: this.#byHash.size + 1, kind, hash, answer, isInvoiced, height: this.#mesh.chain.height };
    this.#byHash.set(hexOf(hash), payment);
    return payment;
  }

  #offer(payment: Payment, leg: Leg, ...route: readonly [{ readonly nodeId: string }, HopPayload][]): AddHtlcCommand {
    payment.incoming = { ...leg };
    const { packet } = createOnion({
      sessionKey: randomSecretKey((size) => this.#random.bytes(size)),
      hops: route.map(([{ nodeId }, payload]) => ({ nodeId: bytesOf(nodeId), payload: encodePayload(payload) })),
      associatedData: payment.hash,
    });
    return {
      type: 'addHtlc',
      reference: String(payment.number),
      amountMsat: leg.amountMsat,
      paymentHash: payment.hash,
      cltvExpiry: leg.expiry,
      onionRoutingPacket: packet,
    };
  }

  /** Returns what the victim can send to a neighbour, but at least a satoshi, so that it has to refuse. */
  #sendableMsat({ receivableMsat }: Neighbour): Msat {
    return receivableMsat > 1_000n ? receivableMsat : 1_000n;
  }
}
