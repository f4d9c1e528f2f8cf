import { USUAL_FEERATE_PER_KW } from '../../../machines/channel/updates/fee-exposure.ts';
import { ESTIMATE_TARGETS, estimateFor } from '../../bitcoin/sweep/fee-policy.ts';
import type { FeeSource } from '../../bitcoin/sweep/fee-source.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { LiveChannel } from '../../lightning/channels/live-channel.ts';
import { feerateCapAt, maxHtlcsOf, type CloseSize } from './max-loss.ts';
import type { SignerStore } from './store.ts';

/**
 * The node may have accepted a peer's feerate under an earlier cap, so each cap stays valid for this many blocks.
 * Blocks do not count while the node is away, since its request may still be waiting.
 */
const GRACE_BLOCKS = 36;

/** Holds the signer's own fee estimate, and the cap on the feerates of commitments that follows from it. */
export class Feerates {
  /** The feerate for the next blocks, which is the most that the sweeper pays without a deadline. */
  estimatePerKw = USUAL_FEERATE_PER_KW;
  /** The cap that the signer tells its node. */
  capPerKw = feerateCapAt(0);
  readonly #source: FeeSource;
  readonly #store: SignerStore;
  readonly #dispatcher: Dispatcher;
  #recent: readonly number[];
  #wasNodeHeard = false;

  constructor(source: FeeSource, store: SignerStore, dispatcher: Dispatcher) {
    this.#source = source;
    this.#store = store;
    this.#dispatcher = dispatcher;
    this.#recent = [store.allowedFeeratePerKw];
  }

  /** The highest of the recent caps, also across restarts. */
  get allowedPerKw(): number {
    return Math.max(this.#store.allowedFeeratePerKw, feerateCapAt(0));
  }

  /** Returns the largest commitment that the thief can have or get in a channel. */
  sizeOf({ index, data }: LiveChannel): CloseSize {
    const { highestFeeratePerKw = 0 } = this.#store.channel(index) ?? {};
    return {
      numHtlcs: maxHtlcsOf(data),
      feeratePerKw: Math.max(this.allowedPerKw, highestFeeratePerKw, data.feeratePerKw),
    };
  }

  nodeHeard(): void {
    this.#wasNodeHeard = true;
  }

  async update(height: number): Promise<void> {
    const estimates = await this.#source.estimates(height);
    if (estimates === undefined) return;
    this.estimatePerKw = Math.max(...ESTIMATE_TARGETS.map((target) => estimateFor(estimates, target)));
    const capPerKw = feerateCapAt(this.estimatePerKw);
    this.#recent = this.#wasNodeHeard
      ? [...this.#recent.slice(-GRACE_BLOCKS), capPerKw]
      : [...this.#recent.slice(0, -1), Math.max(capPerKw, this.#recent.at(-1) ?? 0)];
    this.#wasNodeHeard = false;
    const allowedPerKw = Math.max(...this.#recent);
    if (allowedPerKw !== this.allowedPerKw)
      await this.#dispatcher.inTurn(() => this.#store.setAllowedFeerate(allowedPerKw));
    this.capPerKw = capPerKw;
  }
}
