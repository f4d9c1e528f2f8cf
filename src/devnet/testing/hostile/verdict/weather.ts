/** Keeps what the fee market was like at each height of a life. */
import type { Sat } from '../../../../../protocols/units.ts';
import type { FeeMarket } from '../market.ts';
import { feeSat } from './bounds.ts';

export interface Weather {
  /** The block asked this feerate; Infinity for an empty one. */
  readonly askedPerKw: number;
  /** The nodes had these estimates after the block, for the next blocks, for 6 and for 100. */
  readonly nextPerKw: number;
  readonly soonPerKw: number;
  readonly latePerKw: number;
  /** The backend had no estimate after the block, so the figures above are the nodes' fallbacks. */
  readonly lacksEstimate: boolean;
}

/** Without an estimate, a node pays no more than this feerate or its last 6-block estimate, whichever is higher. */
const FALLBACK_PER_KW = 2_500;

export class Weathers {
  readonly #byHeight = new Map<number, Weather>();
  /** The backend has had no estimate at some height. */
  wasBlind = false;

  get firstHeight(): number {
    return Math.min(...this.#byHeight.keys());
  }

  note(height: number, askedPerKw: number, market: FeeMarket): void {
    const lacksEstimate = market.estimatePerKw(1) === undefined;
    this.wasBlind ||= lacksEstimate;
    const lastPerKw = this.#byHeight.get(height - 1)?.soonPerKw ?? 0;
    const estimate = (target: number, fallbackPerKw = Math.max(FALLBACK_PER_KW, lastPerKw)): number =>
      Math.max(market.estimatePerKw(target) ?? fallbackPerKw, market.floorPerKw);
    this.#byHeight.set(height, {
      askedPerKw,
      nextPerKw: estimate(1),
      soonPerKw: estimate(6, lastPerKw),
      latePerKw: estimate(100),
      lacksEstimate,
    });
  }

  /** A life may end before an expiry. The weather is then taken to stay. */
  at(height: number): Weather {
    const heights = [...this.#byHeight.keys()];
    return this.#byHeight.get(Math.min(Math.max(height, heights[0] ?? 0), heights.at(-1) ?? 0)) as Weather;
  }

  /** Returns the highest estimate of one kind up to a height. */
  highestPerKw(kind: 'nextPerKw' | 'soonPerKw' | 'latePerKw', height: number): number {
    const before = [...this.#byHeight].filter(([each]) => each <= height).map(([, weather]) => weather[kind]);
    return Math.max(this.at(height)[kind], ...before);
  }

  /** Returns what a block asked for so much weight. */
  priceSat(weight: number, height: number): Sat {
    return feeSat(weight, this.at(height).askedPerKw);
  }
}
