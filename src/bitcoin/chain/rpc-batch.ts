/** Holds a call and the functions that settle its promise. */
export interface GatheredCall {
  readonly method: string;
  readonly params: readonly unknown[];
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

/** The maximum number of calls in one batch request. We limit it because bitcoind processes a batch sequentially. */
const MAX_CALLS = 100;

/**
 * Batches the RPC calls made in the same tick, and merges identical calls. Batching pays off because the overhead of an
 * HTTP request is many times the cost of a simple call.
 */
export class CallGatherer {
  readonly #send: (calls: readonly GatheredCall[]) => void;
  #calls: GatheredCall[] = [];
  readonly #answers = new Map<string, Promise<unknown>>();

  /** `send` sends one batch of calls, and must resolve or reject each call in the batch. */
  constructor(send: (calls: readonly GatheredCall[]) => void) {
    this.#send = send;
  }

  /** Resolves with the call's result. Use this only for read-only calls. */
  call(method: string, params: readonly unknown[]): Promise<unknown> {
    const key = JSON.stringify([method, params]);
    const known = this.#answers.get(key);
    if (known !== undefined) return known;
    const answer = new Promise<unknown>((resolve, reject) => {
      this.#calls.push({ method, params, resolve, reject });
    });
    this.#answers.set(key, answer);
    if (this.#calls.length === 1) queueMicrotask(() => this.#flush());
    return answer;
  }

  #flush(): void {
    const calls = this.#calls;
    this.#calls = [];
    this.#answers.clear();
    for (let i = 0; i < calls.length; i += MAX_CALLS) this.#send(calls.slice(i, i + MAX_CALLS));
  }
}
