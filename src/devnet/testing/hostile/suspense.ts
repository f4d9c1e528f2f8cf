/** Says how long a life must go on, and which of its blocks may pass together. Blocks are most of what a life costs. */
import { equals } from 'uint8arrays';
import { FULFILMENT_BLOCKS } from '../../../../machines/channel/resolution/deadlines.ts';
import { hexOf } from '../../../../protocols/hex.ts';
import { owedMsat } from '../../../lightning/streams/money.ts';
import type { Owner } from './owners/owner.ts';
import type { Leg, Payment } from './payments.ts';
import type { Tactics } from './tactics.ts';
import type { World } from './world.ts';

const MAX_QUIET_BLOCKS = 24;
/** Fewer blocks come together while a transaction waits, since the victim raises its fee only between them. */
const MAX_WAITING_BLOCKS = 6;
/** Blocks come one by one from so many before a deadline. */
const MARGIN_BLOCKS = 2;

/** Nobody waits longer than this after the expiry of an HTLC. All HTLCs upstream have expired then. */
const LATEST_BLOCKS = 110;
/** A payee closes a stream channel so long before its expiry, on regtest. */
const STREAM_CLOSING_BLOCKS = 20;

/** Something is decided between these heights, and may go on until the last one. */
interface Span {
  readonly from: number;
  readonly to: number;
  readonly last: number;
}

const lockSpans = ({ locks }: Owner): Span[] =>
  locks.dueHeights.map((from) => ({ from, to: from + MARGIN_BLOCKS, last: from + MAX_WAITING_BLOCKS }));

export class Suspense {
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  /** Tells whether an honest node can still lose a payment, or something of a revoked commitment. */
  get isAtStake(): boolean {
    return (
      this.#world.tactics.some(({ isCheating }) => isCheating) ||
      this.#world.payments.all.some((each) => this.#canLose(each)) ||
      this.#spans.length > 0 ||
      (this.#world.hook?.dueHeights.length ?? 0) > 0
    );
  }

  /** Tells whether any HTLC is left, be it one that can no longer cost anything, unless the victim waits for lower fees for it. */
  get hasHtlcs(): boolean {
    // After data loss the victim cannot claim its HTLCs, so they may stay unspent for ever.
    if (this.#world.rollback.hasHappened) return false;
    return this.#world.payments.all.some((payment) =>
      [payment.incoming, payment.outgoing].some(
        (leg) => leg !== undefined && this.#isPending(payment, leg) && !this.#isPostponed(payment, leg),
      ),
    );
  }

  /** Returns how many blocks may come before the victim sees them: none of them is near a deadline. */
  get quietBlocks(): number {
    const { height, isMempoolEmpty } = this.#world.blocks;
    if (this.#world.tactics.some(({ isBusy }) => isBusy)) return 1;
    const dueHeights = this.#world.payments.all.flatMap((payment) => {
      const { incoming, outgoing, answer } = payment;
      const isPending = (leg: Leg | undefined): leg is Leg => leg !== undefined && this.#isPending(payment, leg);
      const answerHeight = payment.height + (answer?.after ?? 0);
      return [
        ...(isPending(incoming) ? [incoming.expiry - FULFILMENT_BLOCKS - MARGIN_BLOCKS] : []),
        ...(isPending(outgoing)
          ? [outgoing.expiry - MARGIN_BLOCKS, answerHeight > height ? answerHeight : Infinity]
          : []),
      ];
    });
    const lootHeights = this.#world.tactics.flatMap(({ loot }) => loot.map((each) => each.height - MAX_QUIET_BLOCKS));
    dueHeights.push(...this.#spans.flatMap(({ from, to }) => (to > height ? from : [])));
    dueHeights.push(...(this.#world.hook?.dueHeights ?? []));
    const most = isMempoolEmpty ? MAX_QUIET_BLOCKS : MAX_WAITING_BLOCKS;
    return Math.max(1, Math.min(most, ...[...dueHeights, ...lootHeights].map((due) => due - height)));
  }

  /** Lists what is contested beside the payments that neighbours see whole. */
  get #spans(): Span[] {
    return this.#world.honest
      .flatMap((owner) => [...this.#htlcSpans(owner), ...this.#streamSpans(owner), ...lockSpans(owner)])
      .filter(({ last }) => this.#world.blocks.height < last);
  }

  #htlcSpans({ node }: Owner): Span[] {
    return [...node.channels.all()].flatMap(({ data, htlcs, nodeId }) => {
      const unspent = data.outputs.filter(({ outpoint, spend }) => outpoint !== undefined && spend === undefined);
      const open =
        data.fundingSpend === undefined
          ? [...htlcs.rows()].map(({ details }) => details)
          : unspent.flatMap(({ htlc }) => htlc ?? []);
      const isNeighbour = this.#world.tactics.some(({ peer }) => peer.nodeId === nodeId);
      const penalties = isNeighbour ? [] : unspent.filter(({ kind }) => kind.startsWith('revoked'));
      return [
        ...open
          .filter(({ paymentHash }) => !this.#world.payments.isSeenWhole(hexOf(paymentHash)))
          .map(({ direction, cltvExpiry }) => ({
            from: cltvExpiry - MARGIN_BLOCKS - (direction === 'received' ? FULFILMENT_BLOCKS : 0),
            to: cltvExpiry + MAX_WAITING_BLOCKS,
            last: cltvExpiry + LATEST_BLOCKS,
          })),
        ...penalties.map(({ blockHeight }) => ({
          from: blockHeight,
          to: blockHeight + MARGIN_BLOCKS,
          last: blockHeight + LATEST_BLOCKS,
        })),
      ];
    });
  }

  #streamSpans({ node }: Owner): Span[] {
    return node.streamStore.live().flatMap((stream) => {
      const { expiryHeight: to } = stream.terms;
      return owedMsat(stream) > 0n
        ? { from: to - STREAM_CLOSING_BLOCKS - MARGIN_BLOCKS, to, last: to + MAX_WAITING_BLOCKS }
        : [];
    });
  }

  #isPostponed(payment: Payment, leg: Leg): boolean {
    const outpoint = this.#outpointOf(payment, leg);
    return outpoint !== undefined && this.#world.victim.node.sweeper.isPostponed(outpoint);
  }

  #canLose(payment: Payment): boolean {
    const { incoming, outgoing, kind } = payment;
    if (this.#world.blocks.height > (incoming?.expiry ?? Infinity) + LATEST_BLOCKS) return false;
    const isKnown = outgoing?.removal === 'fulfilled' && incoming?.removal === 'fulfilled';
    if (outgoing !== undefined && !isKnown && this.#isPending(payment, outgoing))
      return this.#of(outgoing).wouldClaim(payment);
    if (incoming === undefined || !this.#isPending(payment, incoming)) return false;
    return kind === 'receive' || kind === 'circle' || (outgoing !== undefined && this.#isPaidOut(payment, outgoing));
  }

  #isPaidOut(payment: Payment, outgoing: Leg): boolean {
    const outpoint = this.#outpointOf(payment, outgoing);
    const spender = outpoint && this.#world.blocks.spender(outpoint);
    return spender === undefined ? outgoing.removal === 'fulfilled' : !this.#world.isVictims(spender.txid);
  }

  /** Tells whether either end of the channel still has the HTLC, or an unspent output stands for it. */
  #isPending(payment: Payment, leg: Leg): boolean {
    if (this.#of(leg).isClosed) {
      const outpoint = this.#outpointOf(payment, leg);
      return outpoint !== undefined && this.#world.blocks.spender(outpoint) === undefined;
    }
    const tables = [leg.peer.context, ...this.#world.victim.node.channels.ofPeer(leg.peer.nodeId)].map(
      ({ htlcs }) => htlcs,
    );
    return tables.some((table) => [...table.rows()].some(({ details }) => equals(details.paymentHash, payment.hash)));
  }

  #outpointOf({ hash }: Payment, leg: Leg) {
    const commitment = this.#of(leg).closing?.commitment;
    const output = commitment?.built.htlcs.find(({ htlc }) => equals(htlc.paymentHash, hash));
    return output && commitment?.outpoint(output);
  }

  #of({ peer }: Leg): Tactics {
    return this.#world.tactics.find((each) => each.peer === peer) as Tactics;
  }
}
