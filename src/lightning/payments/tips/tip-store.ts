import { LONGEST_WAIT_MINUTES, type TipState } from '../../../../machines/tip/tip.machine.ts';
import type { TipData } from '../../../../machines/tip/tip.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { Database, Migration } from '../../../common/storage/database.ts';
import { isNodeId, RowReader, SkippedRowids } from '../../../common/storage/row-reader.ts';
import type { TipSubject } from './podcast-record.ts';

export const tipMigrations: readonly Migration[] = [
  {
    name: 'tips',
    sql: `
          CREATE TABLE tips (
            tip INTEGER PRIMARY KEY,
            payee TEXT NOT NULL,
            subject TEXT NOT NULL,
            ts INTEGER,
            owed_msat INTEGER NOT NULL,
            owed_total_msat INTEGER NOT NULL,
            -- The payment in flight, and its part of the two sums.
            sent_hash BLOB,
            sent_msat INTEGER NOT NULL DEFAULT 0,
            sent_total_msat INTEGER NOT NULL DEFAULT 0,
            due_ms INTEGER NOT NULL,
            tries INTEGER NOT NULL DEFAULT 0,
            problem TEXT,
            UNIQUE (payee, subject)
          ) STRICT;
          CREATE INDEX tips_due ON tips (due_ms);
        `,
  },
];

/** The amount that we owe to one payee for one subject (such as a podcast episode), and our progress in paying it. */
export interface Tip extends TipData {
  readonly id: number;
  readonly nodeId: NodeId;
  readonly subject: TipSubject;
  readonly ts: number | undefined;
  readonly state: TipState;
  /** When we next try to pay the tip, or check on its payment. */
  readonly dueMs: number;
}

interface TipRow {
  readonly tip: number;
  readonly payee: NodeId;
  readonly subject: string;
  readonly ts: number | null;
  readonly owed_msat: Msat;
  readonly owed_total_msat: Msat;
  readonly sent_hash: Uint8Array | null;
  readonly sent_msat: Msat;
  readonly sent_total_msat: Msat;
  readonly due_ms: number;
  readonly tries: number;
  readonly problem: string | null;
}

/**
 * Stores pending tips. Amounts are updated by increments, so several changes in one turn do not overwrite each other.
 */
export class TipStore {
  readonly #database: Database;
  readonly #skipped = new SkippedRowids();

  constructor(database: Database) {
    this.#database = database;
    database.migrate('tips', tipMigrations);
  }

  all(): Tip[] {
    return tipRows.all(this.#database, this.#database.all('SELECT * FROM tips ORDER BY tip'));
  }

  /** Returns up to `limit` tips that are due, most overdue first. */
  due(nowMs: number, limit: number): Tip[] {
    const rows = this.#database.all<TipRow & { position: number }>(
      `SELECT tip AS position, * FROM tips WHERE ${SkippedRowids.NOT_SKIPPED} AND (due_ms <= ? OR due_ms > ?)
         ORDER BY due_ms, tip LIMIT ?`,
      this.#skipped.parameter,
      nowMs,
      latestDueMs(nowMs),
      limit,
    );
    return this.#skipped.read(this.#database, tipRows, rows);
  }

  nextDueMs(nowMs: number): number | undefined {
    const row = this.#database.get<{ next: number | null }>(
      `SELECT MIN(CASE WHEN due_ms > ? THEN ? ELSE due_ms END) AS next FROM tips WHERE ${SkippedRowids.NOT_SKIPPED}`,
      latestDueMs(nowMs),
      nowMs,
      this.#skipped.parameter,
    );
    return row?.next ?? undefined;
  }

  /** Increases the amount owed to a payee. */
  add(tip: Pick<Tip, 'nodeId' | 'subject' | 'ts' | 'owedMsat' | 'owedTotalMsat' | 'dueMs'>): void {
    this.#database.run(
      `INSERT INTO tips (payee, subject, ts, owed_msat, owed_total_msat, due_ms) VALUES (?, ?, ?, ?, ?, ?)
       ON CONFLICT (payee, subject) DO UPDATE SET ts = COALESCE(excluded.ts, ts),
         owed_msat = owed_msat + excluded.owed_msat, owed_total_msat = owed_total_msat + excluded.owed_total_msat,
         due_ms = MIN(due_ms, excluded.due_ms)`,
      tip.nodeId,
      JSON.stringify(tip.subject),
      tip.ts,
      tip.owedMsat,
      tip.owedTotalMsat,
      tip.dueMs,
    );
  }

  /**
   * Saves a tip after its statechart has handled an event, and deletes the tip if we owe nothing more. We adjust the
   * stored amounts by the difference between `after` and `before`. Overwriting the amounts would be wrong, because
   * `add` may have increased them in the same turn.
   */
  update(before: Tip, after: Tip): void {
    this.#database.run(
      `UPDATE tips SET owed_msat = owed_msat + ?, owed_total_msat = owed_total_msat + ?, sent_hash = ?, sent_msat = ?,
         sent_total_msat = ?, due_ms = ?, tries = ?, problem = ? WHERE tip = ?`,
      after.owedMsat - before.owedMsat,
      after.owedTotalMsat - before.owedTotalMsat,
      after.sent?.paymentHash,
      after.sent?.amountMsat ?? 0n,
      after.sent?.totalMsat ?? 0n,
      after.dueMs,
      after.tries,
      after.problem,
      after.id,
    );
    this.#database.run('DELETE FROM tips WHERE tip = ? AND owed_msat = 0 AND sent_hash IS NULL', after.id);
  }

  /** Deletes the tips for a payee. */
  cancel(nodeId: NodeId): void {
    this.#database.run('DELETE FROM tips WHERE payee = ?', nodeId);
    this.#skipped.clear();
  }
}

/**
 * Returns the latest plausible due time for a tip. We never schedule a tip more than `LONGEST_WAIT_MINUTES` ahead. If a
 * stored due time is later than that, the system clock must have been set too far ahead when we scheduled the tip. We
 * treat such a tip as due now.
 */
const latestDueMs = (nowMs: number): number => nowMs + LONGEST_WAIT_MINUTES * 60_000;

/**
 * Decodes a tip's row. The row has no state column, because a stored tip is always `waiting` or `inFlight`, and
 * `sent_hash` tells these two states apart.
 */
const fromRow = (row: TipRow): Tip => ({
  id: row.tip,
  nodeId: row.payee,
  subject: JSON.parse(row.subject) as TipSubject,
  ts: row.ts ?? undefined,
  state: row.sent_hash === null ? 'waiting' : 'inFlight',
  owedMsat: row.owed_msat,
  owedTotalMsat: row.owed_total_msat,
  sent:
    row.sent_hash === null
      ? undefined
      : { paymentHash: row.sent_hash, amountMsat: row.sent_msat, totalMsat: row.sent_total_msat },
  dueMs: row.due_ms,
  tries: row.tries,
  problem: row.problem ?? undefined,
});

export const tipRows = new RowReader<TipRow, Tip>({
  table: 'tips',
  key: ['tip'],
  formats: { payee: isNodeId },
  decode: fromRow,
});
