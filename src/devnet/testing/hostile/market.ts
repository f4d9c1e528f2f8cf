/**
 * Models the fee market by the feerate that each block asks, in place of the thousands of transactions that fill it.
 * Feerates are in sat per 1,000 weight units. Blocks are counted from the beginning of a life.
 */
import { FLOOR_FEERATE_PER_KW } from '../../../../protocols/feerate.ts';
import type { Seeded } from '../seeded.ts';
import type { Note } from './moves.ts';

/** 500 sat/vB. Mainnet's blocks have asked more only for hours. */
const MAX_FEERATE_PER_KW = 125_000;
/** An estimate looks at this many spans of its target's length. */
const SPANS = 3;
const PAST_BLOCKS = SPANS * 144;
/** Miners find this share of their blocks before they have put a transaction in. */
const EMPTY_PERCENT = 1;
/** The mempool's floor covers this part of the way to its level with each block. */
const FLOOR_PACE = 0.15;

export interface Climate {
  /** Blocks ask this between spikes. */
  readonly usualPerKw: number;
  /** The mempool's floor tends to this share of what blocks ask. 0 is a mempool that never fills. */
  readonly floorPercent: number;
}

export interface Spike {
  /** At its height, blocks ask this multiple of the usual feerate. */
  readonly times: number;
  readonly riseBlocks: number;
  readonly blocks: number;
}

export class FeeMarket {
  #climate: Climate;
  readonly #random: Seeded;
  readonly #note: Note;
  /** What the blocks so far have asked, with those before the life. */
  readonly #asked: number[] = [];
  readonly #spikes: (Spike & { readonly start: number })[] = [];
  #mood = 0;
  #floor = 0;
  #blindUntil = -Infinity;
  /** A node has asked in vain in the time without estimates that ends at this block. */
  #askedBlind = -Infinity;

  constructor(climate: Climate, random: Seeded, note: Note = () => {}) {
    this.#note = note;
    this.#climate = climate;
    this.#random = random;
    for (let count = 0; count < PAST_BLOCKS; count++) this.next();
  }

  get #block(): number {
    return this.#asked.length - PAST_BLOCKS;
  }

  /** The mempool takes no transaction below this feerate, and evicts those that it has. 0 if it has room. */
  get floorPerKw(): number {
    return this.#floor > FLOOR_FEERATE_PER_KW ? Math.round(this.#floor) : 0;
  }

  get isSpiking(): boolean {
    return this.askedPerKw() > 1.5 * this.#climate.usualPerKw;
  }

  /** Blocks do not take this feerate, and a rising floor does not evict it at once. */
  get lowestPerKw(): number {
    return Math.max(Math.ceil(1.4 * this.floorPerKw), FLOOR_FEERATE_PER_KW);
  }

  /** Returns what a block has asked; by default the last one. */
  askedPerKw(block = this.#block): number {
    return this.#asked[PAST_BLOCKS + block - 1] ?? MAX_FEERATE_PER_KW;
  }

  /** Returns so many percent of what the last block has asked, or the lowest feerate. */
  percentPerKw(percent: number): number {
    return Math.max(Math.round((this.askedPerKw() * percent) / 100), FLOOR_FEERATE_PER_KW);
  }

  spike(spike: Spike): void {
    this.#spikes.push({ start: this.#block, ...spike });
  }

  /** The mempool has room from now on. */
  drain(): void {
    [this.#climate, this.#floor] = [{ ...this.#climate, floorPercent: 0 }, 0];
  }

  /** The estimator has no answer for so many blocks, as after a start of bitcoind. */
  loseEstimates(blocks: number): void {
    this.#blindUntil = this.#block + blocks;
  }

  /** Moves on by one block. Returns what that asks, or undefined for an empty block. */
  next(): number | undefined {
    const { usualPerKw, floorPercent } = this.#climate;
    this.#mood = 0.9 * this.#mood + 0.12 * (this.#random.next() - 0.5);
    const times = Math.max(1, ...this.#spikes.map((spike) => factorOf(spike, this.#block + 1 - spike.start)));
    if (this.#spikes.some(({ start }) => start === this.#block) && times > 1) this.#note('spike');
    const wanted = Math.round(usualPerKw * times * Math.exp(this.#mood));
    const asked = Math.min(Math.max(wanted, FLOOR_FEERATE_PER_KW), MAX_FEERATE_PER_KW);
    this.#floor = Math.min(asked, this.#floor + FLOOR_PACE * ((asked * floorPercent) / 100 - this.#floor));
    this.#asked.push(asked);
    return this.#random.chance(EMPTY_PERCENT) ? undefined : asked;
  }

  /** Answers a node that asks for an estimate. */
  answerPerKw(target: number): number | undefined {
    const estimate = this.estimatePerKw(target);
    if (estimate === undefined && this.#askedBlind !== this.#blindUntil) this.#note('noEstimates');
    if (estimate === undefined) this.#askedBlind = this.#blindUntil;
    return estimate;
  }

  /**
   * Returns the lowest feerate that would have confirmed within `target` blocks in each of the last spans of that
   * length. Like bitcoind's, this estimate knows only the past, so it follows a spike late.
   */
  estimatePerKw(target: number): number | undefined {
    if (this.#block < this.#blindUntil) return undefined;
    const length = Math.min(Math.max(target, 2), PAST_BLOCKS / SPANS);
    const end = this.#asked.length;
    const cheapest = (span: number): number =>
      Math.min(...this.#asked.slice(end - (span + 1) * length, end - span * length));
    return Math.max(...Array.from({ length: SPANS }, (_, span) => cheapest(span)));
  }
}

/** A spike rises, stays, and falls as fast as it rose. */
function factorOf({ times, riseBlocks, blocks }: Spike, age: number): number {
  const height = Math.min(age / riseBlocks, 1, (blocks + riseBlocks - age) / riseBlocks);
  return times ** Math.max(height, 0);
}
