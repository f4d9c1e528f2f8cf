import { ApiError } from '../../../api/errors.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import type { Output } from '../../../features/all/contract.ts';
import type { Seller } from '../admission/seller.ts';

/** The height of the chain is among the terms, and new blocks come every ten minutes. */
const INTERVAL_MS = 60_000;

export type StreamOffer = Output<'streamterms'>;

/** Knows on which terms the node takes stream channels, without asking it at each request. */
export class NodeTerms {
  readonly #seller: Seller;
  readonly #tasks: Tasks;
  #latest: StreamOffer | undefined;
  /** Resolves once the node has been asked for the first time. */
  readonly ready: Promise<void>;

  constructor(seller: Seller, clock: Clock) {
    this.#seller = seller;
    this.#tasks = new Tasks(clock);
    this.ready = this.#ask();
  }

  /** Undefined if the node takes none: it may be older or a light node, or the token may lack the right. */
  get latest(): StreamOffer | undefined {
    return this.#latest;
  }

  stop(): void {
    this.#tasks.stop();
  }

  async #ask(): Promise<void> {
    try {
      this.#latest = await this.#seller.call((client, signal) => client.streamterms({}, signal));
    } catch (error) {
      // A node that is offline for a while accepts the same channels later.
      const isAway = !(error instanceof ApiError) || error.kind === 'unavailable' || error.kind === 'internal';
      if (!isAway) this.#latest = undefined;
    }
    this.#tasks.after(INTERVAL_MS, () => void this.#ask());
  }
}
