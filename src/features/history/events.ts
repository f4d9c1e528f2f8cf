/** Moves the oldest events of the feed to the archive. */
import { hexOf } from '../../../protocols/hex.ts';
import { feedEvents } from '../../api/answers/events/feed-events.ts';
import { feedEvent } from '../../api/contract/feed.ts';
import type { Database } from '../../common/storage/database.ts';
import { hasType, type FeedEntry } from '../../lightning/feed/money-feed.ts';
import type { Node } from '../../node/node.ts';
import { TURN_MS } from '../accounting/htlc-bookings.ts';
import { WebhookStore } from '../webhooks/webhook-store.ts';
import { lineOf, PORTION_ROWS, type Line, type Portion } from './archive.ts';

/** The feed stays without a gap, so this ends at the first event that is too new, or that a webhook has yet to take. */
export function* eventPortions(node: Node, beforeMs: number): Generator<Portion> {
  const { moneyFeed, options } = node;
  const eventsOf = feedEvents(node);
  function lineOfEntry(entry: FeedEntry): Line {
    const { id, type, timeMs, subject, snapshot } = entry;
    const head = { type: 'event', id: String(id), timeMs } as const;
    const [event] = snapshot === undefined ? [] : eventsOf([entry]);
    if (event !== undefined) return lineOf(head, feedEvent, event);
    // The payment or invoice gets a line of its own, and a copy would double the archive. The feed must stay without a
    // gap, so a damaged event leaves too, and its line keeps the stored text.
    const data = snapshot === undefined ? { paymentHash: hexOf(subject) } : { damaged: snapshot };
    return { data: { id, type, timestamp: new Date(timeMs).toISOString(), data }, ...head };
  }
  for (;;) {
    const webhooks = new WebhookStore(options.database).all();
    const stays = ({ id, type, timeMs }: FeedEntry): boolean =>
      timeMs >= beforeMs || webhooks.some((webhook) => webhook.cursor < id && hasType(webhook, type));
    const oldest = moneyFeed.oldest(PORTION_ROWS);
    const first = oldest.findIndex(stays);
    const entries = first === -1 ? oldest : oldest.slice(0, first);
    if (entries.length === 0) return;
    yield { lines: entries.map(lineOfEntry), commit: () => moneyFeed.removeOldest(entries) };
  }
}

const ROWS_AT_ONCE = 20_000;

/**
 * Returns the time from which the feed needs payments and invoices, since their events have no copy of them. It reads
 * all events: after a clock was set back, the first one is not the oldest.
 */
export async function oldestSubjectMs(database: Database, pause: () => Promise<void>): Promise<number> {
  const sql = `SELECT MAX(id) AS id, MIN(time_ms) FILTER (WHERE snapshot IS NULL) AS time_ms, COUNT(*) AS total
    FROM (SELECT id, time_ms, snapshot FROM feed_events WHERE id > ? ORDER BY id LIMIT ${ROWS_AT_ONCE})`;
  let oldestMs = Infinity;
  for (let after = 0; ; await pause()) {
    const row = database.get<{ id: number; time_ms: number | null; total: number }>(sql, after);
    oldestMs = Math.min(oldestMs, row?.time_ms ?? Infinity);
    if (row === undefined || row.total < ROWS_AT_ONCE) return oldestMs - TURN_MS;
    after = row.id;
  }
}
