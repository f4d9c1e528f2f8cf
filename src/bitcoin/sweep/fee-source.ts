import type { Logger } from '../../common/logging.ts';
import type { Chain } from '../chain/chain.ts';
import { ChainUnavailableError } from '../chain/errors.ts';
import { ESTIMATE_TARGETS, type FeeEstimates } from './fee-policy.ts';

/**
 * The fallback feerate of 10 sat/vB, used until the chain backend has given an estimate. As with a real estimate, we
 * pay more when a deadline approaches.
 */
const UNKNOWN_FEERATE_PER_KW = 2_500;

/** Caches the chain backend's fee estimates. While the backend has no estimate, the previous value is used. */
export class FeeSource {
  readonly #chain: Pick<Chain, 'feeratePerKw'>;
  readonly #logger: Logger;
  readonly #known = new Map<number, number>();
  readonly #lastPerKw: () => number | undefined;
  #askedAt: number | undefined;
  readonly #missing = new Set<number>();

  /** An idle sweeper asks for no estimates, so `lastPerKw` may return a newer one than this cache has. */
  constructor(chain: Pick<Chain, 'feeratePerKw'>, logger: Logger, lastPerKw = (): number | undefined => undefined) {
    this.#lastPerKw = lastPerKw;
    this.#chain = chain;
    this.#logger = logger;
  }

  /**
   * Returns the estimates, which are fetched once per height. Returns undefined while the chain backend is unavailable.
   */
  async estimates(height: number): Promise<FeeEstimates | undefined> {
    for (const target of height === this.#askedAt ? [] : ESTIMATE_TARGETS) {
      this.#missing.delete(target);
      const whenMissing = (): number | undefined => {
        this.#missing.add(target);
        return this.#lastPerKw();
      };
      try {
        this.#known.set(target, await this.#chain.feeratePerKw(target, whenMissing));
      } catch (error) {
        if (error instanceof ChainUnavailableError) return undefined;
        this.#logger.debug({ err: error, target }, 'the chain backend has no feerate estimate');
      }
    }
    this.#askedAt = height;
    const known = (target: number): number => this.#known.get(target) ?? UNKNOWN_FEERATE_PER_KW;
    const estimates = { 2: known(2), 6: known(6), 12: known(12), 36: known(36), 144: known(144) };
    return this.#missing.has(2) ? { ...estimates, isMissing: true } : estimates;
  }
}
