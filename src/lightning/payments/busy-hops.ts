/**
 * A forwarder answers `temporary_channel_failure` both if its channel lacks the balance and if it has no free slot (BOLT
 * 4, "Failure Messages"). This node tells the two apart by what becomes of its other HTLCs between the same two nodes.
 * All channels between them count as one hop, since the forwarder may take any (BOLT 4, "Non-strict Forwarding").
 * So do all blinded paths from one introduction node to one payee, where every failure looks the same.
 */
import type { PaymentPart } from '../../../machines/payment/payment.ts';
import type { Route } from '../../../machines/payment/route.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { Tasks } from '../../common/runtime/tasks.ts';
import { edgeOfPath } from '../routing/blinded/blinded-tail.ts';
import { isInBlindedPath } from '../routing/blinded/path-failure.ts';
import { directionOf, type ChannelDirection } from '../routing/graph/channel.ts';
import { withAdvice, type AttemptOutcome } from '../routing/liquidity/interpret-outcome.ts';
import type { Exclusions } from '../routing/route-request.ts';
import { isBolt12 } from './desk.ts';
import type { LivePart, LivePayment } from './live-payment.ts';
import { MAX_QUEUED } from './payment-queue.ts';

/** A payment takes so many refusals for a busy hop's. Later ones count as a lack of balance, so a liar gains no more. */
export const MAX_BUSY_REFUSALS = 32;
/**
 * Fewer HTLCs than this are unlikely to take all slots of a hop. If they also have less than a tenth of a payment's amount,
 * they explain no refusal of it.
 */
const FEW_HTLCS = 5;
/** A forwarder passes a preimage on before the slot is free, so a hop may be full for so long after an HTLC has ended. */
const LINGER_MS = 2_000;
/** If no HTLC passes a hop for so long, the payments that wait for it try its other channels, and smaller parts. */
const PATIENCE_MS = 5_000;
/** Waiting payments are looked at this often, and a hop that has just refused is left alone for so long. */
const TICK_MS = 250;

/** An HTLC of this node is on its way over a hop. */
interface Flight {
  readonly payment: LivePayment;
  readonly amountMsat: Msat;
  readonly sentAtMs: number;
  /** Counts the events of all hops, since the clock may not move between two. */
  readonly sequence: number;
  /** The HTLCs that were on the hop before this one may have filled it. */
  readonly isCrowded: boolean;
}

interface Hop {
  /** The keys name a payment and its part. The oldest comes first. */
  readonly flights: Map<string, Flight>;
  readonly waiting: Set<LivePayment>;
  lastPass?: Pick<Flight, 'amountMsat' | 'sequence'> & { readonly atMs: number; readonly paymentKey: string };
  /** The hop's latest refusal, if it was taken for busy. */
  lastRefusal?: { readonly atMs: number; readonly sequence: number } | undefined;
  /** The sequence of the first refusal since an HTLC has passed. If all HTLCs before it are refused, the hop is empty. */
  doubtedAt?: number | undefined;
  /** So many waiting payments may try again, since HTLCs have left their slots. */
  freed: number;
}

/** A payment keeps away from a busy hop like this until its turn comes. */
interface Detour {
  readonly exclusions: Exclusions[];
  readonly sinceMs: number;
  /** The amount is no larger than what others take there, so no smaller part and no parallel channel would help. */
  avoidsHop: boolean;
}

interface Refused {
  count: number;
  readonly detours: Map<string, Detour>;
}

/** Names the hops of a route after our own channel. Its blinded path is the last, unless that hides no node. */
function hopsOf({ invoice, payee }: LivePayment, { hops, blindedPath }: Route): string[] {
  const keys = hops.slice(1).map(({ nodeId }, at) => `${hops[at]?.nodeId}/${nodeId}`);
  // An invoice of BOLT 11 with blinded paths is signed by a new key each time, so it does not tell payees apart.
  if (blindedPath !== undefined && blindedPath.hiddenHops > 0)
    keys.push(`${hops.at(-1)?.nodeId}/blinded/${isBolt12(invoice) ? payee : ''}`);
  return keys;
}

const flightKey = (payment: LivePayment, part: number): string => `${payment.key}/${part}`;

/** Returns how many of the route's hops the HTLC is known to have passed, and whether the next may have been full. */
function progressOf(route: Route, outcome?: AttemptOutcome): { readonly passed: number; readonly isRefused: boolean } {
  if (outcome?.type !== 'failed')
    return { passed: outcome?.type === 'settled' ? Infinity : 0, isRefused: outcome?.type === 'failed_blinded' };
  const { hopIndex, failure } = outcome;
  return isInBlindedPath(route, hopIndex, failure)
    ? { passed: route.hops.length - 1, isRefused: true }
    : { passed: hopIndex, isRefused: failure.type === 'temporary_channel_failure' };
}

/**
 * Knows this node's HTLCs in other nodes' channels, and holds the payments that wait for one of these to end. Nothing of
 * it is stored: after a restart a waiting payment simply tries again.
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

  /** Notes the end of a part. Returns the hop that has refused it, if that seems busy and not empty. */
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

  /** Keeps the part's payment away from the busy hop that has refused it. */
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

  /** Returns what the payment excludes only as long as hops are busy. */
  exclusionsOf(payment: LivePayment): Exclusions[] {
    return [...this.#detoursOf(payment)].flatMap(([, { exclusions }]) => exclusions);
  }

  /** Returns the channels of a route that belong to hops which the payment avoids altogether. */
  avoidedIn(payment: LivePayment, route: Route): ChannelDirection[] {
    const detours = this.#refused.get(payment)?.detours;
    return hopsOf(payment, route).flatMap((key, at) => {
      const [from, to] = route.hops.slice(at, at + 2);
      if (detours?.get(key)?.avoidsHop !== true || from === undefined) return [];
      if (to === undefined) return edgeOfPath(route.blindedPath?.index ?? 0);
      return { shortChannelId: to.shortChannelId, direction: directionOf(from.nodeId, to.nodeId) };
    });
  }

  /** Lets the payment wait for all hops that it keeps away from. Returns false if too many wait already. */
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

  /** Takes out a payment that is to search again or to give up. The oldest gets a free slot first. */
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

  /** Without other HTLCs of this node on the hop, no slot will be freed. So one payment goes and finds out. */
  #hasRoom(hop: Hop, payment: LivePayment, nowMs: number): boolean {
    if (hop.freed > 0) return true;
    return oldestBeside(hop, payment) === undefined && Math.abs(nowMs - (hop.lastRefusal?.atMs ?? 0)) >= TICK_MS;
  }

  #passed(hop: Hop, { payment, amountMsat, sequence }: Flight): void {
    hop.lastPass = { paymentKey: payment.key, amountMsat, atMs: this.#clock.now(), sequence: ++this.#sequence };
    hop.doubtedAt = undefined;
    // The hop may have more slots than are in use, if it has refused nothing while this HTLC was in flight.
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
    hop.doubtedAt ??= refusal.sequence;
    const hasOtherPassed =
      lastPass !== undefined &&
      lastPass.paymentKey !== payment.key &&
      (lastPass.sequence > sequence || (lastRefusal !== undefined && sentAtMs - lastPass.atMs < LINGER_MS));
    if (hasOtherPassed || (oldestBeside(hop, payment)?.sequence ?? Infinity) < hop.doubtedAt) {
      // A hop that was busy is kept for a while after its last HTLC, so old ones are dropped here.
      if (lastRefusal === undefined) for (const each of this.#hops) if (each[1] !== hop) this.#forgetIfIdle(...each);
      hop.lastRefusal = refusal;
      return true;
    }
    hop.doubtedAt = hop.lastRefusal = undefined;
    for (const other of [payment, ...hop.waiting]) this.#excludeForGood(other, key);
    hop.waiting.clear();
    hop.freed = 0;
    return false;
  }

  /** The hop has turned out to be empty, so what the payment has excluded there stays excluded. */
  #excludeForGood(payment: LivePayment, key: string): void {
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

  /** Each turn ends with a look at the waiting payments, so the timer only has to begin one. */
  #tick(): void {
    this.#timers.at('tick', this.#clock.now() + TICK_MS, () => {
      if (this.hasWaiting) this.#tick();
    });
  }
}

/** Tells whether other payments on the hop are many or large enough to keep this one out. */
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

/** A payment's own parts do not count: they end only together with it. */
function oldestBeside({ flights }: Hop, payment: LivePayment): Flight | undefined {
  for (const flight of flights.values()) if (flight.payment !== payment) return flight;
  return undefined;
}
