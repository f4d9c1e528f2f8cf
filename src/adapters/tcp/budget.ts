import { Shares } from '../../common/runtime/shares.ts';
import { defaultNetworkLimits, type NetworkLimits } from '../../lightning/network/limits.ts';

/** A link, or a connection of libp2p. */
export interface Spender {
  /** Whether the node has a channel with the peer. */
  isKept(): boolean;
  /** The bytes that wait in memory because of the peer. */
  heldBytes(): number;
  /** Ends the link or connection, and frees those bytes. */
  drop(detail: string): void;
}

export type BudgetLimits = Pick<NetworkLimits, 'maxHeldForKept' | 'maxHeldForStrangers'>;

/**
 * Divides time and memory among the links of one network. Strangers and peers with channels have separate sums, so that
 * strangers can neither hold up the others nor have them disconnected.
 */
export class Budget {
  readonly #handled = new Shares<Spender>((spender) => spender.isKept());
  readonly #kept: HeldSum;
  readonly #strangers: HeldSum;

  constructor({ maxHeldForKept, maxHeldForStrangers }: BudgetLimits = defaultNetworkLimits) {
    this.#kept = new HeldSum(maxHeldForKept);
    this.#strangers = new HeldSum(maxHeldForStrangers);
  }

  /**
   * Counts a message that was handled in this round of the event loop. Returns a promise if the next one has to wait
   * for the next round, so that other peers, timers and the chain have time.
   */
  spend(spender: Spender, bytes: number): Promise<void> | undefined {
    if (this.#handled.isEmpty) setImmediate(() => this.#handled.clear());
    this.#handled.add(spender, bytes);
    return this.#handled.waitFor(spender);
  }

  /** Call this when the spender may hold more than before. Beyond the sum, those that hold the most are dropped. */
  hold(spender: Spender): void {
    this.release(spender);
    const bytes = spender.heldBytes();
    if (bytes > 0) (spender.isKept() ? this.#kept : this.#strangers).add(spender, bytes);
  }

  release(spender: Spender): void {
    this.#kept.remove(spender);
    this.#strangers.remove(spender);
  }
}

class HeldSum {
  readonly #limit: number;
  /** What each spender held when it was last looked at. */
  readonly #held = new Map<Spender, number>();
  #sum = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  add(spender: Spender, bytes: number): void {
    this.#set(spender, bytes);
    if (this.#sum <= this.#limit) return;
    for (const each of this.#held.keys()) this.#set(each, each.heldBytes());
    while (this.#sum > this.#limit) {
      const [largest, most] = [...this.#held].reduce((one, other) => (other[1] > one[1] ? other : one));
      this.remove(largest);
      largest.drop(`${most} bytes are queued, the most among the peers that share a limit of ${this.#limit}`);
    }
  }

  remove(spender: Spender): void {
    this.#sum -= this.#held.get(spender) ?? 0;
    this.#held.delete(spender);
  }

  #set(spender: Spender, bytes: number): void {
    this.#sum += bytes - (this.#held.get(spender) ?? 0);
    this.#held.set(spender, bytes);
  }
}
