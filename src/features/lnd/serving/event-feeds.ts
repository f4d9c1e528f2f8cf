/** Turns what happens in the node into streams, which hold a bounded amount however slow their clients are. */
import type { NodeEvent, NodeEvents } from '../../../api/events.ts';
import type { Hangup } from '../../../common/hangup.ts';
import { MAX_WAITING_EVENTS } from '../limits.ts';
import { Code, StatusError } from '../status.ts';

/** Subscribes a listener, and returns what ends the subscription. */
type Source<Item> = (listener: (item: Item) => void) => () => void;

/** Subscribes at once, and yields once now and once after each burst of items, until the call ends. */
export function bursts<Item>(hangup: Hangup, source: Source<Item>, keep?: (item: Item) => void): AsyncIterable<void> {
  let [isDue, wake] = [true, (): void => {}];
  const listener = (item: Item): void => {
    keep?.(item);
    isDue = true;
    wake();
  };
  const unsubscribe = hangup.hasHappened ? undefined : source(listener);
  function end(): void {
    hangup.listeners.delete(end);
    unsubscribe?.();
    wake();
  }
  hangup.listeners.add(end);
  return (async function* () {
    try {
      while (!hangup.hasHappened) {
        if (isDue) {
          isDue = false;
          yield;
        } else await new Promise<void>((resolve) => (wake = resolve));
      }
    } finally {
      // One stream of requests may follow any number of payments in turn.
      if (!hangup.hasHappened) end();
    }
  })();
}

/** Subscribes at once, and yields each item. The call fails if its client falls too far behind, rather than skip one. */
export function queued<Item>(hangup: Hangup, source: Source<Item>): AsyncIterable<Item> {
  const waiting: Item[] = [];
  let hasOverflowed = false;
  const wakes = bursts(hangup, source, (item) => {
    hasOverflowed ||= waiting.length >= MAX_WAITING_EVENTS;
    if (!hasOverflowed) waiting.push(item);
  });
  return (async function* () {
    for await (const _ of wakes) {
      const isLast = hasOverflowed;
      yield* waiting.splice(0);
      if (isLast) throw new StatusError(Code.resourceExhausted, `the client fell ${MAX_WAITING_EVENTS} events behind`);
    }
  })();
}

/** Passes the node's events to the open calls. An event of one payment does not visit the calls that follow others. */
export class EventFeeds {
  /** The key is a type of event, alone or with a payment hash. */
  readonly #listeners = new Map<string, Set<(event: NodeEvent) => void>>();
  readonly close: () => void;

  constructor(events: NodeEvents) {
    this.close = events.subscribe((event) => {
      const tell = (hash = ''): void => this.#listeners.get(event.type + hash)?.forEach((listener) => listener(event));
      tell();
      if ('paymentHash' in event) tell(event.paymentHash);
      // The payment of an AMP invoice has its own hash, and concerns those who follow the invoice too.
      if ('ampInvoice' in event && event.ampInvoice !== undefined) tell(event.ampInvoice);
    });
  }

  sourceOf(types: readonly string[], paymentHash = ''): Source<NodeEvent> {
    const keys = types.map((type) => type + paymentHash);
    return (listener) => {
      for (const key of keys) this.#listeners.set(key, (this.#listeners.get(key) ?? new Set()).add(listener));
      return () => {
        for (const key of keys)
          if (this.#listeners.get(key)?.delete(listener) && this.#listeners.get(key)?.size === 0)
            this.#listeners.delete(key);
      };
    };
  }
}
