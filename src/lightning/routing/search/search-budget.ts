/** A step is one look at an edge, which takes some 40 ns. Slower pieces of work count as this many steps. */
export const STEPS = {
  /** To take a node from a queue. */
  node: 6,
  /** To price an edge exactly. */
  pricing: 4,
  /** To look up an edge in the graph itself, which is not laid out for searches. */
  lookup: 2,
  /** To lay one of our channels, a route hint or an exclusion over the graph. */
  overlay: 30,
} as const;

/** On mainnet, a route takes some 10,000 steps and a hard MPP plan 200,000. Finding why there is no route takes 500,000. */
export const MAX_SEARCH_STEPS = 1_500_000;

/** Every search visits all our own channels. A node with more of them than this gets a budget that is larger in proportion. */
const OWN_CHANNELS_IN_BUDGET = 2_000;

/**
 * Limits all the searching that one event may cause, since the node does nothing else meanwhile, and anybody can
 * announce channels that make a search hard. Counting steps instead of time gives the same routes on every machine.
 *
 * Once the budget is spent, each search ends as if it had found no more paths. A path that it did find is valid. But its
 * distances are incomplete, so check `isSpent` before you conclude that no path exists.
 */
export class SearchBudget {
  #spent = 0;
  #limit: number;
  #scale = 1;

  constructor(steps: number = MAX_SEARCH_STEPS) {
    this.#limit = steps;
  }

  get spent(): number {
    return this.#spent;
  }

  get isSpent(): boolean {
    return this.#spent >= this.#limit * this.#scale;
  }

  fitOwnChannels(count: number): void {
    this.#scale = Math.max(this.#scale, count / OWN_CHANNELS_IN_BUDGET);
  }

  spend(steps: number): void {
    this.#spent += steps;
  }

  /** Lets `work` spend only this share of what is left, so that it cannot starve the work after it. */
  withShare<Result>(share: number, work: () => Result): Result {
    const limit = this.#limit;
    const spent = this.#spent / this.#scale;
    this.#limit = spent + Math.floor(share * (limit - spent));
    try {
      return work();
    } finally {
      this.#limit = limit;
    }
  }
}
