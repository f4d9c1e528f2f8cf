/**
 * Detects busy hops. A remote hop is busy if it has run out of HTLC slots.
 *
 * A forwarding node returns `temporary_channel_failure` both when it lacks liquidity and when it lacks a free slot
 * (BOLT 4, "Failure Messages"). To tell the two causes apart, we look at the outcomes of our other HTLCs over the same
 * hop.
 *
 * All channels between two nodes count as one hop, since the forwarding node may use any of these channels
 * (BOLT 4, "Non-strict Forwarding"). All blinded paths from one introduction node to one payee also count as one hop,
 * since the failures of these paths are indistinguishable.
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
 * The maximum number of times that one payment may attribute a failure to a busy hop (a hop without free HTLC slots).
 * We attribute any further failure to a lack of liquidity. This cap limits how long a malicious node can delay the
 * payment.
 */
export const MAX_BUSY_REFUSALS = 32;
/**
 * The threshold for suspecting that our own payments have used up a hop's HTLC slots. When a payment fails at a hop, we
 * look at the HTLCs that our other payments have sent over that hop. We suspect those HTLCs of causing the failure in
 * either of these cases:
 * - There are at least `FEW_HTLCS` of them.
 * - They add up to at least 10 % of the failed payment's amount.
 */
const FEW_HTLCS = 5;
/**
 * How long an HTLC may keep occupying a slot at a remote hop after we see the HTLC settle. This lag arises because a
 * forwarding node relays the preimage before it frees the slot.
 */
const LINGER_MS = 2_000;
/**
 * When a hop runs out of HTLC slots, a waiting payment may have to avoid every channel between the hop's two nodes. We
 * lift that restriction if none of our HTLCs gets through the hop for this long. The payment may then try a parallel
 * channel, or split into smaller parts.
 */
const PATIENCE_MS = 5_000;
/** The polling interval for waiting payments, and the minimum delay before retrying a hop that just failed an HTLC. */
const TICK_MS = 250;

/** One of our HTLCs that is in flight over a hop. */
interface Flight {
  readonly payment: LivePayment;
  readonly amountMsat: Msat;
  readonly sentAtMs: number;
  /**
   * A sequence number that orders events across all hops. We do not order events by time, since two events may have the
   * same timestamp.
   */
  readonly sequence: number;
  /** Whether our other HTLCs may already have used up the hop's HTLC slots when we sent this HTLC. */
  readonly isCrowded: boolean;
}

interface Hop {
  /** The HTLCs in flight, oldest first, keyed by payment and part number. */
  readonly flights: Map<string, Flight>;
  readonly waiting: Set<LivePayment>;
  lastPass?: Pick<Flight, 'amountMsat' | 'sequence'> & { readonly atMs: number; readonly paymentKey: string };
  /** The hop's latest failure. Set only if we blamed that failure on a lack of HTLC slots. */
  lastRefusal?: { readonly atMs: number; readonly sequence: number } | undefined;
  /**
   * The sequence number of the first in a series of consecutive failures at this hop. We clear this field when an HTLC
   * gets through the hop.
   *
   * The number tells us which of our other HTLCs were in flight over the hop at the time of that first failure. If all
   * of those HTLCs fail too, we conclude that the hop lacks liquidity rather than HTLC slots.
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
   * Whether the payment avoids every channel between the hop's two nodes, rather than only the channel that failed.
   *
   * We set this flag if our other HTLCs between the two nodes add up to at least the amount of the failed part. We then
   * prefer to wait for a free HTLC slot, since we do not expect a smaller part or a parallel channel to help.
   */
  avoidsHop: boolean;
}

interface Refused {
  count: number;
  readonly detours: Map<string, Detour>;
}

/**
 * Returns a key for each hop of the route, except for our own channel. If the route ends in a blinded path with hidden
 * nodes, that whole path counts as one final hop.
 */
function hopsOf({ invoice, payee }: LivePayment, { hops, blindedPath }: Route): string[] {
  const keys = hops.slice(1).map(({ nodeId }, at) => `${hops[at]?.nodeId}/${nodeId}`);
  // Include `payee` in the map key only for a BOLT 12 invoice. A blinded BOLT 11 invoice is signed with an ephemeral
  // key, so its `payee` does not identify the recipient.
  if (blindedPath !== undefined && blindedPath.hiddenHops > 0)
    keys.push(`${hops.at(-1)?.nodeId}/blinded/${isBolt12(invoice) ? payee : ''}`);
  return keys;
}

const flightKey = (payment: LivePayment, part: number): string => `${payment.key}/${part}`;

/**
 * Returns how far an HTLC got along its route. `passed` is the number of hops that the HTLC is known to have passed.
 * `isRefused` is true if the next hop may have failed the HTLC for lack of a free slot.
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
 * Tracks our HTLCs over remote hops, and queues payments until a busy hop has a free slot. None of this state is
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

  /**
   * Records the outcome of a part. If a hop failed the part and seems to be out of HTLC slots rather than liquidity,
   * returns the key of that hop.
   */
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

  /**
   * Returns the exclusions that keep the payment's routes away from busy hops (hops without free HTLC slots). These
   * exclusions are temporary.
   */
  exclusionsOf(payment: LivePayment): Exclusions[] {
    return [...this.#detoursOf(payment)].flatMap(([, { exclusions }]) => exclusions);
  }

  /**
   * Returns the channels of `route` that the payment should not use. When a hop runs out of HTLC slots, a payment may
   * have to avoid every channel between the hop's two nodes (see `Detour.avoidsHop`). This method finds such channels
   * in `route`.
   */
  avoidedIn(payment: LivePayment, route: Route): ChannelDirection[] {
    const detours = this.#refused.get(payment)?.detours;
    return hopsOf(payment, route).flatMap((key, at) => {
      const [from, to] = route.hops.slice(at, at + 2);
      if (detours?.get(key)?.avoidsHop !== true || from === undefined) return [];
      if (to === undefined) return edgeOfPath(route.blindedPath?.index ?? 0);
      return { shortChannelId: to.shortChannelId, direction: directionOf(from.nodeId, to.nodeId) };
    });
  }

  /**
   * Makes the payment wait for a free slot at any of the busy hops that it is avoiding. Returns false if the queue is
   * full.
   */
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
   * Returns whether a waiting payment may retry a busy hop. Normally, the payment waits until another of our payments
   * gets through the hop, because that is our only sign of a freed slot. If we have no other payment in flight over the
   * hop, no such sign will come. In that case, one payment may retry once `TICK_MS` has passed since the hop's last
   * failure.
   */
  #hasRoom(hop: Hop, payment: LivePayment, nowMs: number): boolean {
    if (hop.freed > 0) return true;
    return oldestBeside(hop, payment) === undefined && Math.abs(nowMs - (hop.lastRefusal?.atMs ?? 0)) >= TICK_MS;
  }

  #passed(hop: Hop, { payment, amountMsat, sequence }: Flight): void {
    hop.lastPass = { paymentKey: payment.key, amountMsat, atMs: this.#clock.now(), sequence: ++this.#sequence };
    hop.firstFailureSequence = undefined;
    // This HTLC got through the hop and has now freed its slot, so let one waiting payment retry. If the hop has not
    // been busy since we sent this HTLC, more slots may be free. In that case, let two payments retry.
    const freed = sequence > (hop.lastRefusal?.sequence ?? 0) ? 2 : 1;
    hop.freed = Math.min(hop.freed + freed, hop.waiting.size);
  }

  /** Called when a hop has failed an HTLC. Returns true if the hop seems to be out of slots rather than liquidity. */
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
      // A busy hop stays in `#hops` for a while after our last HTLC over it has ended. Each time a hop becomes busy, we
      // take the opportunity to remove the expired entries of all other hops.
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

  /**
   * Called when a hop turns out to lack liquidity rather than HTLC slots. The payment has so far avoided the hop only
   * temporarily, and this method makes those route exclusions permanent.
   */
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

  /**
   * Triggers a turn every `TICK_MS` while payments are waiting. The timer's callback only restarts the timer. That is
   * enough because the callback runs in a turn, and we check the waiting payments at the end of every turn.
   */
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
 * Returns the oldest HTLC that any other payment has in flight over the hop. The parts of `payment` itself are ignored,
 * since they will not free their slots until `payment` completes.
 */
function oldestBeside({ flights }: Hop, payment: LivePayment): Flight | undefined {
  for (const flight of flights.values()) if (flight.payment !== payment) return flight;
  return undefined;
}
