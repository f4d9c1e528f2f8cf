import { LSPS_CODES, LspsRefusal } from '../../../protocols/lsps/errors.ts';
import { peerText } from '../../../protocols/wire/peer-text.ts';
import type { NodeOptions } from '../../api/core-parts.ts';
import type { OpenRequest } from '../../lightning/channels/opening/channel-opener.ts';
import { commitmentFeerate } from '../../lightning/fees/feerates.ts';

/** A sold channel's funding pays for a confirmation within this many blocks. */
export const CONFIRMS_WITHIN_BLOCKS = 6;
/** Anybody can ask for prices, so between two blocks the chain is asked no more often than this. */
const FRESH_MS = 10_000;

export type Feerates = Pick<OpenRequest, 'fundingFeeratePerKw' | 'feeratePerKw'>;

/** Keeps the feerates for prices and openings, since a turn cannot wait for the chain. */
export class SaleFeerates {
  readonly #options: Pick<NodeOptions, 'chain' | 'clock' | 'logger'>;
  readonly #onFetched: () => void;
  #known: Feerates | undefined;
  #staleAtMs = 0;
  #fetching: Promise<void> | undefined;

  constructor(options: Pick<NodeOptions, 'chain' | 'clock' | 'logger'>, onFetched: () => void) {
    this.#options = options;
    this.#onFetched = onFetched;
  }

  /** Returns undefined if the chain has no estimate, or has to be asked first. `onFetched` follows its answer. */
  now(): Feerates | undefined {
    if (this.#options.clock.now() < this.#staleAtMs) return this.#known;
    this.#fetching ??= this.#fetch().then(() => {
      this.#fetching = undefined;
      this.#onFetched();
    });
    return undefined;
  }

  /** Must be called for each block. At an outdated feerate, the mempool may refuse a funding transaction. */
  expire(): void {
    this.#staleAtMs = 0;
  }

  /** Resolves with the feerate that prices follow. Rejects with `LspsRefusal`. */
  async forPrices(): Promise<number> {
    if (this.now() === undefined) await this.#fetching;
    if (this.#known !== undefined) return this.#known.fundingFeeratePerKw;
    throw new LspsRefusal(LSPS_CODES.internalError, peerText`the provider has no fee estimate at present`);
  }

  async #fetch(): Promise<void> {
    const { chain, clock, logger } = this.#options;
    try {
      const [estimate, feeratePerKw] = await Promise.all([
        chain.feeratePerKw(CONFIRMS_WITHIN_BLOCKS),
        commitmentFeerate(chain),
      ]);
      // A commitment's feerate has a margin above the floor of a full mempool, which the funding needs too.
      this.#known = { fundingFeeratePerKw: Math.max(estimate, feeratePerKw), feeratePerKw };
    } catch (error) {
      this.#known = undefined;
      logger.warn({ err: error }, 'the chain backend gave no fee estimate, so no channel is sold');
    }
    this.#staleAtMs = clock.now() + FRESH_MS;
  }
}
