import type { Tasks } from '../../common/runtime/tasks.ts';

/** Thousands of simultaneous handshakes would slow each other down until all of them time out. */
export const MAX_DIALS_AT_ONCE = 16;
/** A dial stops counting after this time, so that unreachable peers cannot hold up the others. */
const SLOT_MS = 1_000;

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
    this.#running.add(slot);
    this.#tasks.after(SLOT_MS, free, slot);
    void dial().then(free);
  }
}
