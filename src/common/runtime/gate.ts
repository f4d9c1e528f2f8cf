import { RunnelError } from '../../../protocols/errors.ts';

/**
 * Thrown when the gate drops a message or response instead of sending it. Sending would be unsafe, because the message
 * or response depends on database commits that may have been lost.
 */
export class GateClosedError extends RunnelError {
  constructor(code = 'leadership_lost', cause = 'this daemon stopped leading') {
    super(code, `${cause} before the commit was durable, so the outcome is unknown`);
  }
}

interface Held {
  readonly position: number;
  readonly output: () => void;
  readonly dropped: (() => void) | undefined;
}

/**
 * Holds back the node's outgoing messages, broadcasts and API responses until the database has acknowledged all earlier
 * commits. This ensures that the node never reveals state that could be lost in a failover. The gate releases these
 * items in their original order.
 *
 * Only PostgreSQL commits need an acknowledgement. SQLite commits are durable immediately.
 */
export class Gate {
  /** The maximum time that a turn waits for the previous turn's commit to be acknowledged. */
  readonly patienceMs: number;
  #written = 0;
  #acknowledged = 0;
  #held: Held[] = [];
  /** The index in `#held` of the next message, broadcast or response to release. */
  #next = 0;
  /** The reason why the gate closed. Undefined until `close` is called. */
  #closed: GateClosedError | undefined;

  constructor(patienceMs = 10) {
    this.patienceMs = patienceMs;
  }

  /** True if the gate would let a new message, broadcast or response through immediately. */
  get isOpen(): boolean {
    return this.#closed === undefined && this.#acknowledged >= this.#written && this.#next === this.#held.length;
  }

  /**
   * Runs `output` once the database has acknowledged all commits made so far. If the gate closes first, `dropped` is
   * called instead.
   */
  after(output: () => void, dropped?: () => void): void {
    if (this.isOpen) output();
    else if (this.#closed !== undefined) dropped?.();
    else this.#held.push({ position: this.#written, output, dropped });
  }

  /**
   * Like `after`, runs `output` once earlier commits are durable, but also resolves with the result of `output`.
   * Rejects with `GateClosedError` if the gate closes before `output` runs.
   */
  through<T>(output: () => Promise<T>): Promise<T> {
    if (this.isOpen) return output();
    return new Promise((resolve, reject) =>
      this.after(
        () => resolve((async () => output())()),
        () => reject(this.#closed),
      ),
    );
  }

  /**
   * Resolves once the database has acknowledged all commits made so far. Rejects with `GateClosedError` if the gate
   * closes first.
   */
  passed(): Promise<void> {
    return this.through(() => Promise.resolve());
  }

  /**
   * Tells the gate about a new database commit that awaits acknowledgement. `position` must increase with each call.
   */
  wrote(position: number): void {
    this.#written = position;
  }

  /**
   * Marks all commits up to `position` as acknowledged, and runs the `output` callbacks that were waiting for those
   * commits. If a callback throws, the error propagates to the caller.
   */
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

  /**
   * Closes the gate. All pending and future outputs (messages, broadcasts and responses) are dropped, as in a crash.
   */
  close(reason = new GateClosedError()): void {
    this.#closed = reason;
    const held = this.#held.slice(this.#next);
    this.#held = [];
    this.#next = 0;
    for (const { dropped } of held) dropped?.();
  }
}
