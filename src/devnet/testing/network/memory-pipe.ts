import type { Clock } from '../../../common/runtime/clock.ts';
import type { Course } from './memory-timing.ts';

interface Item {
  readonly dueMs: number;
  readonly bytes: number;
  readonly deliver: () => void | Promise<void>;
}

/**
 * One direction of a link in memory. Items leave in the order in which they came, each after a delay of its own. If the
 * delivery of an item returns a promise, the items after it wait until that resolves. While the direction is muted,
 * all wait.
 */
export class MemoryPipe {
  readonly #clock: Clock;
  readonly course: Course;
  #items: Item[] = [];
  #lastDueMs = 0;
  #queuedBytes = 0;
  #cancelTimer: (() => void) | undefined;
  #delivering = false;
  #closed = false;

  constructor(clock: Clock, course: Course) {
    this.#clock = clock;
    this.course = course;
  }

  /** The number of bytes in flight. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Sends an item. Items that are sent after the pipe was closed are lost. */
  send(bytes: number, deliver: () => void | Promise<void>): void {
    if (this.#closed) return;
    this.#lastDueMs = Math.max(this.#lastDueMs, this.#clock.now() + this.course.delayMs(bytes));
    this.#items.push({ dueMs: this.#lastDueMs, bytes, deliver });
    this.#queuedBytes += bytes;
    this.resume();
  }

  /**
   * Closes the pipe to new items. The first `keep` items in flight still arrive, the others are lost, and `onEnd` runs
   * after the last one.
   */
  close(keep: number, onEnd: () => void): void {
    if (this.#closed) return;
    this.#items = this.#items.slice(0, keep);
    this.#lastDueMs = this.#items.at(-1)?.dueMs ?? this.#clock.now();
    this.send(0, onEnd);
    this.#closed = true;
  }

  /** Drops everything in flight, also the end of a close. */
  destroy(): void {
    this.#closed = true;
    this.#items = [];
    this.#queuedBytes = 0;
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
  }

  /** Drops everything in flight and runs `onEnd` soon, also while the direction is muted. */
  reset(onEnd: () => void): void {
    this.destroy();
    this.#cancelTimer = this.#clock.setTimer(0, onEnd);
  }

  /** The number of items in flight. */
  get length(): number {
    return this.#items.length;
  }

  /** Sets the timer of the next item. Call this when the direction is no longer muted. */
  resume(): void {
    const next = this.#items[0];
    if (next === undefined || this.#delivering || this.#cancelTimer !== undefined) return;
    this.#cancelTimer = this.#clock.setTimer(next.dueMs - this.#clock.now(), () => {
      this.#cancelTimer = undefined;
      if (!this.course.isMuted) this.#deliverNext();
    });
  }

  #deliverNext(): void {
    const item = this.#items.shift();
    if (item === undefined) return;
    this.#queuedBytes -= item.bytes;
    const busy = item.deliver();
    if (!(busy instanceof Promise)) {
      this.resume();
      return;
    }
    this.#delivering = true;
    void busy.then(() => {
      this.#delivering = false;
      this.resume();
    });
  }
}
