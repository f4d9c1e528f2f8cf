import { parseJson } from '../../../protocols/json.ts';
import { feedTypes, type FeedType } from '../../api/contract/feed.ts';
import { InvalidValue } from '../../common/storage/damaged-rows.ts';
import type { Database } from '../../common/storage/database.ts';
import { isSigned, RowReader, SkippedRowids } from '../../common/storage/row-reader.ts';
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

const LAST_EVENT = `MAX(${['feed_events', 'feed_expiries', 'feed_archived'].map((table) => `(SELECT IFNULL(MAX(id), 0) FROM ${table})`).join()})`;

/** A flipped bit can push an event's id beyond 2^53, which would fail the whole query. As a REAL, it fails only its row. */
export const webhookRows = new RowReader<WebhookRow & { readonly last_event: number }, Webhook>({
  table: 'webhooks',
  key: ['id'],
  columns: `id, url, types, secret, created_ms, cursor * 1.0 AS cursor, delivered, delivered_ms, last_error,
    ${LAST_EVENT} * 1.0 AS last_event`,
  formats: { url: (url: string) => /^https?:/i.test(url) && URL.canParse(url), last_event: isSigned },
  decode(row) {
    const types = row.types === null ? undefined : (JSON.parse(row.types) as FeedType[]);
    // In both cases the receiver would get no events, and nothing would fail.
    if (types?.every((type) => feedTypes.includes(type)) === false) throw new InvalidValue('it has an unknown type');
    if (row.cursor > row.last_event) throw new InvalidValue('its cursor is beyond the end of the feed');
    return {
      id: row.id,
      url: row.url,
      types,
      secret: row.secret,
      createdMs: row.created_ms,
      cursor: row.cursor,
      delivered: row.delivered,
      deliveredMs: row.delivered_ms ?? undefined,
      lastError: row.last_error ?? undefined,
    };
  },
});

export const deliveryRows = new RowReader<
  Delivery & { readonly webhook_id: number; readonly position: number },
  Delivery
>({
  table: 'webhook_deliveries',
  key: ['webhook_id', 'position'],
  columns: 'rowid AS position, webhook_id, event_id * 1.0 AS eventId, message_id AS messageId, body, failures',
  formats: { messageId: (id: string) => /^\w+$/.test(id), body: (body: string) => parseJson(body) !== undefined },
  decode: ({ eventId, messageId, body, failures }) => ({ eventId, messageId, body, failures }),
});

/** Keeps the rows of webhooks and their deliveries. A write for a webhook that was deleted meanwhile does nothing. */
export class WebhookStore {
  readonly #database: Database;
  readonly #skipped = new SkippedRowids();

  constructor(database: Database) {
    this.#database = database;
  }

  all(): Webhook[] {
    const sql = `SELECT ${webhookRows.columns} FROM webhooks ORDER BY id`;
    return webhookRows.all(this.#database, this.#database.all(sql));
  }

  /** Adds a webhook. If one has the URL already, only its types change. */
  put({ url, types, secret, createdMs, cursor }: NewWebhook): void {
    const list = types && JSON.stringify(types);
    this.#skipped.clear();
    // The new webhook replaces a damaged one with its URL.
    if (this.all().every((webhook) => webhook.url !== url))
      this.#database.run('DELETE FROM webhooks WHERE url = ?', url);
    if (this.#database.run('UPDATE webhooks SET types = ? WHERE url = ?', list, url).changes > 0) return;
    const sql = 'INSERT INTO webhooks (url, types, secret, created_ms, cursor) VALUES (?, ?, ?, ?, ?)';
    this.#database.run(sql, url, list, secret, createdMs, cursor);
  }

  delete(id: number): void {
    this.#database.run('DELETE FROM webhooks WHERE id = ?', id);
    this.#skipped.clear();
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
    const sql = `SELECT ${deliveryRows.columns} FROM webhook_deliveries
      WHERE webhook_id = ? AND ${SkippedRowids.NOT_SKIPPED} AND due_ms <= ? ORDER BY due_ms, event_id LIMIT ?`;
    const { parameter } = this.#skipped;
    return this.#skipped.read(this.#database, deliveryRows, this.#database.all(sql, id, parameter, nowMs, limit));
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
    // A replay can then make a damaged delivery again from the feed.
    this.#database.run(
      `DELETE FROM webhook_deliveries WHERE webhook_id = ? AND NOT ${SkippedRowids.NOT_SKIPPED}`,
      id,
      this.#skipped.parameter,
    );
    this.#skipped.clear();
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
    const sql = `SELECT ${aggregate} AS value FROM webhook_deliveries WHERE webhook_id = ? AND ${SkippedRowids.NOT_SKIPPED}`;
    return this.#database.get<{ value: number | null }>(sql, id, this.#skipped.parameter)?.value ?? undefined;
  }
}
