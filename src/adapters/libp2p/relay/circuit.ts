import type { Stream } from '@libp2p/interface';
import type { Clock } from '../../../common/runtime/clock.ts';
import type { Budget, Spender } from '../../tcp/budget.ts';
import { bufferedBytes, chargeElsewhere } from '../patches/connection-guard.ts';
import { StreamPipe } from '../stream-pipe.ts';

/** After one end has disconnected, the other one has this long to read the remaining data. */
const CLOSE_TIMEOUT_MS = 5_000;

/** A limit of bytes per second, of which one second's worth may be saved up. */
export class Pace {
  readonly #clock: Clock;
  readonly #bytesPerSecond: number;
  readonly #circuits: () => number;
  #saved: number;
  #savedAtMs: number;

  constructor(clock: Clock, bytesPerSecond: number, circuits: () => number) {
    this.#clock = clock;
    this.#circuits = circuits;
    this.#saved = this.#bytesPerSecond = bytesPerSecond;
    this.#savedAtMs = clock.now();
  }

  /**
   * Counts bytes that have passed, and returns how many milliseconds their sender has to wait. A sender waits no longer
   * than its bytes take at an equal share of the limit, or a flood would delay every small message until pings fail.
   * A new circuit, which spends 0, waits in full: those before it may have left without waiting.
   */
  spend(bytes: number): number {
    const now = this.#clock.now();
    const earned = (Math.max(0, now - this.#savedAtMs) / 1_000) * this.#bytesPerSecond;
    this.#saved = Math.min(this.#bytesPerSecond, this.#saved + earned) - bytes;
    this.#savedAtMs = now;
    if (this.#saved >= 0) return 0;
    const owed = bytes === 0 ? -this.#saved : Math.min(-this.#saved, bytes * 2 * this.#circuits());
    return (owed / this.#bytesPerSecond) * 1_000;
  }
}

export interface CircuitOptions {
  readonly clock: Clock;
  readonly budget: Budget;
  readonly isKept: () => boolean;
  /** Counts bytes like `Pace.spend`. */
  readonly spend: (bytes: number) => number;
  readonly onEnd: () => void;
}

/**
 * Joins two streams at a relay. Each is read no faster than the limits allow and the other one takes its bytes. What
 * waits is charged to the circuit, so that a stranger cannot make the relay drop its connection to a channel's peer.
 */
export class Circuit implements Spender {
  readonly isKept: () => boolean;
  readonly #streams: readonly [Stream, Stream];
  readonly #options: CircuitOptions;
  #isEnded = false;

  constructor(one: Stream, other: Stream, options: CircuitOptions) {
    this.isKept = options.isKept;
    this.#streams = [one, other];
    this.#options = options;
  }

  start(): void {
    const [one, other] = this.#streams;
    if (one.status !== 'open' || other.status !== 'open') return this.drop('one end has left');
    this.#pass(one, other);
    this.#pass(other, one);
  }

  heldBytes(): number {
    return this.#isEnded ? 0 : bufferedBytes(this.#streams[0]) + bufferedBytes(this.#streams[1]);
  }

  drop(detail: string): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#options.budget.release(this);
    this.#options.onEnd();
    // This is deferred for the reason that `abortConnection` gives.
    queueMicrotask(() => this.#streams.forEach((stream) => stream.abort(new Error(detail))));
  }

  #pass(from: Stream, to: Stream): void {
    const { clock, budget, spend } = this.#options;
    const reader = new StreamPipe(from);
    let cancelWait: (() => void) | undefined;
    const regulate = (): void => {
      if (this.#isEnded) return;
      if (cancelWait !== undefined || to.writeBufferLength > 0) reader.pause();
      else reader.resume();
    };
    const count = (bytes: number): void => {
      const waitMs = spend(bytes);
      if (waitMs > 0) {
        cancelWait = clock.setTimer(waitMs, () => {
          cancelWait = undefined;
          regulate();
        });
      }
      regulate();
    };
    chargeElsewhere(from, () => budget.hold(this));
    from.addEventListener('message', ({ data }) => {
      try {
        to.send(data);
      } catch {
        return this.drop('one end has left');
      }
      count(data.byteLength);
    });
    // A stream cannot be written to inside this event.
    to.addEventListener('idle', () => from.readStatus === 'paused' && queueMicrotask(regulate));
    // After a graceful close, the remaining data is still delivered.
    from.addEventListener('end', () => {
      const signal = AbortSignal.timeout(CLOSE_TIMEOUT_MS);
      const end = (): void => this.drop('one end has disconnected');
      signal.addEventListener('abort', end);
      to.close({ signal }).catch(end);
    });
    from.addEventListener('close', ({ error }) => {
      if (error === undefined && to.status !== 'closed') return;
      cancelWait?.();
      this.drop('one end has left');
    });
    count(0);
  }
}
