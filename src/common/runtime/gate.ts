import { RunnelError } from '../../../protocols/errors.ts';

/** Thrown for an output that will never leave, since the commits before it may be lost. */
export class GateClosedError extends RunnelError {
  constructor(code = 'leadership_lost', cause = 'this daemon stopped leading') {
    super(code, `${cause} before the outcome was safe, so the outcome is unknown`);
  }
}

interface Held {
  readonly position: number;
  readonly output: () => void;
  readonly dropped: (() => void) | undefined;
}

/**
 * Holds all that leaves the node until every commit before it is acknowledged, and keeps its order. So the node never
 * tells anybody what its successor would not know. PostgreSQL acknowledges commits; SQLite's need no waiting.
 */
export class Gate {
  /** A turn waits at most this long for the acknowledgement of the one before. */
  readonly patienceMs: number;
  #written = 0;
  #acknowledged = 0;
  #held: Held[] = [];
  /** The outputs before this index have left. */
  #next = 0;
  /** Says why the gate has closed. */
  #closed: GateClosedError | undefined;

  constructor(patienceMs = 10) {
    this.patienceMs = patienceMs;
  }

  /** Whether an output would leave at once. */
  get isOpen(): boolean {
    return this.#closed === undefined && this.#acknowledged >= this.#written && this.#next === this.#held.length;
  }

  /** Runs `output` once all commits up to now are acknowledged. If the gate closes first, it runs `dropped` instead. */
  after(output: () => void, dropped?: () => void): void {
    if (this.isOpen) output();
    else if (this.#closed !== undefined) dropped?.();
    else this.#held.push({ position: this.#written, output, dropped });
  }

  /** Is `after` for an output with a result. Rejects with `GateClosedError` if the gate closes first. */
  through<T>(output: () => Promise<T>): Promise<T> {
    if (this.isOpen) return output();
    return new Promise((resolve, reject) =>
      this.after(
        () => resolve((async () => output())()),
        () => reject(this.#closed),
      ),
    );
  }

  /** Resolves once all commits up to now are acknowledged. Rejects with `GateClosedError` if the gate closes first. */
  passed(): Promise<void> {
    return this.through(() => Promise.resolve());
  }

  /** Notes a commit that is not acknowledged yet. Positions rise. */
  wrote(position: number): void {
    this.#written = position;
  }

  /** Releases what waited for the commits up to this position. Throws what an output throws. */
  acknowledge(position: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, position);
    for (let held = this.#held[this.#next]; held !== undefined; held = this.#held[this.#next]) {
      if (held.position > this.#acknowledged) break;
      this.#next += 1;
      held.output();
    }
    this.#held = this.#held.slice(this.#next);
    this.#next = 0;
  }

  /** Drops what waits and all that comes later, as a crash would. */
  close(reason = new GateClosedError()): void {
    this.#closed = reason;
    const held = this.#held.slice(this.#next);
    this.#held = [];
    this.#next = 0;
    for (const { dropped } of held) dropped?.();
  }
}
