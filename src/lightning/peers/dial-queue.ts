import type { Tasks } from '../../common/runtime/tasks.ts';

/** Thousands of simultaneous handshakes would slow each other down until all of them time out. */
export const MAX_DIALS_AT_ONCE = 16;
/** A dial stops counting after this time, so that unreachable peers cannot hold up the others. */
const SLOT_MS = 1_000;
/**
 * That time is split into this many timers, each of which waits for the event loop. An overloaded node therefore keeps
 * its slots longer. With one timer, it would start further dials just because it is too busy to finish the earlier ones.
 */
const WAITS = 20;

/** A dial must not reject. */
type Dial = () => Promise<void>;

/** Paces the node's automatic reconnections. */
export class DialQueue {
  readonly #tasks: Tasks;
  readonly #urgent = new Set<Dial>();
  readonly #others = new Set<Dial>();
  readonly #running = new Set<symbol>();

  constructor(tasks: Tasks) {
    this.#tasks = tasks;
  }

  /** Starts the dial now or when a slot is free. Adding a function that is already waiting does not run it twice. */
  add(dial: Dial, isUrgent: boolean): void {
    (isUrgent ? this.#urgent : this.#others).add(dial);
    this.#next();
  }

  #next(): void {
    const [dial] = this.#urgent.size > 0 ? this.#urgent : this.#others;
    if (dial === undefined || this.#running.size >= MAX_DIALS_AT_ONCE || this.#tasks.isStopped) return;
    this.#urgent.delete(dial);
    this.#others.delete(dial);
    const slot = Symbol();
    const free = (): void => {
      this.#tasks.cancel(slot);
      if (this.#running.delete(slot)) this.#next();
    };
    const wait = (left: number): void =>
      left === 0 ? free() : void this.#tasks.after(SLOT_MS / WAITS, () => wait(left - 1), slot);
    this.#running.add(slot);
    wait(WAITS);
    void dial().then(free);
  }
}
