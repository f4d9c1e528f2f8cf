import type { Logger } from '../../common/logging.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { backoff, Tasks } from '../../common/runtime/tasks.ts';
import type { FeedEntry, MoneyFeed } from '../../lightning/feed/money-feed.ts';
import type { Own } from '../../node/feature.ts';
import type * as contract from './contract.ts';
import type { AttemptResult, WebhookMessage, WebhookSender } from './webhook-sender.ts';
import type { Delivery, Webhook, WebhookStore } from './webhook-store.ts';

export interface DeliveryOptions {
  readonly feed: MoneyFeed;
  readonly store: WebhookStore;
  readonly send: WebhookSender;
  /** Returns undefined for an event whose rows are damaged. */
  readonly messageOf: (entry: FeedEntry) => WebhookMessage | undefined;
  /** Runs `work` in the transaction of the next turn, so that it shares the commit of the payments. */
  readonly write: (work: () => void) => Promise<void>;
  readonly alarms: Own<typeof contract>['alarms'];
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Names the events that a replay sends again. Those that wait are always among them. */
export interface Replay {
  readonly entry?: FeedEntry | undefined;
  readonly after?: number | undefined;
}

/** A round has room for new events and for retries, so neither can keep the other out. */
const NEW_PER_ROUND = 8;
const REQUESTS_PER_ROUND = 16;
const FIRST_DELAY_MS = 1_000;
const MAX_DELAY_MS = 600_000;
/** A receiver that is down gets one round in this time, however many events wait. */
const MAX_PAUSE_MS = 30_000;
const ALARM_AFTER_MS = 600_000;
/** This keeps the turn of a replay short. Further deliveries keep their times. */
const MAX_RESET = 5_000;

/** Standard Webhooks, "Delivery success and failure": these statuses ask the sender to slow down. */
const isDown = ({ status }: AttemptResult): boolean => status === undefined || [429, 502, 503, 504].includes(status);

/**
 * Delivers the feed to one receiver, in rounds. A round stores some new events as deliveries, posts those that are due,
 * and stores the results. Only one round is in memory, and the backlog stays in the feed.
 */
export class DeliveryQueue {
  readonly #options: DeliveryOptions;
  readonly #tasks: Tasks;
  readonly #webhook: Pick<Webhook, 'id' | 'url' | 'secret'>;
  types: Webhook['types'];
  /** The cursor on disk lags behind this one by events of other types, which are not worth a write. */
  #cursor: number;
  /** The latest failure since the start. An event that waited for a node that was down is no reason for an alarm. */
  #lastError: string | undefined;
  /** Since this time, every round has thrown. */
  #failingSinceMs: number | undefined;
  #downRounds = 0;
  #pausedUntilMs = 0;
  /** Rounds and replays take turns. Otherwise a round's acknowledgement could delete what a replay has just added. */
  #latest: Promise<unknown> = Promise.resolve();
  #wake: () => void = () => {};

  constructor(webhook: Webhook, options: DeliveryOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#webhook = webhook;
    this.types = webhook.types;
    this.#cursor = webhook.cursor;
  }

  /** The number of events that the receiver has yet to acknowledge. */
  get waiting(): number {
    const { store, feed } = this.#options;
    return store.countDeliveries(this.#webhook.id) + feed.countAfter(this.#cursor, { types: this.types });
  }

  /** The time of the next round, or undefined if no event waits. */
  get nextRoundMs(): number | undefined {
    const { store, feed, clock } = this.#options;
    const dueMs = this.#cursor < feed.lastId ? 0 : store.nextDueMs(this.#webhook.id);
    return dueMs === undefined ? undefined : Math.max(dueMs, this.#pausedUntilMs, clock.now());
  }

  /** Delivers until `stop`, and begins with what waits. It never rejects. */
  async run(): Promise<void> {
    const { clock, logger } = this.#options;
    const { signal } = this.#tasks;
    // If this write fails, the deliveries keep their times.
    await this.replay({}).catch(() => {});
    while (!signal.aborted) {
      try {
        const alarmInMs = this.#reviewAlarm();
        const delayMs = (this.nextRoundMs ?? Infinity) - clock.now();
        await (delayMs > 0 ? this.#sleep(Math.min(delayMs, alarmInMs)) : this.#alone(() => this.#round()));
      } catch (error) {
        if (signal.aborted) return;
        logger.warn({ err: error, webhook: this.#webhook.id }, 'a round of webhooks failed, and will be repeated');
        this.#failingSinceMs ??= clock.now();
        if (clock.now() - this.#failingSinceMs >= ALARM_AFTER_MS) this.#raiseAlarm('see the log of this node');
        const pauseMs = backoff(FIRST_DELAY_MS, MAX_PAUSE_MS, this.#downRounds++);
        this.#pausedUntilMs = clock.now() + pauseMs;
        await this.#sleep(pauseMs);
      }
    }
  }

  /** Resolves once the events are due, and that is on disk. */
  replay({ entry, after = Infinity }: Replay): Promise<void> {
    const { store, write, messageOf, clock } = this.#options;
    const { id } = this.#webhook;
    return this.#alone(async () => {
      const cursor = Math.min(this.#cursor, after);
      // An event beyond the cursor is sent anyway.
      const message = entry === undefined || entry.id > cursor ? undefined : messageOf(entry);
      await write(() => {
        store.setCursor(id, cursor);
        store.resetBackoff(id, clock.now(), MAX_RESET);
        if (entry && message) store.addDelivery(id, entry.id, message, clock.now());
      });
      this.#cursor = cursor;
      this.#downRounds = 0;
      this.#pausedUntilMs = 0;
      this.#wake();
    });
  }

  /** Posts a message once. */
  send(message: WebhookMessage): Promise<AttemptResult> {
    return this.#options.send(this.#webhook, message, this.#tasks.signal);
  }

  stop(): void {
    this.#tasks.stop();
    this.#wake();
  }

  #alone(work: () => Promise<void>): Promise<void> {
    const done = this.#latest.then(work);
    this.#latest = done.catch(() => {});
    return done;
  }

  /** Resolves after the delay, or at a new event. In a pause new events do not count, so they cost nothing. */
  #sleep(delayMs: number): Promise<void> {
    const { clock, feed } = this.#options;
    const pauseMs = this.#pausedUntilMs - clock.now();
    return new Promise((resolve) => {
      this.#wake = () => {
        cancel();
        unsubscribe?.();
        resolve();
      };
      const cancel = this.#tasks.after(Math.min(delayMs, pauseMs > 0 ? pauseMs : MAX_DELAY_MS), this.#wake);
      const unsubscribe = pauseMs > 0 ? undefined : feed.subscribe(this.#wake);
    });
  }

  async #round(): Promise<void> {
    const { store, write, clock } = this.#options;
    await this.#takeNewEvents();
    const due = store.due(this.#webhook.id, clock.now(), REQUESTS_PER_ROUND);
    if (this.#failingSinceMs !== undefined) this.#options.alarms.clear('webhook_failing', String(this.#webhook.id));
    this.#failingSinceMs = undefined;
    if (due.length === 0) return;
    const results = await Promise.all(due.map(async (delivery) => ({ delivery, ...(await this.send(delivery)) })));
    await write(() => results.forEach(({ delivery, error }) => this.#save(delivery, error)));
    this.#pauseAfter(results);
    this.#lastError = results.find(({ error }) => error !== undefined)?.error ?? this.#lastError;
  }

  async #takeNewEvents(): Promise<void> {
    const { store, feed, write, messageOf, clock } = this.#options;
    const { id } = this.#webhook;
    const { lastId } = feed;
    const { entries, next } = await feed.after(this.#cursor, { types: this.types }, NEW_PER_ROUND);
    const messages = entries.map((entry) => [entry.id, messageOf(entry)] as const);
    if (messages.length > 0) {
      await write(() => {
        for (const [eventId, message] of messages) if (message) store.addDelivery(id, eventId, message, clock.now());
        store.setCursor(id, next);
      });
    }
    // For this receiver the feed may end earlier, before events of expired orders.
    this.#cursor = entries.length > 0 ? next : Math.max(next, lastId);
  }

  #save({ eventId, failures }: Delivery, error: string | undefined): void {
    const { store, clock } = this.#options;
    const { id } = this.#webhook;
    if (error === undefined) store.acknowledged(id, eventId, clock.now());
    else store.failed(id, eventId, error, clock.now() + backoff(FIRST_DELAY_MS, MAX_DELAY_MS, failures));
  }

  /** A receiver that rejects some events may take the next ones, so only one that is down gets growing pauses. */
  #pauseAfter(results: readonly AttemptResult[]): void {
    const isAllDown = results.every(isDown);
    const hasFailed = results.every(({ error }) => error !== undefined);
    const ownMs = hasFailed ? backoff(FIRST_DELAY_MS, MAX_PAUSE_MS, isAllDown ? this.#downRounds : 0) : 0;
    const askedMs = results.filter(isDown).map(({ retryAfterMs = 0 }) => Math.min(retryAfterMs, MAX_DELAY_MS));
    const pauseMs = Math.max(ownMs, ...askedMs);
    this.#downRounds = isAllDown ? this.#downRounds + 1 : 0;
    this.#pausedUntilMs = pauseMs === 0 ? 0 : this.#options.clock.now() + pauseMs;
  }

  /** Raises or clears the alarm. Returns the time after which it may be due. */
  #reviewAlarm(): number {
    if (this.#lastError === undefined || this.#failingSinceMs !== undefined) return Infinity;
    const { store, alarms, clock } = this.#options;
    const { id } = this.#webhook;
    const leftMs = (store.waitingSinceMs(id) ?? Infinity) + ALARM_AFTER_MS - clock.now();
    if (leftMs > 0) {
      alarms.clear('webhook_failing', String(id));
      return leftMs;
    }
    this.#raiseAlarm(this.#lastError);
    return Infinity;
  }

  #raiseAlarm(cause: string): void {
    const { id, url } = this.#webhook;
    // Tokens that may read see alarms, and the path of a URL may hold a secret.
    const message = `webhook ${id} at ${new URL(url).host} has failed for ten minutes or more: ${cause}`;
    this.#options.alarms.raise('webhook_failing', String(id), { message });
  }
}
