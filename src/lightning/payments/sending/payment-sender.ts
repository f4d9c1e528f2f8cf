import type { SlotKind } from '../../../../machines/channel/commitments/balances.ts';
import { CANCELED, outstanding } from '../../../../machines/payment/payment.machine.ts';
import type { PaymentEffect, PaymentEvent, PaymentPart } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import { MAX_SEARCH_STEPS, SearchBudget } from '../../routing/search/search-budget.ts';
import { Budgets } from '../budgets/budgets.ts';
import { stillInFlight } from '../errors.ts';
import { paymentChange } from '../money-changes.ts';
import { paymentArchived } from '../storage/archived.ts';
import { hashKey } from '../storage/invoice-store.ts';
import type { StoredPayment } from '../storage/payment-store.ts';
import { BusyHops } from './busy-hops.ts';
import { isRebalance } from './circles.ts';
import { checkFurtherPart } from './given-routes.ts';
import type { IdempotencyKey } from './idempotency-keys.ts';
import { livePayment, newPayment, storedPayment, type LivePayment } from './live-payment.ts';
import { LivePayments } from './live-payments.ts';
import { PartSender } from './part-sender.ts';
import { MAX_QUEUED, PaymentQueue } from './payment-queue.ts';
import { noticeOf } from './payment-record.ts';
import type { PaymentPlan } from './payment-request.ts';
import { giveUp, searchRoutes } from './search-routes.ts';
import type { PaymentSenderOptions } from './sender-options.ts';

/**
 * Once the searches of a turn have taken this many steps, further payments stay in the state `routing` until the next
 * turn. One message of a peer can fail hundreds of HTLCs, and each of their payments then searches again.
 */
export const SEARCH_STEPS_PER_TURN = MAX_SEARCH_STEPS / 3;
const NEXT_TURN = Symbol();
const SEARCHED_TOO_LATE: PaymentEvent = {
  type: 'noRoute',
  failure: {
    code: 'timeout',
    message: 'the payment timed out while it waited for the route searches of other payments',
  },
};

/** Sends this node's payments, and tracks them while they are in flight. */
export class PaymentSender {
  readonly #options: PaymentSenderOptions;
  readonly #live = new LivePayments();
  readonly #touched = new Set<LivePayment>();
  readonly #written = new Map<string, StoredPayment>();
  readonly #timers: Tasks;
  readonly #queue: PaymentQueue;
  readonly #busy: BusyHops;
  /** The payments in the state `routing` whose search has yet to run, oldest first, each with its `isFirst`. */
  readonly #unsearched = new Map<LivePayment, boolean>();
  #stepsInTurn = 0;
  readonly parts: PartSender;
  readonly budgets: Budgets;

  constructor(options: PaymentSenderOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
    this.#queue = new PaymentQueue(this.#timers, (payment, channel) =>
      this.#send(payment, giveUp(options.directory, channel)),
    );
    this.#busy = new BusyHops(options.clock, new Tasks(options.clock, options.later));
    this.parts = new PartSender(options, this.#live, this.#busy, (payment, event) => this.#send(payment, event));
    this.budgets = new Budgets({ ...options, live: () => this.live() });
    this.#load();
  }

  get size(): number {
    return this.#live.size;
  }

  /** Returns all payments that are in flight or that ended in the current turn. */
  live(): Iterable<LivePayment> {
    return this.#live.all();
  }

  /**
   * Returns the payment with this hash, but only if our most recent database write included the payment. We cache newly
   * written payments because the API reads them back immediately to build its responses.
   */
  justWritten(paymentHash: Uint8Array): StoredPayment | undefined {
    return this.#written.get(hashKey(paymentHash));
  }

  uncache(paymentHash: Uint8Array): void {
    this.#written.delete(hashKey(paymentHash));
  }

  /**
   * Returns a payment's state, including uncommitted changes from the current turn. Returns undefined if no payment has
   * this hash.
   */
  stateOf(paymentHash: Uint8Array): StoredPayment['state'] | undefined {
    return this.#live.get(hashKey(paymentHash))?.actor.state ?? this.#options.store.stateOf(paymentHash);
  }

  /**
   * Starts a payment. An earlier payment may have the same hash:
   * - If the earlier payment succeeded, nothing is sent and no budget is charged.
   * - If the earlier payment failed, the new payment replaces it.
   *
   * Throws `TokenError`, or a `PaymentError` with the code `payment_in_flight`, `payment_archived` or
   * `budget_exceeded`.
   */
  pay(plan: PaymentPlan): void {
    const { purchase } = plan;
    const payment = this.#create(plan);
    if (payment === undefined) return;
    this.budgets.check(payment);
    const refusal = this.#options.refusePayment?.(payment.actor.data);
    if (refusal !== undefined) throw new RunnelError(refusal.code, refusal.reason);
    if (purchase !== undefined) {
      this.budgets.checkPurchase(payment, purchase);
      this.#options.purchases.begin(payment, purchase);
    } else if (payment.replacesFailed) this.#options.purchases.resume(payment);
    this.#live.add(payment);
    this.#send(payment, { type: 'search' });
  }

  /** Returns the payment if it would make further attempts. A later payment of the same hash has another index. */
  retrying(paymentHash: Uint8Array, paymentIndex: number | undefined): LivePayment | undefined {
    const payment = this.#live.get(hashKey(paymentHash));
    const isRetrying = ['waiting', 'queued', 'routing'].includes(payment?.actor.state ?? '');
    return isRetrying && payment?.paymentIndex === paymentIndex ? payment : undefined;
  }

  cancel(paymentHash: Uint8Array, paymentIndex: number | undefined): void {
    const payment = this.retrying(paymentHash, paymentIndex);
    if (payment === undefined) return;
    this.#queue.drop(payment);
    // A search that still waits for its turn ends without a route.
    this.#send(
      payment,
      payment.actor.state === 'routing' ? { type: 'noRoute', failure: CANCELED } : { type: 'cancel' },
    );
  }

  /** Returns the part that makes a new one unnecessary: one that has paid the hash, or that the same key has sent. */
  earlierPart(paymentHash: Uint8Array, key: IdempotencyKey | undefined): number | undefined {
    const live = this.#live.get(hashKey(paymentHash));
    const payment = live === undefined ? this.#options.store.get(paymentHash) : storedPayment(live);
    const parts = payment?.data.parts ?? [];
    const keys = key !== undefined && payment?.tokenId === key.tokenId ? payment?.search.guided?.keys : undefined;
    const isSame = ({ number, outcome }: PaymentPart): boolean =>
      keys !== undefined && keys[number] === key?.key && outcome?.kind !== 'failed';
    return (parts.find(isSame) ?? parts.find(({ outcome }) => outcome?.kind === 'succeeded'))?.number;
  }

  /** Sends one part of an unpaid hash over the caller's route, and returns its number. Throws as `pay` does. */
  sendOver(plan: PaymentPlan, route: Route, key: string | undefined): number {
    const live = this.#live.get(hashKey(plan.paymentHash));
    if (live !== undefined) checkFurtherPart(live, plan, route);
    const payment = live ?? (this.#create(plan) as LivePayment);
    this.budgets.checkPart(plan.tokenId, route.totalAmountMsat);
    if (live === undefined && payment.replacesFailed) this.#options.purchases.resume(payment);
    const keys = [...(payment.search.guided?.keys ?? []), key ?? null];
    payment.search = { ...payment.search, details: plan.search.details, guided: { keys } };
    this.#live.add(payment);
    this.#send(payment, { type: 'routeGiven', route });
    return keys.length - 1;
  }

  /**
   * Runs at the start of a turn, and follows up on requests from earlier turns that got no response.
   * - A payment that still waits for its route search ends at its deadline.
   * - For an unanswered HTLC request, we check whether the channel has offered the HTLC. Every onion is unique, so we
   *   recognize the HTLC by the hash of its onion.
   */
  reconcile(): void {
    for (const payment of this.#live.asking()) {
      if (payment.actor.state !== 'routing') this.parts.reconcile(payment);
      else if (this.#options.clock.now() >= payment.actor.data.deadlineMs) this.#send(payment, SEARCHED_TOO_LATE);
    }
  }

  get hasQueued(): boolean {
    return this.#unsearched.size > 0 || this.#queue.size > 0 || this.#busy.hasWaiting;
  }

  /**
   * Resumes one payment whose wait for a route search or a free HTLC slot is over. Returns false if no payment is ready.
   * This runs at the end of a turn, so that a `cancel` in that turn comes before the next attempt.
   */
  continueQueued(): boolean {
    if (this.hasQueued && !this.#maySearch()) return false;
    const [unsearched] = this.#unsearched;
    if (unsearched !== undefined) {
      this.#search(...unsearched);
      return true;
    }
    const queued = this.#queue.takeNext((slot) => this.#options.directory.fullChannels(slot));
    const payment = queued ?? this.#busy.takeNext();
    if (payment === undefined) return false;
    // Skip the payment if it is no longer in the `queued` state. This can happen to a queued payment that we restored
    // from the database, if one of its parts has since settled or failed.
    if (payment.actor.state !== 'queued') return true;
    // Check the deadline here too. It may have passed even though its timer has not fired yet.
    const isLate = this.#options.clock.now() >= payment.actor.data.deadlineMs;
    this.#send(payment, isLate ? { type: 'giveUp', isRouteBusy: queued === undefined } : { type: 'search' });
    return true;
  }

  /** Stops all timers. */
  stop(): void {
    this.#queue.clear();
    this.#busy.clear();
  }

  persist(): void {
    const { store, purchases, clock } = this.#options;
    this.#stepsInTurn = 0;
    if (this.#touched.size > 0) this.#written.clear();
    for (const payment of this.#touched) {
      const { actor } = payment;
      if (actor.isFinished) {
        payment.finishedAtMs ??= clock.now();
        this.#live.remove(payment);
      }
      if (!actor.isChanged) continue;
      if (payment.saved === undefined && payment.replacesFailed) store.delete(actor.data.paymentHash);
      const stored = storedPayment(payment);
      store.save(stored, payment.saved);
      if (purchases.buyerOf(payment) !== undefined) purchases.save(stored);
      // Compare the payment with its most recently written state, so that we report a success only once. This matters
      // because the same payment can appear several times in this loop. For example, we may mark a payment as failed
      // and then see several of its parts settle in one block. We load a separate copy of the payment for each of those
      // parts.
      const change = paymentChange(stored, (this.#written.get(payment.key) ?? actor.saved)?.state);
      if (change !== undefined) this.#options.onMoney?.(change);
      payment.saved = { parts: actor.markSaved().data.parts, search: payment.search };
      this.#written.set(payment.key, stored);
    }
    this.#touched.clear();
  }

  reset(): void {
    this.stop();
    this.#stepsInTurn = 0;
    this.#unsearched.clear();
    this.#live.clear();
    this.#touched.clear();
    this.#written.clear();
    this.#options.store.charges.reset();
    this.#options.store.paymentIndexes.reset();
    this.#options.purchases.reset();
    this.#load();
    if (this.#unsearched.size > 0) this.#requestTurn();
  }

  #load(): void {
    const { store, purchases } = this.#options;
    for (const row of store.inFlight()) {
      const payment = livePayment(row);
      purchases.resume(payment);
      this.#live.add(payment);
      for (const part of outstanding(row.data)) this.#busy.sent(payment, part);
      // We do not store which channel the payment was waiting for, so we queue the payment under the dummy channel id
      // 0. That dummy channel is never full, so the next turn dequeues the payment and searches for a route again.
      if (row.state === 'queued') this.#queue.add(0n, payment);
      if (row.state === 'routing') this.#unsearched.set(payment, row.data.parts.length === 0);
    }
  }

  /** Returns undefined if the hash is already paid. */
  #create(plan: PaymentPlan): LivePayment | undefined {
    const { store, clock } = this.#options;
    const key = hashKey(plan.paymentHash);
    if (this.#live.has(key)) throw stillInFlight(key);
    const earlier = store.get(plan.paymentHash);
    if (earlier?.state === 'succeeded') return undefined;
    if (store.archived.hasPayment(plan.paymentHash)) throw paymentArchived(key);
    return newPayment(plan, clock.now(), earlier !== undefined);
  }

  #send(payment: LivePayment, event: PaymentEvent): void {
    this.#touch(payment);
    const before = payment.actor.state;
    const effects = payment.actor.send(event);
    if (payment.actor.state !== 'routing') this.#unsearched.delete(payment);
    if (payment.actor.state !== 'queued') this.#busy.stopWaiting(payment);
    if (payment.actor.state !== before) this.#notifyCompleted(payment);
    for (const effect of effects) this.#perform(payment, effect);
    this.#live.index(payment);
    const { state, data } = payment.actor;
    if (state === 'failed' && isRebalance(payment.search)) this.#options.onRebalancingFailed(data.paymentHash);
  }

  #notifyCompleted({ actor: { state, data }, invoice }: LivePayment): void {
    if (invoice === undefined) return;
    if (state === 'succeeded') this.#options.onEnded(data.paymentHash, undefined, invoice);
    if (state === 'failed')
      this.#options.onEnded(data.paymentHash, data.failure?.message ?? 'the payment failed', invoice);
  }

  #touch(payment: LivePayment): void {
    const { currentTurn, publish, store } = this.#options;
    if (this.#touched.has(payment)) return;
    this.#touched.add(payment);
    if (payment.saved === undefined && payment.actor.data.purpose === 'payment')
      payment.paymentIndex = store.paymentIndexes.next();
    const before = payment.actor.isChanged ? undefined : payment.actor.data;
    currentTurn.afterCommit(() => {
      if (payment.actor.data !== before) publish(noticeOf(storedPayment(payment)));
    });
  }

  #perform(payment: LivePayment, effect: PaymentEffect): void {
    switch (effect.type) {
      case 'findRoutes':
        if (this.#unsearched.size === 0 && this.#maySearch()) this.#search(payment, effect.isFirst);
        else this.#unsearched.set(payment, effect.isFirst);
        return;
      case 'awaitChannel':
        if (this.#queue.size < MAX_QUEUED) this.#queue.add(effect.shortChannelId, payment, effect.slot);
        else this.#send(payment, giveUp(this.#options.directory, effect.shortChannelId));
        return;
      case 'awaitRoute':
        if (!this.#busy.wait(payment)) this.#send(payment, { type: 'giveUp', isRouteBusy: true });
        return;
      case 'awaitGraph':
        this.#queue.addForGraph(payment, this.#options.clock.now(), () => this.#send(payment, { type: 'search' }));
        return;
      case 'sendPart':
        this.parts.send(payment, effect.part);
        return;
      case 'unexpected':
        this.#options.onUnexpected({
          actor: 'payment',
          key: payment.key,
          state: payment.actor.state,
          event: effect.event,
        });
    }
  }

  #search(payment: LivePayment, isFirst: boolean): void {
    const budget = new SearchBudget();
    const event = searchRoutes(this.#options, payment, this.#busyChannels(isFirst), this.#busy, budget);
    this.#stepsInTurn += budget.spent;
    this.#send(payment, event);
  }

  /** If this turn has no room for a search, another turn follows. */
  #maySearch(): boolean {
    if (this.#stepsInTurn < SEARCH_STEPS_PER_TURN) return true;
    this.#requestTurn();
    return false;
  }

  /** The timer's callback runs in a turn, which ends with `continueQueued`. */
  #requestTurn(): void {
    if (this.#timers.timeOf(NEXT_TURN) === undefined) this.#timers.after(0, () => {}, NEXT_TURN);
  }

  /**
   * Returns which of our channels a payment must treat as full. A new payment must also treat a channel as full if
   * other payments are already waiting for that channel. This keeps the new payment from jumping the queue.
   */
  #busyChannels(isNew: boolean): (slot: SlotKind) => readonly bigint[] {
    return (slot) => {
      const full = this.#options.directory.fullChannels(slot);
      return isNew ? [...new Set([...full, ...this.#queue.channels('any'), ...this.#queue.channels(slot)])] : full;
    };
  }
}
