import type { Database } from '../../common/storage/database.ts';
import type { WebhookMessage, WebhookTarget } from './webhook-sender.ts';

export interface NewWebhook extends WebhookTarget {
  /** Undefined stands for all types but `ORDER_EXPIRED` and `CHANNEL_LOST`, also those of later versions. */
  readonly types: readonly string[] | undefined;
  readonly createdMs: number;
  /** Events after this id have not become deliveries yet. */
  readonly cursor: number;
}

export interface Webhook extends NewWebhook {
  readonly id: number;
  readonly delivered: number;
  readonly deliveredMs: number | undefined;
  readonly lastError: string | undefined;
}

/** A delivery is an event that one receiver has yet to acknowledge. */
export interface Delivery extends WebhookMessage {
  readonly eventId: number;
  /** So many attempts have failed since the backoff began. */
  readonly failures: number;
}

interface WebhookRow {
  readonly id: number;
  readonly url: string;
  readonly types: string | null;
  readonly secret: Uint8Array;
  readonly created_ms: number;
  readonly cursor: number;
  readonly delivered: number;
  readonly delivered_ms: number | null;
  readonly last_error: string | null;
}

/** Keeps the rows of webhooks and their deliveries. A write for a webhook that was deleted meanwhile does nothing. */
export class WebhookStore {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  all(): Webhook[] {
    return this.#database.all<WebhookRow>('SELECT * FROM webhooks ORDER BY id').map((row) => ({
      id: row.id,
      url: row.url,
      types: row.types === null ? undefined : (JSON.parse(row.types) as string[]),
      secret: row.secret,
      createdMs: row.created_ms,
      cursor: row.cursor,
      delivered: row.delivered,
      deliveredMs: row.delivered_ms ?? undefined,
      lastError: row.last_error ?? undefined,
    }));
  }

  /** Adds a webhook. If one has the URL already, only its types change. */
  put({ url, types, secret, createdMs, cursor }: NewWebhook): void {
    const list = types && JSON.stringify(types);
    if (this.#database.run('UPDATE webhooks SET types = ? WHERE url = ?', list, url).changes > 0) return;
    const sql = 'INSERT INTO webhooks (url, types, secret, created_ms, cursor) VALUES (?, ?, ?, ?, ?)';
    this.#database.run(sql, url, list, secret, createdMs, cursor);
  }

  delete(id: number): void {
    this.#database.run('DELETE FROM webhooks WHERE id = ?', id);
  }

  setCursor(id: number, cursor: number): void {
    this.#database.run('UPDATE webhooks SET cursor = ? WHERE id = ?', cursor, id);
  }

  /** Adds a delivery that is due at once. One that waits already keeps its body. */
  addDelivery(id: number, eventId: number, { messageId, body }: WebhookMessage, nowMs: number): void {
    const sql = `INSERT OR IGNORE INTO webhook_deliveries (webhook_id, event_id, message_id, body, created_ms)
      SELECT id, ?, ?, ?, ? FROM webhooks WHERE id = ?`;
    this.#database.run(sql, eventId, messageId, body, nowMs, id);
  }

  /** Returns deliveries whose time has come. Those without a failure go first. */
  due(id: number, nowMs: number, limit: number): Delivery[] {
    const sql = `SELECT event_id AS eventId, message_id AS messageId, body, failures FROM webhook_deliveries
      WHERE webhook_id = ? AND due_ms <= ? ORDER BY due_ms, event_id LIMIT ?`;
    return this.#database.all<Delivery>(sql, id, nowMs, limit);
  }

  acknowledged(id: number, eventId: number, nowMs: number): void {
    this.#database.run('DELETE FROM webhook_deliveries WHERE webhook_id = ? AND event_id = ?', id, eventId);
    const sql = `UPDATE webhooks SET delivered = delivered + 1, delivered_ms = ?,
      last_error = (SELECT last_error FROM webhook_deliveries WHERE webhook_id = webhooks.id LIMIT 1) WHERE id = ?`;
    this.#database.run(sql, nowMs, id);
  }

  failed(id: number, eventId: number, error: string, dueMs: number): void {
    const sql =
      'UPDATE webhook_deliveries SET failures = failures + 1, due_ms = ? WHERE webhook_id = ? AND event_id = ?';
    this.#database.run(sql, dueMs, id, eventId);
    this.#database.run('UPDATE webhooks SET last_error = ? WHERE id = ?', `event ${eventId}: ${error}`, id);
  }

  /** Makes the oldest deliveries due, and begins their backoff again. */
  resetBackoff(id: number, nowMs: number, limit: number): void {
    const sql = `UPDATE webhook_deliveries SET failures = 0, due_ms = MIN(due_ms, ?)
      WHERE rowid IN (SELECT rowid FROM webhook_deliveries WHERE webhook_id = ? ORDER BY event_id LIMIT ?)`;
    this.#database.run(sql, nowMs, id, limit);
  }

  countDeliveries(id: number): number {
    return this.#ofDeliveries('COUNT(*)', id) ?? 0;
  }

  nextDueMs(id: number): number | undefined {
    return this.#ofDeliveries('MIN(due_ms)', id);
  }

  /** Returns the time of the first attempt of the delivery that has waited longest. */
  waitingSinceMs(id: number): number | undefined {
    return this.#ofDeliveries('MIN(created_ms)', id);
  }

  #ofDeliveries(aggregate: string, id: number): number | undefined {
    const sql = `SELECT ${aggregate} AS value FROM webhook_deliveries WHERE webhook_id = ?`;
    return this.#database.get<{ value: number | null }>(sql, id)?.value ?? undefined;
  }
}
