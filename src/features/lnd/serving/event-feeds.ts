import type { NodeEvent, NodeEvents } from '../../../api/events.ts';
import type { Hangup } from '../../../common/hangup.ts';
import { MAX_WAITING_EVENTS } from '../limits.ts';
import { Code, StatusError } from '../status.ts';

type Listener = (event: NodeEvent) => void;

/** Passes the node's events to the open calls. An event of one payment does not visit the calls that follow others. */
export class EventFeeds {
  /** The key is a type of event, alone or with a payment hash. */
  readonly #listeners = new Map<string, Set<Listener>>();
  readonly close: () => void;

  constructor(events: NodeEvents) {
    this.close = events.subscribe((event) => {
      this.#listeners.get(event.type)?.forEach((listener) => listener(event));
      if (!('paymentHash' in event)) return;
      this.#listeners.get(event.type + event.paymentHash)?.forEach((listener) => listener(event));
      // The payment of an AMP invoice has its own hash, and concerns those who follow the invoice too.
      if ('ampInvoice' in event)
        this.#listeners.get(event.type + event.ampInvoice)?.forEach((listener) => listener(event));
    });
  }

  /** See `Call.events`. */
  events(types: readonly string[], hangup: Hangup): AsyncIterable<NodeEvent> {
    let waiting: NodeEvent[] = [];
    let hasOverflowed = false;
    const bursts = this.#bursts(types, hangup, (event) => {
      hasOverflowed ||= waiting.length >= MAX_WAITING_EVENTS;
      if (!hasOverflowed) waiting.push(event);
    });
    return (async function* () {
      for await (const _ of bursts) {
        const [burst, isLast] = [waiting, hasOverflowed];
        waiting = [];
        yield* burst;
        if (isLast)
          throw new StatusError(Code.resourceExhausted, `the client fell over ${MAX_WAITING_EVENTS} events behind`);
      }
    })();
  }

  /** See `Call.changes`. */
  changes(types: readonly string[], paymentHash: string, hangup: Hangup): AsyncIterable<void> {
    const keys = types.map((type) => type + paymentHash);
    return this.#bursts(keys, hangup);
  }

  #bursts(keys: readonly string[], hangup: Hangup, keep?: Listener): AsyncIterable<void> {
    let isDue = true;
    let wake = (): void => {};
    const listener: Listener = (event) => {
      keep?.(event);
      isDue = true;
      wake();
    };
    if (!hangup.hasHappened) {
      for (const key of keys) this.#listeners.set(key, (this.#listeners.get(key) ?? new Set()).add(listener));
      hangup.listeners.add(() => {
        for (const key of keys) {
          const listeners = this.#listeners.get(key);
          if (listeners?.delete(listener) === true && listeners.size === 0) this.#listeners.delete(key);
        }
        wake();
      });
    }
    return (async function* () {
      while (!hangup.hasHappened) {
        if (isDue) {
          isDue = false;
          yield;
        } else await new Promise<void>((resolve) => (wake = resolve));
      }
    })();
  }
}
