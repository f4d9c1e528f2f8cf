import { minOf, sumOf, type Msat } from '../../../../protocols/units.ts';
import type { PaidResponse, Payment } from '../payment.ts';
import { MediaFeed, type AudioElement } from './media-feed.ts';

export interface PlayOptions {
  /**
   * The `<audio>` or `<video>` element that plays. `play` sets its `src` and starts it. Only the element knows when the
   * listener pauses: by its own controls, by a headset, or since a call comes in.
   */
  readonly audio: AudioElement;
  /** The most that a second may cost. By default only the sum is limited. */
  readonly maxMsatPerSecond?: Msat;
}

/** Something that plays, and costs money only while it does. */
export interface Player {
  /** What it has cost so far. */
  readonly spentMsat: Msat;
  /** For how many seconds the money lasts that is there. */
  readonly secondsLeft: number;
  /** Why it has ended early. When the listener presses play again, it is tried again. */
  readonly error: unknown;
  /** Ends it for good. To stop paying for a while, pause the element. */
  stop(): void;
}

/** One request of a player. */
interface Turn {
  reader?: ReadableStreamDefaultReader<Uint8Array>;
}

export interface LivePlayerOptions {
  readonly audio: AudioElement;
  /** All that may be spent. */
  readonly budgetMsat: Msat;
  /** Asks for what is live now, which may cost so much. */
  readonly tune: (budgetMsat: Msat) => Promise<PaidResponse>;
}

/**
 * Plays a live answer while the element does. A pause ends the request, so it costs nothing. Afterwards another one goes
 * on with what is live then.
 */
export class LivePlayer implements Player {
  readonly #options: LivePlayerOptions;
  readonly #feed: MediaFeed;
  readonly #payments: Payment[] = [];
  readonly #stopped = new AbortController();
  /** The request that plays now. Undefined during a pause. */
  #turn: Turn | undefined;
  #error: unknown;

  /** Throws `TypeError` where the browser cannot play what still comes. */
  constructor(options: LivePlayerOptions) {
    this.#options = options;
    this.#feed = new MediaFeed(options.audio);
  }

  get spentMsat(): Msat {
    return sumOf(this.#payments.map(({ msat }) => msat));
  }

  get secondsLeft(): number {
    const { leftMsat = 0n, msatPerSecond = 0n } = this.#payments.at(-1) ?? {};
    if (msatPerSecond === 0n) return Number.POSITIVE_INFINITY;
    return Number(minOf(leftMsat, this.#options.budgetMsat - this.spentMsat) / msatPerSecond);
  }

  get error(): unknown {
    return this.#error;
  }

  /** Resolves once the first bytes are there to be played. Rejects with what forbids the payment. */
  async start(): Promise<void> {
    const { audio } = this.#options;
    // Browsers start sound only at once after a click, so before anything is waited for.
    void audio.play().catch(() => undefined);
    try {
      await this.#begin();
    } catch (error) {
      this.stop();
      throw error;
    }
    const { signal } = this.#stopped;
    audio.addEventListener('pause', () => this.#leave(), { signal });
    audio.addEventListener('play', () => this.#goOn(), { signal });
    if (audio.paused) this.#leave();
  }

  stop(): void {
    this.#stopped.abort();
    this.#leave();
    this.#options.audio.pause();
    this.#feed.close();
  }

  #goOn(): void {
    if (this.#turn !== undefined) return;
    this.#error = undefined;
    void this.#begin().catch((error: unknown) => this.#fail(error));
  }

  #leave(): void {
    void this.#turn?.reader?.cancel().catch(() => undefined);
    this.#turn = undefined;
  }

  #fail(error: unknown): void {
    this.#error = error;
    this.#leave();
    this.#options.audio.pause();
  }

  async #begin(): Promise<void> {
    const turn: Turn = {};
    this.#turn = turn;
    const { budgetMsat, tune } = this.#options;
    const { ok, status, url, headers, body, payment } = await tune(budgetMsat - this.spentMsat);
    if (payment !== undefined) this.#payments.push(payment);
    if (!ok || body === null) throw new Error(`${url} answered with status ${status}`);
    turn.reader = body.getReader();
    try {
      await this.#feed.begin(headers.get('content-type') ?? 'audio/mpeg');
    } catch (error) {
      void turn.reader.cancel().catch(() => undefined);
      throw error;
    }
    // The listener has paused meanwhile.
    if (turn !== this.#turn) void turn.reader.cancel().catch(() => undefined);
    else void this.#feedFrom(turn.reader).catch((error: unknown) => turn === this.#turn && this.#fail(error));
  }

  async #feedFrom(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<void> {
    for (let next = await reader.read(); !next.done; next = await reader.read()) await this.#feed.add(next.value);
    if (this.#turn?.reader === reader) this.#feed.end();
  }
}
