import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { directionKeyOf, type ChannelDirection } from '../graph/channel.ts';
import { clampMsat, MAX_AMOUNT_MSAT } from '../msat.ts';

/** These options say how fast estimates fade and how many are kept. All are integers. */
export interface LiquidityOptions {
  /** Half of what is known of a direction or a node fades in this time. */
  readonly halfLifeMs: number;
  /** Half of a failure that a node called permanent fades in this time. */
  readonly halfLifePermanentMs: number;
  /**
   * Half of a failure fades in this time if a peer is offline or a node cannot forward just now. Most are back within
   * minutes.
   */
  readonly halfLifeBriefMs: number;
  /**
   * At most this many directions are remembered, and as many nodes. The one that was learned of longest ago goes first.
   */
  readonly maxEntries: number;
}

const DEFAULT_LIQUIDITY_OPTIONS: LiquidityOptions = {
  halfLifeMs: 6 * 60 * 60_000,
  halfLifePermanentMs: 24 * 60 * 60_000,
  halfLifeBriefMs: 10 * 60_000,
  maxEntries: 50_000,
};

/** `lasts` says how long the failure counts. `certainty` is 1, or less if several channels or nodes are suspected. */
export interface FailureDetails {
  readonly lasts?: 'briefly' | 'permanently';
  readonly certainty?: number;
}

/**
 * The bounds are as they were when they were learned, and `estimate` says what they mean now. A search may keep this
 * object but must not read it. Times are the clock's, and 0 if nothing is known.
 */
export interface LiquidityBounds {
  /** The direction could carry this much, or 0 if nothing is known. */
  lower: number;
  lowerAt: number;
  /** The direction could not carry this much, or Infinity if nothing is known. */
  upper: number;
  upperAt: number;
  /** The direction failed for another reason than the amount. Undefined if it did not. */
  failure: Failure | undefined;
}

/** Something did not work for any amount at this time. Half of the failure fades in `halfLifeMs`. */
export interface Failure {
  readonly at: number;
  readonly halfLifeMs: number;
}

/** The balance is believed to lie in [lower, upper) now, anywhere with the same probability. */
export interface Estimate {
  readonly lower: number;
  readonly upper: number;
  /** The channel works at all with this probability, from 0 to 1. */
  readonly works: number;
}

/**
 * A listener hears of each change, to store it or to lay it over the graph. Undefined means that the entry is
 * forgotten.
 */
export interface LiquidityListener {
  directionLearned(edge: ChannelDirection, bounds: LiquidityBounds | undefined): void;
  nodeLearned(nodeId: NodeId, failure: Failure | undefined): void;
}

/**
 * A channel of unknown capacity is taken to hold this much: the most before large channels came (BOLT 2,
 * `option_support_large_channel`).
 */
const UNKNOWN_CAPACITY_MSAT = 2 ** 24 * 1_000;

/**
 * Attempts teach the router where the money is: for each direction of a channel the largest amount that passed and the
 * smallest that failed, and for each node its failures. Both bounds drift back, by half in each half-life, towards what
 * is known without any attempt: the balance lies between nothing and the capacity.
 *
 * The estimates only give each channel a probability. What one payment must not try again, that payment itself excludes
 * (`RetryAdvice`). So a short failure never cuts a part of the network off from later payments.
 */
export class MissionControl {
  readonly #clock: Clock;
  readonly #options: LiquidityOptions;
  readonly #bounds = new Map<bigint, LiquidityBounds>();
  readonly #nodeFailures = new Map<NodeId, Failure>();
  readonly #listeners = new Set<LiquidityListener>();

  constructor(clock: Clock, options: Partial<LiquidityOptions> = {}) {
    this.#clock = clock;
    this.#options = { ...DEFAULT_LIQUIDITY_OPTIONS, ...options };
  }

  listen(listener: LiquidityListener): void {
    this.#listeners.add(listener);
  }

  /** Takes back what an earlier run learned, unless something is already known. */
  restore(edge: ChannelDirection, bounds: LiquidityBounds): void {
    const key = directionKeyOf(edge);
    if (this.#bounds.has(key) || this.#bounds.size >= this.#options.maxEntries) return;
    this.#bounds.set(key, bounds);
    for (const listener of this.#listeners) listener.directionLearned(edge, bounds);
  }

  restoreNode(nodeId: NodeId, failure: Failure): void {
    if (this.#nodeFailures.has(nodeId) || this.#nodeFailures.size >= this.#options.maxEntries) return;
    this.#nodeFailures.set(nodeId, failure);
    for (const listener of this.#listeners) listener.nodeLearned(nodeId, failure);
  }

  /** An HTLC of this amount passed the direction and failed further on, so the direction holds at least this amount. */
  carried(edge: ChannelDirection, amountMsat: Msat): void {
    const amount = clampMsat(amountMsat);
    this.#change(edge, (bounds) => {
      this.#raiseLower(bounds, amount);
      refute(bounds, amount);
    });
  }

  /**
   * An HTLC of this amount was settled, so the amount moved from this direction to the opposite one. If the capacity is
   * known, at most the rest of it is left here.
   */
  settled(edge: ChannelDirection, amountMsat: Msat, capacityMsat?: Msat): void {
    const amount = clampMsat(amountMsat);
    this.#change(edge, (bounds) => {
      refute(bounds, amount);
      if (capacityMsat === undefined) {
        bounds.upper -= amount;
      } else {
        bounds.upper = Math.max(this.estimate(bounds, clampMsat(capacityMsat)).upper - amount, 1);
        bounds.upperAt = this.#clock.now();
      }
      bounds.lower = Math.max(bounds.lower - amount, 0);
    });
    this.#change({ ...edge, direction: edge.direction === 0 ? 1 : 0 }, (opposite) => {
      this.#raiseLower(opposite, Math.min(this.#lowerNow(opposite) + amount, MAX_AMOUNT_MSAT));
      refute(opposite, opposite.lower);
    });
  }

  /** The direction refused an HTLC of this amount. It may still take a smaller one. */
  lacked(edge: ChannelDirection, amountMsat: Msat, certainty = 1): void {
    const amount = Math.max(clampMsat(amountMsat), 1);
    this.#change(edge, (bounds) => {
      const { at, halfLifeMs } = this.#failureOf({ certainty });
      if (amount >= bounds.upper && Math.abs(this.#clock.now() - bounds.upperAt) < halfLifeMs) return;
      bounds.upper = amount;
      bounds.upperAt = at;
      bounds.lower = Math.min(bounds.lower, amount - 1);
    });
  }

  /** The direction does not work, whatever the amount. */
  failed(edge: ChannelDirection, details: FailureDetails = {}): void {
    this.#change(edge, (bounds) => {
      bounds.failure = this.#failureOf(details);
    });
  }

  /** The direction is suspected of failing, unless it is trusted less already. */
  suspected(edge: ChannelDirection, certainty: number): void {
    const failure = this.boundsOf(edge)?.failure;
    if (failure === undefined || this.#shareLeft(failure.at, failure.halfLifeMs) < certainty)
      this.failed(edge, { certainty });
  }

  /** The node said that it fails, or did what no sound node does. */
  nodeFailed(nodeId: NodeId, details: FailureDetails = {}): void {
    const failure = this.#failureOf(details);
    this.#nodeFailures.delete(nodeId);
    this.#nodeFailures.set(nodeId, failure);
    const evicted = oldestBeyond(this.#nodeFailures, this.#options.maxEntries);
    for (const listener of this.#listeners) {
      listener.nodeLearned(nodeId, failure);
      if (evicted !== undefined) listener.nodeLearned(evicted, undefined);
    }
  }

  /** Forgets all that attempts have taught. */
  forget(): void {
    const [edges, nodeIds] = [Array.from(this.#bounds.keys(), edgeOf), [...this.#nodeFailures.keys()]];
    this.#bounds.clear();
    this.#nodeFailures.clear();
    for (const listener of this.#listeners) {
      for (const edge of edges) listener.directionLearned(edge, undefined);
      for (const nodeId of nodeIds) listener.nodeLearned(nodeId, undefined);
    }
  }

  /** Returns undefined if nothing is known of the direction. */
  boundsOf(edge: ChannelDirection): LiquidityBounds | undefined {
    return this.#bounds.get(directionKeyOf(edge));
  }

  /** Yields all directions of which something is known. */
  *known(): IterableIterator<[edge: ChannelDirection, bounds: LiquidityBounds]> {
    for (const [key, bounds] of this.#bounds) yield [edgeOf(key), bounds];
  }

  /** Returns how likely the node is to work now, from 0 to 1. It is 1 for a node that has not failed. */
  nodeProbability(nodeId: NodeId): number {
    const failure = this.#nodeFailures.get(nodeId);
    return failure === undefined ? 1 : 1 - this.#shareLeft(failure.at, failure.halfLifeMs);
  }

  hasNodeFailed(nodeId: NodeId): boolean {
    return this.#nodeFailures.has(nodeId);
  }

  /**
   * Returns the bounds between which the balance is believed to lie. `capacity` is `MAX_AMOUNT_MSAT` if it is not
   * known.
   */
  estimate(bounds: LiquidityBounds | undefined, capacity: number): Estimate {
    const most = (capacity === MAX_AMOUNT_MSAT ? UNKNOWN_CAPACITY_MSAT : capacity) + 1;
    if (bounds === undefined) return { lower: 0, upper: most, works: 1 };
    const { failure } = bounds;
    const works = failure === undefined ? 1 : 1 - this.#shareLeft(failure.at, failure.halfLifeMs);
    const lower = Math.min(this.#lowerNow(bounds), most - 1);
    if (bounds.upper >= most) return { lower, upper: most, works };
    const upper = Math.ceil(most - (most - bounds.upper) * this.#shareLeft(bounds.upperAt, this.#options.halfLifeMs));
    return { lower, upper: Math.max(upper, lower + 1), works };
  }

  #change(edge: ChannelDirection, change: (bounds: LiquidityBounds) => void): void {
    const key = directionKeyOf(edge);
    const { maxEntries } = this.#options;
    const bounds = this.#bounds.get(key) ?? noBounds();
    change(bounds);
    this.#bounds.delete(key);
    this.#bounds.set(key, bounds);
    const evicted = oldestBeyond(this.#bounds, maxEntries);
    for (const listener of this.#listeners) {
      listener.directionLearned(edge, bounds);
      if (evicted !== undefined) listener.directionLearned(edgeOf(evicted), undefined);
    }
  }

  #raiseLower(bounds: LiquidityBounds, amount: number): void {
    if (amount < this.#lowerNow(bounds)) return;
    bounds.lower = amount;
    bounds.lowerAt = this.#clock.now();
  }

  #lowerNow({ lower, lowerAt }: LiquidityBounds): number {
    return lower === 0 ? 0 : Math.floor(lower * this.#shareLeft(lowerAt, this.#options.halfLifeMs));
  }

  /**
   * Returns how much still counts of what was learned at a time: 1 just now, a half after the half-life. A time in the
   * future is from before the clock was set back, and fades too.
   */
  #shareLeft(at: number, halfLifeMs: number): number {
    return 2 ** -(Math.abs(this.#clock.now() - at) / halfLifeMs);
  }

  /** A failure that is only half certain counts as if half of it had already faded. */
  #failureOf({ lasts, certainty = 1 }: FailureDetails): Failure {
    const { halfLifeMs: usualMs, halfLifeBriefMs, halfLifePermanentMs } = this.#options;
    const halfLifeMs = lasts === 'briefly' ? halfLifeBriefMs : lasts === 'permanently' ? halfLifePermanentMs : usualMs;
    return { at: Math.round(this.#clock.now() + halfLifeMs * Math.log2(certainty)), halfLifeMs };
  }
}

export const noBounds = (): LiquidityBounds => ({
  lower: 0,
  lowerAt: 0,
  upper: Infinity,
  upperAt: 0,
  failure: undefined,
});

/** A channel whose funding output is spent works with this probability: most are closed, and some are spliced. */
const SPLICED_SHARE = 0.1;

/** Returns the estimate with the penalty for a channel that is `maybeSpliced`. */
export const penalized = (estimate: Estimate, maybeSpliced: boolean | undefined): Estimate =>
  maybeSpliced === true ? { ...estimate, works: estimate.works * SPLICED_SHARE } : estimate;

/** Returns how likely a direction is to carry the amount, from 0 to 1. */
export function probabilityOf({ lower, upper, works }: Estimate, amount: number): number {
  if (amount <= lower) return works;
  return amount >= upper ? 0 : (works * (upper - amount)) / (upper - lower);
}

const edgeOf = (key: bigint): ChannelDirection => ({ shortChannelId: key >> 1n, direction: (key & 1n) === 0n ? 0 : 1 });

/** An amount that has just passed shows that an older failure of as much or less, or of any amount, is over. */
function refute(bounds: LiquidityBounds, amount: number): void {
  bounds.failure = undefined;
  if (bounds.upper > amount) return;
  bounds.upper = Infinity;
  bounds.upperAt = 0;
}

/** Removes the oldest entry of a map that has become too large, and returns its key. */
function oldestBeyond<Key>(map: Map<Key, unknown>, maxEntries: number): Key | undefined {
  if (map.size <= maxEntries) return undefined;
  const [oldest] = map.keys();
  if (oldest !== undefined) map.delete(oldest);
  return oldest;
}
