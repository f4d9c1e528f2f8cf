import type { Clock } from '../../common/runtime/clock.ts';

export const DIALS_AT_ONCE = 16;
/** A dial stops counting after this time, so that peers that are offline do not hold up the others. */
const HEAD_START_MS = 500;

/**
 * Starts dials a few at a time. A hub that dialled all its peers at once would block its event loop with their
 * handshakes, and the handshakes would time out together.
 */
export class DialPace {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async run(dial: () => Promise<void>): Promise<void> {
    if (this.#running < DIALS_AT_ONCE) this.#running += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    let isCounted = true;
    const passOn = (): void => {
      if (!isCounted) return;
      isCounted = false;
      const next = this.#waiting.shift();
      if (next === undefined) this.#running -= 1;
      else setImmediate(next);
    };
    const cancel = this.#clock.setTimer(HEAD_START_MS, passOn);
    try {
      await dial();
    } finally {
      cancel();
      passOn();
    }
  }
}
