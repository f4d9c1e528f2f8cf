/** Says how long a life must go on, and which of its blocks may pass together. Blocks are most of what a life costs. */
import { equals } from 'uint8arrays';
import { FULFILMENT_BLOCKS } from '../../../../machines/channel/deadlines.ts';
import type { MeshNode } from '../simulated/node.ts';
import type { Blocks } from './blocks.ts';
import type { Leg, Payment, Payments } from './payments.ts';
import type { Tactics } from './tactics.ts';

const MAX_QUIET_BLOCKS = 24;
/** Fewer blocks come together while a transaction waits, since the victim raises its fee only between them. */
const MAX_WAITING_BLOCKS = 6;
/** Blocks come one by one from so many before a deadline. */
const MARGIN_BLOCKS = 2;

export class Suspense {
  readonly #victim: MeshNode;
  readonly #blocks: Blocks;
  readonly #payments: Payments;
  readonly #tactics: readonly Tactics[];

  constructor(victim: MeshNode, blocks: Blocks, payments: Payments, tactics: readonly Tactics[]) {
    this.#victim = victim;
    this.#blocks = blocks;
    this.#payments = payments;
    this.#tactics = tactics;
  }

  /** Tells whether the victim can still lose a payment, or something of a revoked commitment. */
  get isAtStake(): boolean {
    return this.#tactics.some(({ isCheating }) => isCheating) || this.#payments.all.some((each) => this.#canLose(each));
  }

  /** Tells whether any HTLC is left, be it one that can no longer cost the victim anything. */
  get hasHtlcs(): boolean {
    return this.#payments.all.some((payment) =>
      [payment.incoming, payment.outgoing].some((leg) => leg !== undefined && this.#isPending(payment, leg)),
    );
  }

  /** Returns how many blocks may come before the victim sees them: none of them is near a deadline. */
  get quietBlocks(): number {
    const { height, isMempoolEmpty } = this.#blocks;
    if (this.#tactics.some(({ isBusy }) => isBusy)) return 1;
    const dueHeights = this.#payments.all.flatMap((payment) => {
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
    const lootHeights = this.#tactics.flatMap(({ loot }) => loot.map((each) => each.height - MAX_QUIET_BLOCKS));
    const most = isMempoolEmpty ? MAX_QUIET_BLOCKS : MAX_WAITING_BLOCKS;
    return Math.max(1, Math.min(most, ...[...dueHeights, ...lootHeights].map((due) => due - height)));
  }

  #canLose(payment: Payment): boolean {
    const { incoming, outgoing, kind } = payment;
    const isKnown = outgoing?.removal === 'fulfilled' && incoming?.removal === 'fulfilled';
    if (outgoing !== undefined && !isKnown && this.#isPending(payment, outgoing))
      return this.#of(outgoing).wouldClaim(payment);
    if (incoming === undefined || !this.#isPending(payment, incoming)) return false;
    return kind === 'receive' || (outgoing !== undefined && this.#isPaidOut(payment, outgoing));
  }

  #isPaidOut(payment: Payment, outgoing: Leg): boolean {
    const outpoint = this.#outpointOf(payment, outgoing);
    const spender = outpoint && this.#blocks.spender(outpoint);
    return spender === undefined ? outgoing.removal === 'fulfilled' : !this.#victim.broadcasts.has(spender.txid);
  }

  /** Tells whether either end of the channel still has the HTLC, or an unspent output stands for it. */
  #isPending(payment: Payment, leg: Leg): boolean {
    if (this.#of(leg).closing !== undefined) {
      const outpoint = this.#outpointOf(payment, leg);
      return outpoint !== undefined && this.#blocks.spender(outpoint) === undefined;
    }
    const tables = [leg.peer.context, ...this.#victim.node.channels.ofPeer(leg.peer.nodeId)].map(({ htlcs }) => htlcs);
    return tables.some((table) => [...table.rows()].some(({ details }) => equals(details.paymentHash, payment.hash)));
  }

  #outpointOf({ hash }: Payment, leg: Leg) {
    const commitment = this.#of(leg).closing?.commitment;
    const output = commitment?.built.htlcs.find(({ htlc }) => equals(htlc.paymentHash, hash));
    return output && commitment?.outpoint(output);
  }

  #of({ peer }: Leg): Tactics {
    return this.#tactics.find((each) => each.peer === peer) as Tactics;
  }
}
