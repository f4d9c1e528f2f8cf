/** Loads data again whenever it may have changed, but not more often than useful. */
import { signal, type ReadonlySignal } from '@preact/signals';
import { systemClock } from '../../../common/runtime/clock.ts';
import { Tasks } from '../../../common/runtime/tasks.ts';
import { ApiFailure } from './failure.ts';
import { restMsAfter } from './pace.ts';

export class Loader<Data> {
  readonly #load: (abort: AbortSignal) => Promise<Data>;
  readonly #data = signal<Data | undefined>(undefined);
  readonly #failure = signal<ApiFailure | undefined>(undefined);
  readonly #tasks = new Tasks(systemClock);
  #abort: AbortController | undefined;
  #isStale = false;

  constructor(load: (abort: AbortSignal) => Promise<Data>) {
    this.#load = load;
    this.#start();
  }

  /** The data that was loaded last. It stays while new data is loaded. */
  get data(): ReadonlySignal<Data | undefined> {
    return this.#data;
  }

  /** The reason why the last attempt failed. */
  get failure(): ReadonlySignal<ApiFailure | undefined> {
    return this.#failure;
  }

  /**
   * Call this when the data may be out of date. Several calls while data is loading, and shortly after, lead to one
   * more load.
   */
  invalidate(): void {
    this.#isStale = true;
    if (this.#abort === undefined && this.#tasks.timeOf('rest') === undefined) this.#start();
  }

  end(): void {
    this.#tasks.stop();
    this.#abort?.abort();
  }

  #start(): void {
    this.#isStale = false;
    const abort = new AbortController();
    this.#abort = abort;
    void this.#attempt(abort.signal).then(() => {
      this.#abort = undefined;
      this.#tasks.after(restMsAfter(abort.signal), () => this.#isStale && this.#start(), 'rest');
    });
  }

  async #attempt(abort: AbortSignal): Promise<void> {
    try {
      const data = await this.#load(abort);
      if (this.#tasks.isStopped) return;
      this.#data.value = data;
      this.#failure.value = undefined;
    } catch (error) {
      if (this.#tasks.isStopped) return;
      this.#failure.value = error instanceof ApiFailure ? error : new ApiFailure('page_error', String(error));
    }
  }
}
