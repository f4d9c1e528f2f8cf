/**
 * A route is chosen by its fees and by these weights: what one would pay to be spared a failed attempt, and to have
 * money locked for a block less. All are integers. If all are 0, fees alone decide.
 */
export interface Weights {
  /** A failed attempt costs a base plus millionths of the amount. */
  readonly attemptCostMsat: number;
  readonly attemptCostPpm: number;
  /** Locking an amount for one block costs this many billionths of it. */
  readonly timeValuePpb: number;
}

/**
 * A failed attempt costs 10 sat and 0.05 %. A block costs 15 billionths, about 0.08 % a year, as in lnd, so that the
 * shorter lock is taken between equal fees.
 */
export const DEFAULT_WEIGHTS: Weights = { attemptCostMsat: 10_000, attemptCostPpm: 500, timeValuePpb: 15 };

/** No failure is certain: what failed may work again. So a last resort is tried at a price, instead of never. */
const MIN_PROBABILITY = 0.01;
const MAX_FAILURES = 1 / MIN_PROBABILITY - 1;

/** One more part costs this share of a failed attempt. */
const PART = 0.1;

/**
 * A search calculates with weights in this form. Prices are in msat, but they are scores and not money, so they may be
 * fractions.
 */
export class Prices {
  readonly #attemptMsat: number;
  readonly #attemptShare: number;
  readonly #blockShare: number;

  constructor({ attemptCostMsat, attemptCostPpm, timeValuePpb }: Weights) {
    this.#attemptMsat = attemptCostMsat;
    this.#attemptShare = attemptCostPpm / 1e6;
    this.#blockShare = timeValuePpb / 1e9;
  }

  /** Returns the price of one failed attempt. */
  ofAttempt(amount: number): number {
    return this.#attemptMsat + amount * this.#attemptShare;
  }

  /** Returns the price of one more part. Each HTLC may fail for a reason that no balance shows, as one in ten does. */
  ofPart(amount: number): number {
    return this.ofAttempt(amount) * PART;
  }

  /** Returns the price of locking `amount` for this many blocks: an integer that never falls as the amount rises. */
  ofLock(amount: number, blocks: number): number {
    return Math.floor(amount * blocks * this.#blockShare);
  }

  /**
   * Returns the price of the risk that an edge does not carry the amount: finite, an integer, and never falling as the
   * amount rises. The balance is believed to lie in [lower, upper). Channel and node work with the probability `works`.
   */
  ofRisk(lower: number, upper: number, amount: number, works: number): number {
    return Math.floor(this.ofAttempt(amount) * expectedFailures(lower, upper, amount, works));
  }
}

/** With these prices fees alone decide. */
export const FEES_ALONE = new Prices({ attemptCostMsat: 0, attemptCostPpm: 0, timeValuePpb: 0 });

/** Returns whether an edge is nearly certain not to carry the amount. No more of a payment is then sent over it. */
export const isHopeless = (lower: number, upper: number, amount: number): boolean =>
  amount > lower && upper - amount <= (upper - lower) * MIN_PROBABILITY;

/**
 * Returns the failures to expect before a success, (1 - p) / p, for a balance that lies in [lower, upper), anywhere
 * with the same probability. The result never falls as the amount rises, and rises ever faster. The search relies on
 * the first, and the division of payments into parts on the second.
 */
function expectedFailures(lower: number, upper: number, amount: number, works: number): number {
  if (works === 1) {
    if (amount <= lower) return 0;
    return amount >= upper ? MAX_FAILURES : Math.min((amount - lower) / (upper - amount), MAX_FAILURES);
  }
  const p = amount <= lower ? works : amount >= upper ? 0 : ((upper - amount) / (upper - lower)) * works;
  return p <= MIN_PROBABILITY ? MAX_FAILURES : 1 / p - 1;
}
