/** Decides when things arrive over the links in memory. */
import type { NodeId } from '../../../../protocols/units.ts';
import type { Clock } from '../../../common/runtime/clock.ts';
import { LinkDelay } from '../../link-shaping/delay.ts';
import type { Lane } from '../../link-shaping/plan.ts';

/** Gives links their shapes and one-way cuts. */
export interface Shaping {
  lane(from: NodeId, to: NodeId): Lane;
  /** Shaped links draw from a generator of their own, which a run without them never uses. */
  readonly random: () => number;
}

const PLAIN: Lane = { shape: undefined, isMuted: false };

/** Times one direction of a connection: by the link's shape, or by the hub's range where the link has none. */
export class Course {
  readonly #clock: Clock;
  readonly #plainDelayMs: () => number;
  readonly #lane: () => Lane;
  readonly #delay: LinkDelay;

  constructor(clock: Clock, plainDelayMs: () => number, shaping: Shaping | undefined, from: NodeId, to: NodeId) {
    this.#clock = clock;
    this.#plainDelayMs = plainDelayMs;
    this.#lane = () => shaping?.lane(from, to) ?? PLAIN;
    this.#delay = new LinkDelay(() => shaping?.random() ?? 0);
  }

  get isMuted(): boolean {
    return this.#lane().isMuted;
  }

  get isPlain(): boolean {
    const { shape, isMuted } = this.#lane();
    return shape === undefined && !isMuted;
  }

  /** Returns the whole milliseconds from now until a message arrives. Over a shaped link it left at `sentMs`. */
  delayMs(bytes: number, sentMs = this.#clock.now()): number {
    const { shape } = this.#lane();
    if (shape === undefined) return this.#plainDelayMs();
    return Math.max(0, Math.round(this.#delay.arrivalMs(shape, sentMs, bytes) - this.#clock.now()));
  }
}
