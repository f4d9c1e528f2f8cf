/**
 * Detects remote hops that are busy, meaning out of HTLC slots.
 *
 * A forwarding node returns `temporary_channel_failure` both when it lacks liquidity and when it lacks a free slot
 * (BOLT 4, "Failure Messages"). We distinguish the two by the outcomes of our other HTLCs over the same hop.
 *
 * All channels between two nodes count as one hop, since the forwarding node may use any of them
 * (BOLT 4, "Non-strict Forwarding"). All blinded paths from one introduction node to one payee also count as one hop,
 * since their failures are indistinguishable.
 */
import type { PaymentPart } from '../../../../machines/payment/payment.ts';
import type { Route } from '../../../../machines/payment/route.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Tasks } from '../../../common/runtime/tasks.ts';
import { edgeOfPath } from '../../routing/blinded/blinded-tail.ts';
import { isInBlindedPath } from '../../routing/blinded/path-failure.ts';
import { directionOf, type ChannelDirection } from '../../routing/graph/channel.ts';
import { withAdvice, type AttemptOutcome } from '../../routing/liquidity/interpret-outcome.ts';
import type { Exclusions } from '../../routing/route-request.ts';
import { isBolt12 } from '../in-turn-payments.ts';
import type { LivePart, LivePayment } from './live-payment.ts';
import { MAX_QUEUED } from './payment-queue.ts';

/**
 * For each payment, we attribute at most this many failures to busy hops. Later failures count as a lack of liquidity,
 * which limits how long a malicious node can delay the payment.
 */
export const MAX_BUSY_REFUSALS = 32;
/**
 * Fewer HTLCs than this are unlikely to fill a hop's slots. We blame them for another payment's failure only if they
 * add up to at least 10 % of that payment's amount.
 */
const FEW_HTLCS = 5;
/** A hop may stay full for this long after an HTLC settles, since the preimage is relayed before the slot is freed. */
const LINGER_MS = 2_000;
/** If no HTLC passes a hop for this long, the waiting payments try parallel channels and smaller parts. */
const PATIENCE_MS = 5_000;
/** The polling interval for waiting payments, and the minimum delay before retrying a hop that just failed an HTLC. */
const TICK_MS = 250;

/** One of our HTLCs that is in flight over a hop. */
interface Flight {
  readonly payment: LivePayment;
  readonly amountMsat: Msat;
  readonly sentAtMs: number;
  /** Orders the events of all hops. Timestamps cannot, since two events may have the same timestamp. */
  readonly sequence: number;
  /** Whether our earlier HTLCs may already have filled the hop when this HTLC was sent. */
  readonly isCrowded: boolean;
}

interface Hop {
  /** The HTLCs in flight, oldest first, keyed by payment and part number. */
  readonly flights: Map<string, Flight>;
  readonly waiting: Set<LivePayment>;
  lastPass?: Pick<Flight, 'amountMsat' | 'sequence'> & { readonly atMs: number; readonly paymentKey: string };
  /** The hop's latest failure, if we concluded from it that the hop is busy. */
  lastRefusal?: { readonly atMs: number; readonly sequence: number } | undefined;
  /**
   * The sequence number of the hop's first failure after the last HTLC that passed the hop. If all HTLCs sent before
   * that failure also fail, the hop lacks liquidity.
   */
  firstFailureSequence?: number | undefined;
  /** The number of waiting payments that may retry because slots were freed. */
  freed: number;
}

/** The route exclusions that keep a payment away from a busy hop, until the payment may retry that hop. */
interface Detour {
  readonly exclusions: Exclusions[];
  readonly sinceMs: number;
  /**
   * Whether to avoid the whole hop. True if our other HTLCs over the hop carry at least the failed amount. In that
   * case, neither a smaller part nor a parallel channel would help.
   */
  avoidsHop: boolean;
}

interface Refused {
  count: number;
  readonly detours: Map<string, Detour>;
}

/** Returns a key for each hop after our own channel. A blinded path with hidden nodes counts as the last hop. */
function hopsOf({ invoice, payee }: LivePayment, { hops, blindedPath }: Route): string[] {
  const keys = hops.slice(1).map(({ nodeId }, at) => `${hops[at]?.nodeId}/${nodeId}`);
  // A blinded BOLT 11 invoice is signed with an ephemeral key, which does not identify the payee.
  if (blindedPath !== undefined && blindedPath.hiddenHops > 0)
    keys.push(`${hops.at(-1)?.nodeId}/blinded/${isBolt12(invoice) ? payee : ''}`);
  return keys;
}

const flightKey = (payment: LivePayment, part: number): string => `${payment.key}/${part}`;

/**
 * Returns how many of the route's hops the HTLC is known to have passed, and whether the next hop may have been full.
 */
function progressOf(route: Route, outcome?: AttemptOutcome): { readonly passed: number; readonly isRefused: boolean } {
  if (outcome?.type !== 'failed')
    return { passed: outcome?.type === 'settled' ? Infinity : 0, isRefused: outcome?.type === 'failed_blinded' };
  const { hopIndex, failure } = outcome;
  return isInBlindedPath(route, hopIndex, failure)
    ? { passed: route.hops.length - 1, isRefused: true }
    : { passed: hopIndex, isRefused: failure.type === 'temporary_channel_failure' };
}

/**
 * Tracks our HTLCs in remote channels, and queues the payments that wait for a free slot there. This state is not
 * persisted: after a restart, a waiting payment simply retries.
 */
export class BusyHops {
  readonly #clock: Clock;
  readonly #timers: Tasks;
  readonly #hops = new Map<string, Hop>();
  readonly #waiting = new Set<LivePayment>();
  readonly #refused = new WeakMap<LivePayment, Refused>();
  #sequence = 0;

  constructor(clock: Clock, timers: Tasks) {
    this.#clock = clock;
    this.#timers = timers;
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  sent(payment: LivePayment, { number, route }: PaymentPart): void {
    for (const key of hopsOf(payment, route)) {
      const hop = this.#hop(key);
      hop.flights.set(flightKey(payment, number), {
        payment,
        amountMsat: route.amountMsat,
        sentAtMs: this.#clock.now(),
        sequence: ++this.#sequence,
        isCrowded: isCrowded(hop, payment),
      });
    }
  }

  /** Records a part's outcome. Returns the hop that failed the part, if that hop seems to lack slots, not liquidity. */
  ended({ payment, part }: LivePart, outcome?: AttemptOutcome): string | undefined {
    const { passed, isRefused } = progressOf(part.route, outcome);
    const name = flightKey(payment, part.number);
    let busy: string | undefined;
    for (const [index, key] of hopsOf(payment, part.route).entries()) {
      const hop = this.#hops.get(key);
      const flight = hop?.flights.get(name);
      if (hop === undefined || flight === undefined) continue;
      hop.flights.delete(name);
      if (index < passed) this.#passed(hop, flight);
      else if (index === passed && isRefused && this.#judge(key, hop, flight)) busy = key;
      this.#forgetIfIdle(key, hop);
    }
    return busy;
  }

  /** Makes the payment avoid the busy hop that failed this part. */
  avoid({ payment, part }: LivePart, key: string, exclude: Exclusions): void {
    const { count, detours } = this.#refused.get(payment) ?? { count: 0, detours: new Map<string, Detour>() };
    const hop = this.#hops.get(key);
    let othersMsat = hop?.lastPass?.amountMsat ?? 0n;
    for (const flight of hop?.flights.values() ?? []) if (flight.payment !== payment) othersMsat += flight.amountMsat;
    const avoidsHop = part.route.amountMsat <= othersMsat;
    const detour = detours.get(key) ?? { exclusions: [], sinceMs: this.#clock.now(), avoidsHop };
    detour.exclusions.push(exclude);
    this.#refused.set(payment, { count: count + 1, detours: detours.set(key, detour) });
  }

  /** Returns the payment's temporary route exclusions, which apply only while hops are busy. */
  exclusionsOf(payment: LivePayment): Exclusions[] {
    return [...this.#detoursOf(payment)].flatMap(([, { exclusions }]) => exclusions);
  }

  /** Returns the route's channels whose whole hop the payment avoids (see `Detour.avoidsHop`). */
  avoidedIn(payment: LivePayment, route: Route): ChannelDirection[] {
    const detours = this.#refused.get(payment)?.detours;
    return hopsOf(payment, route).flatMap((key, at) => {
      const [from, to] = route.hops.slice(at, at + 2);
      if (detours?.get(key)?.avoidsHop !== true || from === undefined) return [];
      if (to === undefined) return edgeOfPath(route.blindedPath?.index ?? 0);
      return { shortChannelId: to.shortChannelId, direction: directionOf(from.nodeId, to.nodeId) };
    });
  }

  /** Queues the payment at every busy hop that it avoids. Returns false if the queue is full. */
  wait(payment: LivePayment): boolean {
    if (this.#waiting.size >= MAX_QUEUED) return false;
    if (this.#waiting.size === 0) this.#tick();
    this.#waiting.add(payment);
    for (const [key] of this.#detoursOf(payment)) this.#hop(key).waiting.add(payment);
    return true;
  }

  stopWaiting(payment: LivePayment): void {
    if (!this.#waiting.delete(payment)) return;
    for (const [key] of this.#detoursOf(payment)) {
      const hop = this.#hop(key);
      hop.waiting.delete(payment);
      if (hop.waiting.size === 0) hop.freed = 0;
      this.#forgetIfIdle(key, hop);
    }
    if (this.#waiting.size === 0) this.#timers.clear();
  }

  /** Dequeues a payment that should retry or time out. A free slot goes to the oldest payment. */
  takeNext(): LivePayment | undefined {
    const nowMs = this.#clock.now();
    let next: { readonly payment: LivePayment; readonly key: string; readonly hop: Hop } | undefined;
    for (const payment of this.#waiting) {
      const detours = [...this.#detoursOf(payment)];
      let isDue = detours.length === 0 || nowMs >= payment.actor.data.deadlineMs;
      for (const [key, detour] of detours) {
        const hop = this.#hop(key);
        if (this.#hasRoom(hop, payment, nowMs)) {
          if (payment.createdAtMs < (next?.payment.createdAtMs ?? Infinity)) next = { payment, key, hop };
        } else if (detour.avoidsHop && nowMs - Math.max(detour.sinceMs, hop.lastPass?.atMs ?? 0) >= PATIENCE_MS) {
          detour.avoidsHop = false;
          isDue = true;
        }
      }
      if (!isDue) continue;
      this.stopWaiting(payment);
      return payment;
    }
    if (next === undefined) return undefined;
    next.hop.freed = Math.max(0, next.hop.freed - 1);
    this.stopWaiting(next.payment);
    this.#refused.get(next.payment)?.detours.delete(next.key);
    return next.payment;
  }

  clear(): void {
    this.#timers.clear();
    this.#hops.clear();
    this.#waiting.clear();
  }

  #detoursOf(payment: LivePayment): Iterable<[string, Detour]> {
    return this.#refused.get(payment)?.detours ?? [];
  }

  /**
   * Returns whether a waiting payment may retry the hop. We notice a freed slot only through our other payments over
   * the hop. If there are none, one payment retries anyway after `TICK_MS`.
   */
  #hasRoom(hop: Hop, payment: LivePayment, nowMs: number): boolean {
    if (hop.freed > 0) return true;
    return oldestBeside(hop, payment) === undefined && Math.abs(nowMs - (hop.lastRefusal?.atMs ?? 0)) >= TICK_MS;
  }

  #passed(hop: Hop, { payment, amountMsat, sequence }: Flight): void {
    hop.lastPass = { paymentKey: payment.key, amountMsat, atMs: this.#clock.now(), sequence: ++this.#sequence };
    hop.firstFailureSequence = undefined;
    // The hop may have spare slots if it rejected no HTLC while this one was in flight. Then let two payments retry.
    const freed = sequence > (hop.lastRefusal?.sequence ?? 0) ? 2 : 1;
    hop.freed = Math.min(hop.freed + freed, hop.waiting.size);
  }

  /** Returns whether the hop that has refused this HTLC seems busy. */
  #judge(key: string, hop: Hop, flight: Flight): boolean {
    const { payment, sentAtMs, sequence } = flight;
    if ((this.#refused.get(payment)?.count ?? 0) >= MAX_BUSY_REFUSALS) return false;
    const { lastPass, lastRefusal } = hop;
    if (lastRefusal === undefined && !flight.isCrowded && !isCrowded(hop, payment)) return false;
    const refusal = { atMs: this.#clock.now(), sequence: ++this.#sequence };
    hop.firstFailureSequence ??= refusal.sequence;
    const hasOtherPassed =
      lastPass !== undefined &&
      lastPass.paymentKey !== payment.key &&
      (lastPass.sequence > sequence || (lastRefusal !== undefined && sentAtMs - lastPass.atMs < LINGER_MS));
    if (hasOtherPassed || (oldestBeside(hop, payment)?.sequence ?? Infinity) < hop.firstFailureSequence) {
      // Busy hops stay in the map for a while after their last HTLC. Remove the expired entries here.
      if (lastRefusal === undefined) for (const each of this.#hops) if (each[1] !== hop) this.#forgetIfIdle(...each);
      hop.lastRefusal = refusal;
      return true;
    }
    hop.firstFailureSequence = hop.lastRefusal = undefined;
    for (const other of [payment, ...hop.waiting]) this.#excludePermanently(other, key);
    hop.waiting.clear();
    hop.freed = 0;
    return false;
  }

  /** Makes the payment's exclusions for a hop permanent, since the hop turned out to lack liquidity. */
  #excludePermanently(payment: LivePayment, key: string): void {
    const detours = this.#refused.get(payment)?.detours;
    for (const exclude of detours?.get(key)?.exclusions ?? [])
      payment.search = { ...payment.search, request: withAdvice(payment.search.request, { retry: true, exclude }) };
    detours?.delete(key);
  }

  #hop(key: string): Hop {
    let hop = this.#hops.get(key);
    if (hop === undefined) this.#hops.set(key, (hop = { flights: new Map(), waiting: new Set(), freed: 0 }));
    return hop;
  }

  #forgetIfIdle(key: string, { flights, waiting, lastRefusal, lastPass }: Hop): void {
    if (flights.size > 0 || waiting.size > 0) return;
    if (lastRefusal === undefined || this.#clock.now() - (lastPass?.atMs ?? 0) >= LINGER_MS) this.#hops.delete(key);
  }

  /** Waiting payments are checked at the end of every turn, so the timer only needs to trigger a turn. */
  #tick(): void {
    this.#timers.at('tick', this.#clock.now() + TICK_MS, () => {
      if (this.hasWaiting) this.#tick();
    });
  }
}

/** Returns whether our other payments over the hop are numerous or large enough to block this payment. */
function isCrowded({ flights, lastPass }: Hop, payment: LivePayment): boolean {
  let count = 0;
  let othersMsat = lastPass === undefined || lastPass.paymentKey === payment.key ? 0n : lastPass.amountMsat;
  for (const flight of flights.values()) {
    if (flight.payment === payment) continue;
    if (++count >= FEW_HTLCS) return true;
    othersMsat += flight.amountMsat;
  }
  return 10n * othersMsat >= payment.actor.data.amountMsat;
}

/**
 * Returns the oldest HTLC of any other payment. This payment's own parts are ignored, since they keep their slots until
 * the whole payment completes.
 */
function oldestBeside({ flights }: Hop, payment: LivePayment): Flight | undefined {
  for (const flight of flights.values()) if (flight.payment !== payment) return flight;
  return undefined;
}
