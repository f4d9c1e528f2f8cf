/**
 * Holds the points that move along channels for a moment: HTLCs on their way out, and their settlement on its way back.
 */
import type { PlacedChannel } from './layout.ts';

export interface Particle {
  readonly channel: PlacedChannel;
  /** True if the point moves from the channel's source to its target. */
  readonly isForward: boolean;
  /** True for a settlement or failure that comes back. */
  readonly isReturn: boolean;
  readonly startMs: number;
}

const MOST = 250;
const DURATION_MS = 650;

export class Particles {
  readonly #all: Particle[] = [];

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  /** Adds a point, unless there are already more than an eye can follow. */
  add(particle: Particle): void {
    if (this.#all.length < MOST) this.#all.push(particle);
  }

  /**
   * Returns the points that are on their way at this time, with their progress. Those that have arrived are removed.
   */
  *at(nowMs: number): Generator<{ readonly particle: Particle; readonly progress: number }> {
    let kept = 0;
    for (const particle of this.#all) {
      const progress = (nowMs - particle.startMs) / DURATION_MS;
      if (progress >= 1) continue;
      this.#all[kept++] = particle;
      if (progress >= 0) yield { particle, progress };
    }
    this.#all.length = kept;
  }

  clear(): void {
    this.#all.length = 0;
  }
}
