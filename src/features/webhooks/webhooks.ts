import { RunnelError } from '../../../protocols/errors.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import { DeliveryQueue, type DeliveryOptions } from './delivery-queue.ts';
import type { Webhook } from './webhook-store.ts';

export interface WebhooksOptions extends Omit<DeliveryOptions, 'write'> {
  readonly dispatcher: Pick<Dispatcher, 'inTurn'>;
  readonly randomBytes: RandomBytes;
}

export interface WebhookStatus extends Webhook, Pick<DeliveryQueue, 'waiting' | 'nextRoundMs'> {
  readonly waitingSinceMs: number | undefined;
}

const MAX_WEBHOOKS = 32;
/** Standard Webhooks, "Signature scheme": a secret has 24 to 64 bytes. */
const SECRET_BYTES = 32;

/** Holds the owner's webhooks, each with its queue, and takes their writes into turns. */
export class Webhooks {
  readonly #options: WebhooksOptions;
  readonly #queues = new Map<number, DeliveryQueue>();
  readonly #writes: (() => void)[] = [];

  constructor(options: WebhooksOptions) {
    this.#options = options;
  }

  start(): void {
    for (const webhook of this.#options.store.all()) this.queueOf(webhook);
  }

  stop(): void {
    for (const queue of this.#queues.values()) queue.stop();
  }

  list(): Webhook[] {
    return this.#options.store.all();
  }

  statusOf(webhook: Webhook): WebhookStatus {
    const { waiting, nextRoundMs } = this.queueOf(webhook);
    return { waiting, nextRoundMs, waitingSinceMs: this.#options.store.waitingSinceMs(webhook.id), ...webhook };
  }

  /** Returns the queue of a webhook, which runs from then on. */
  queueOf(webhook: Webhook): DeliveryQueue {
    const known = this.#queues.get(webhook.id);
    if (known !== undefined) return known;
    const queue = new DeliveryQueue(webhook, { write: (work) => this.#write(work), ...this.#options });
    this.#queues.set(webhook.id, queue);
    void queue.run();
    return queue;
  }

  /**
   * Adds a webhook for the events from now on. One that has the URL already keeps its secret and its backlog, which is
   * tried at once: an app calls this when it has started. Rejects with `RunnelError` `too_many_webhooks`.
   */
  async create(url: string, types: Webhook['types']): Promise<Webhook> {
    const { store, feed, clock, randomBytes } = this.#options;
    await this.#write(() => {
      if (store.all().filter((other) => other.url !== url).length >= MAX_WEBHOOKS) return;
      store.put({ url, types, secret: randomBytes(SECRET_BYTES), createdMs: clock.now(), cursor: feed.lastId });
    });
    const webhook = store.all().find((each) => each.url === url);
    if (webhook === undefined)
      throw new RunnelError('too_many_webhooks', `a node has at most ${MAX_WEBHOOKS} webhooks: delete one first`);
    // The app may need this answer before it can answer a request in flight, for which a replay waits.
    this.#queues
      .get(webhook.id)
      ?.replay({})
      .catch(() => {});
    this.queueOf(webhook).types = webhook.types;
    return webhook;
  }

  async delete(id: number): Promise<void> {
    await this.#write(() => this.#options.store.delete(id));
    this.#queues.get(id)?.stop();
    this.#queues.delete(id);
    this.#options.alarms.clear('webhook_failing', String(id));
  }

  persist(): void {
    for (const work of this.#writes) work();
    this.reset();
  }

  reset(): void {
    this.#writes.length = 0;
  }

  #write(work: () => void): Promise<void> {
    return this.#options.dispatcher.inTurn(() => void this.#writes.push(work));
  }
}
