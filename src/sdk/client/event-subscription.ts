import type { WebSocket } from 'ws';
import type { z } from 'zod';
import { parseJson } from '../../../protocols/json.ts';
import { ConnectionError } from '../../api/errors.ts';
import { eventSchema, type EventType, type NodeEvent } from '../../api/events.ts';
import { openSocket } from './open-socket.ts';
import type { ClientOptions } from './transport.ts';

/**
 * This many events wait for a reader that is busy. A reader that falls further behind loses the stream with an error.
 */
const MAX_QUEUED_EVENTS = 10_000;

/**
 * Yields the node's events from the subscription on, for `for await`. It ends when `close` is called or the loop is
 * left. It throws `ConnectionError` when the connection is lost, after the events that came before.
 */
export interface EventSubscription extends AsyncIterableIterator<NodeEvent, undefined> {
  close(): void;
}

/**
 * Opens the stream of events. Rejects with `ApiError` if the node refuses it, and with `ConnectionError` if no node
 * answers.
 */
export async function subscribe(
  options: ClientOptions,
  types: readonly EventType[] | undefined,
): Promise<EventSubscription> {
  const { url } = options;
  const query = types === undefined ? '' : `?${typesQuery(types)}`;
  return openSocket(options, `/v1/events${query}`, (socket) => queueEvents(socket, url));
}

/** Returns the query that selects events. A caller without TypeScript may give one type instead of a list. */
export const typesQuery = (types: readonly EventType[] | undefined): URLSearchParams =>
  new URLSearchParams(types && { types: [types].flat().join(',') });

function queueEvents(socket: WebSocket, url: string): EventQueue {
  const queue = new EventQueue(url, () => socket.terminate());

  socket.on('message', (data) => {
    // A newer node may send events of a type that this client does not know. They are ignored.
    const event = eventSchema.safeDecode(parseJson(String(data)) as z.input<typeof eventSchema>);
    if (event.success) queue.push(event.data);
  });
  socket.on('close', (code, reason) => {
    queue.end(
      new ConnectionError('stream_closed', url, `the stream of events ended: ${reason.toString() || `code ${code}`}`),
    );
  });
  return queue;
}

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
