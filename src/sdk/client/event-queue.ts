import { ConnectionError } from '../../api/errors.ts';
import type { EventType, NodeEvent } from '../../api/events.ts';
import type { EventSubscription } from './streams.ts';

/**
 * This many events wait for a reader that is busy. A reader that falls further behind loses the stream with an error.
 */
const MAX_QUEUED_EVENTS = 10_000;

/** Returns the query that selects events. A caller without TypeScript may give one type instead of a list. */
export const typesQuery = (types: readonly EventType[] | undefined): URLSearchParams =>
  new URLSearchParams(types && { types: [types].flat().join(',') });

/** Holds a limited number of events between the socket and one reader. */
export class EventQueue implements EventSubscription {
  readonly #events: NodeEvent[] = [];
  readonly #readers: {
    readonly resolve: (result: IteratorResult<NodeEvent, undefined>) => void;
    readonly reject: (error: unknown) => void;
  }[] = [];
  readonly #url: string;
  readonly #onEnd: () => void;
  #ended: { readonly error: Error | undefined } | undefined;

  constructor(url: string, onEnd: () => void) {
    this.#url = url;
    this.#onEnd = onEnd;
  }

  /** Adds an event. The stream ends if the queue is full. */
  push(value: NodeEvent): void {
    if (this.#ended !== undefined) return;
    const reader = this.#readers.shift();
    if (reader !== undefined) reader.resolve({ done: false, value });
    else if (this.#events.length < MAX_QUEUED_EVENTS) this.#events.push(value);
    else {
      const message = `more than ${MAX_QUEUED_EVENTS} events were waiting to be read`;
      this.end(new ConnectionError('stream_closed', this.#url, message));
    }
  }

  end(error?: Error): void {
    if (this.#ended !== undefined) return;
    this.#ended = { error };
    for (const { resolve, reject } of this.#readers.splice(0)) {
      if (error === undefined) resolve({ done: true, value: undefined });
      else reject(error);
    }
    this.#onEnd();
  }

  close(): void {
    this.#events.length = 0;
    this.end();
  }

  async next(): Promise<IteratorResult<NodeEvent, undefined>> {
    const value = this.#events.shift();
    if (value !== undefined) return { done: false, value };
    if (this.#ended?.error !== undefined) throw this.#ended.error;
    if (this.#ended !== undefined) return { done: true, value: undefined };
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  async return(): Promise<IteratorResult<NodeEvent, undefined>> {
    this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
