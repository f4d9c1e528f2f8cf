import { stepTip, type TipEffect, type TipEvent } from '../../../../machines/tip/tip.ts';
import { RunnelError } from '../../../../protocols/errors.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import { formatMsat } from '../../../common/amounts.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { Diagnosis } from '../../routing/diagnosis/diagnose.ts';
import { PaymentError } from '../errors.ts';
import { checkAmount } from '../receiving/invoice-maker.ts';
import type { UnexpectedEvent } from '../records.ts';
import { checkCustomRecords } from '../sending/custom-records.ts';
import { defaultMaxFeeMsat } from '../sending/fee-limit.ts';
import type { KeysendRequest, PaymentPlan } from '../sending/payment-request.ts';
import type { PaymentRouter } from '../sending/search-routes.ts';
import type { PaymentStore } from '../storage/payment-store.ts';
import type { CurrentTurn } from '../switch/current-turn.ts';
import { podcastRecord, type TipSubject } from './podcast-record.ts';
import { sharesProblem, splitAmount, type Share } from './split.ts';
import type { Tip, TipStore } from './tip-store.ts';

/** This leaves room in the onion for a route of three or four hops. */
const MAX_RECORD_BYTES = 1_000;

export interface TipRequest {
  readonly amountMsat: Msat;
  readonly shares: readonly Share[];
  readonly subject: TipSubject;
  /** The position in the episode, in seconds. */
  readonly ts?: number | undefined;
}

export interface TipsOptions {
  readonly store: TipStore;
  readonly payments: Pick<PaymentStore, 'get'>;
  readonly router: Pick<PaymentRouter, 'findParts' | 'diagnose'>;
  readonly clock: Clock;
  readonly currentTurn: CurrentTurn;
  /** Runs `work` soon, in a separate turn. */
  readonly later: (work: () => void) => void;
  readonly plan: (request: KeysendRequest) => PaymentPlan;
  readonly pay: (plan: PaymentPlan) => void;
  readonly onUnexpected: (unexpected: UnexpectedEvent) => void;
}

/** A planned payment for a tip. `amountMsat` is this payee's share, and `totalMsat` is the total for all payees. */
interface PlannedTip {
  readonly plan: PaymentPlan;
  readonly amountMsat: Msat;
  readonly totalMsat: Msat;
}

const MINUTE_MS = 60_000;
/** The maximum number of tips processed per turn, since each may need a route search. */
const TIPS_PER_TURN = 20;
/** Caps a single tip, so that the sum owed to a payee stays far below the database's integer limit. */
const MAX_TIP_MSAT = 1_000_000_000_000n;

/**
 * Sends tips. Tips with the same payee and subject (such as a podcast episode) are batched into one payment per minute.
 * Starting a payment and storing its hash with the tip happen in the same turn. A crash can therefore neither lose a
 * tip nor make us pay it twice.
 */
export class Tips {
  readonly #options: TipsOptions;
  readonly #timers: Tasks;
  /** The database writes that this turn has queued, in order. */
  readonly #changes: (() => void)[] = [];
  /** The ids of the tips that have uncommitted changes in this turn. */
  readonly #handled = new Set<number>();

  constructor(options: TipsOptions) {
    this.#options = options;
    this.#timers = new Tasks(options.clock, options.later);
    this.#watch();
  }

  /** Queues a tip, to be paid at the end of the current minute. Throws `PaymentError`. */
  add({ amountMsat, shares, subject, ts }: TipRequest): void {
    const { store, clock, currentTurn } = this.#options;
    checkAmount(amountMsat);
    if (amountMsat > MAX_TIP_MSAT) {
      const message = `expected a tip of at most ${formatMsat(MAX_TIP_MSAT)}, got ${formatMsat(amountMsat)}`;
      throw new PaymentError('amount_invalid', message, { amountMsat });
    }
    const problem = sharesProblem(shares);
    if (problem !== undefined) throw new PaymentError('split_invalid', problem);
    // Check that the tip's TLV record will fit in an onion. Use the largest possible amounts for the check, since
    // further tips can increase the amounts while this tip is queued.
    const longest = { amountMsat: BigInt(Number.MAX_SAFE_INTEGER), totalMsat: BigInt(Number.MAX_SAFE_INTEGER), ts };
    checkCustomRecords([podcastRecord(subject, longest)], MAX_RECORD_BYTES);
    const dueMs = this.#minutesFrom(clock.now(), 1);
    splitAmount(amountMsat, shares).forEach((owedMsat, index) => {
      const { nodeId } = shares[index] as Share;
      if (owedMsat === 0n) return;
      this.#changes.push(() => store.add({ nodeId, subject, ts, owedMsat, owedTotalMsat: amountMsat, dueMs }));
    });
    currentTurn.afterCommit(() => this.#watch());
  }

  /**
   * Cancels all pending tips for a payee. A payment that is already in flight continues, but we do not retry it if it
   * fails.
   */
  cancel(nodeId: NodeId): void {
    const { store } = this.#options;
    for (const tip of store.all()) if (tip.nodeId === nodeId) this.#handled.add(tip.id);
    this.#changes.push(() => store.cancel(nodeId));
  }

  /** Returns the tips that are queued or in flight. */
  list(): Tip[] {
    return this.#options.store.all();
  }

  persist(): void {
    for (const change of this.#changes) change();
    this.#clear();
  }

  reset(): void {
    this.stop();
    this.#clear();
    this.#watch();
  }

  /** Stops all timers. */
  stop(): void {
    this.#timers.clear();
  }

  #clear(): void {
    this.#changes.length = 0;
    this.#handled.clear();
  }

  #watch(): void {
    const nextMs = this.#options.store.nextDueMs(this.#options.clock.now());
    if (nextMs === undefined) this.#timers.cancel('due');
    else this.#timers.at('due', nextMs, () => this.#handleDue());
  }

  #handleDue(): void {
    const { store, clock, currentTurn } = this.#options;
    for (const tip of store.due(clock.now(), TIPS_PER_TURN)) {
      if (this.#handled.has(tip.id)) continue;
      this.#handled.add(tip.id);
      const after = this.#step(tip, { type: 'due' });
      this.#changes.push(() => store.update(tip, after));
    }
    currentTurn.afterCommit(() => this.#watch());
  }

  /** Sends an event to a tip's statechart, performs the effects, and feeds their results back as events. */
  #step(tip: Tip, event: TipEvent): Tip {
    const { state, data, effects } = stepTip(tip.state, tip, event);
    return effects.reduce((next, effect) => this.#perform(next, effect), { ...tip, ...data, state });
  }

  #perform(tip: Tip, effect: TipEffect): Tip {
    switch (effect.type) {
      case 'pay':
        return this.#step(tip, this.#pay(tip));
      case 'follow':
        return this.#step(tip, this.#outcomeOf(tip));
      case 'wait':
        return { ...tip, dueMs: this.#minutesFrom(this.#options.clock.now(), effect.minutes) };
      case 'unexpected':
        this.#options.onUnexpected({ actor: 'tip', key: tip.nodeId, state: tip.state, event: effect.event });
        return tip;
    }
  }

  /** Returns the status of a tip's payment as a statechart event. */
  #outcomeOf({ sent }: Tip): TipEvent {
    const payment = sent && this.#options.payments.get(sent.paymentHash);
    if (payment?.state === 'succeeded') return { type: 'paid' };
    if (payment?.state !== 'failed') return { type: 'pending' };
    return { type: 'failed', problem: payment.data.failure?.message ?? 'the payment failed' };
  }

  /**
   * Pays the amount owed. If the routing fee would be too high relative to that amount, the tip stays queued. The
   * amount owed then grows as further tips are added.
   */
  #pay(tip: Tip): TipEvent {
    try {
      const part = this.#payable(tip);
      if ('cause' in part) return { type: 'failed', problem: part.cause };
      const { plan, amountMsat, totalMsat } = part;
      this.#options.pay(plan);
      return { type: 'begun', payment: { paymentHash: plan.paymentHash, amountMsat, totalMsat } };
    } catch (error) {
      if (!(error instanceof RunnelError)) throw error;
      return { type: 'failed', problem: error.message };
    }
  }

  /**
   * Plans a payment of the whole tip. If no single route can carry that much, falls back to the largest amount that one
   * route can carry. Returns the cause if the smaller amount has no route either.
   */
  #payable(tip: Tip): PlannedTip | Diagnosis {
    const { router } = this.#options;
    const whole = this.#plan(tip, tip.owedMsat);
    const route = router.findParts(whole.plan.search.request, 1);
    if (route.found) return whole;
    const explain = (): Diagnosis => router.diagnose(whole.plan.search.request, 1, route);
    // Leave room for the routing fee, which is at most 10 % of the amount.
    const maxMsat = ((route.sendable?.onePartMsat ?? 0n) * 10n) / 11n;
    if (route.reason !== 'constrained' || maxMsat < 1n || maxMsat >= tip.owedMsat) return explain();
    const part = this.#plan(tip, maxMsat);
    return router.findParts(part.plan.search.request, 1).found ? part : explain();
  }

  #plan({ nodeId, subject, ts, owedMsat, owedTotalMsat }: Tip, amountMsat: Msat): PlannedTip {
    const totalMsat = (owedTotalMsat * amountMsat) / owedMsat;
    const tenth = amountMsat / 10n;
    const usual = defaultMaxFeeMsat(amountMsat);
    const plan = this.#options.plan({
      nodeId,
      amountMsat,
      maxFeeMsat: tenth < usual ? tenth : usual,
      customRecords: [podcastRecord(subject, { amountMsat, totalMsat, ts })],
    });
    return { plan, amountMsat, totalMsat };
  }

  /** Returns the end of the current minute if `minutes` is 1, of the next minute if it is 2, and so on. */
  #minutesFrom(nowMs: number, minutes: number): number {
    return (Math.floor(nowMs / MINUTE_MS) + minutes) * MINUTE_MS;
  }
}
