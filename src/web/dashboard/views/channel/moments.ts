/**
 * Loads moments of a channel for the slider. Only the last one that was asked for is loaded, and some are kept in
 * memory.
 */
import { signal, type ReadonlySignal } from '@preact/signals';
import type { Counted, Exchange, Place } from '../../../../api/journal/survey.ts';
import { foregroundClock } from '../../../../common/runtime/clock.ts';
import { sleep } from '../../../../common/runtime/tasks.ts';
import { ApiFailure } from '../../api/failure.ts';
import type { Output } from '../../api/types.ts';
import type { Moment } from './shown.ts';

const MOST_KEPT = 60;
/** While the slider moves, a moment is loaded only after this time, since it passes many that nobody wants to see. */
const SETTLE_MS = 90;

/** Reads one channel's journal, from a node or from an audit file. The calls reject with `ApiFailure`. */
export interface JournalReader {
  journal(from: number, limit: number, abort: AbortSignal): Promise<Output<'journal'>>;
  moment(sequence: number, abort: AbortSignal): Promise<Moment>;
  transitions(from: number, to: number, abort: AbortSignal): Promise<Counted>;
  messages(place: Place, abort: AbortSignal): Promise<Exchange>;
}

export class Moments {
  readonly reader: JournalReader;
  readonly #kept = new Map<number, Moment>();
  readonly #shown = signal<Moment | undefined>(undefined);
  readonly #failure = signal<ApiFailure | undefined>(undefined);
  #abort: AbortController | undefined;
  #numLoading = 0;

  constructor(reader: JournalReader) {
    this.reader = reader;
  }

  /** The moment that was loaded last. It stays until the next one has been loaded. */
  get shown(): ReadonlySignal<Moment | undefined> {
    return this.#shown;
  }

  get failure(): ReadonlySignal<ApiFailure | undefined> {
    return this.#failure;
  }

  show(sequence: number): void {
    this.#abort?.abort();
    this.#failure.value = undefined;
    const kept = this.#kept.get(sequence);
    if (kept !== undefined) {
      this.#shown.value = kept;
      return;
    }
    this.#abort = new AbortController();
    void this.#load(sequence, this.#abort.signal);
  }

  leave(): void {
    this.#abort?.abort();
    this.#failure.value = undefined;
    this.#shown.value = undefined;
  }

  async #load(sequence: number, abort: AbortSignal): Promise<void> {
    const isMoving = this.#numLoading++ > 0;
    try {
      if (isMoving) await sleep(foregroundClock, SETTLE_MS);
      if (abort.aborted) return;
      const moment = await this.reader.moment(sequence, abort);
      this.#kept.set(sequence, moment);
      const [oldest] = this.#kept.keys();
      if (this.#kept.size > MOST_KEPT && oldest !== undefined) this.#kept.delete(oldest);
      if (abort.aborted) return;
      this.#shown.value = moment;
      this.#failure.value = undefined;
    } catch (error) {
      if (abort.aborted) return;
      this.#failure.value = error instanceof ApiFailure ? error : new ApiFailure('page_error', String(error));
    } finally {
      this.#numLoading--;
    }
  }
}
