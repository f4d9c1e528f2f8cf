import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { sumForLimit, type AmountColumn } from '../../../common/storage/limit-sum.ts';
import { ALLOWANCE_MS, type Standing } from './allowance-terms.ts';
import type { Buyer } from './purchases.ts';

const AMOUNTS: AmountColumn = { table: 'allowances', key: 'id', column: 'amount_msat' };

/**
 * An allowance reserves part of a client's daily budget, either for payments over a stream channel or for a stream
 * channel's fees.
 */
export interface AllowanceRecord extends Buyer {
  readonly id: string;
  readonly amountMsat: Msat;
  readonly channel?: string | undefined;
  readonly standing?: Standing | undefined;
}

/**
 * Stores allowances: the amounts that clients may spend through stream channels. The node does not see the individual
 * payments in those channels. To enforce the daily limits, we therefore treat each allowance as if its full amount were
 * spent at its expiry time.
 */
export class Allowances {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the amount of an allowance, or 0 if the allowance does not exist yet. */
  amountOf(tokenId: number | undefined, id: string): Msat {
    const sql = 'SELECT amount_msat FROM allowances WHERE token_id = ? AND id = ?';
    return this.#database.get<{ amount_msat: Msat }>(sql, keyOf(tokenId), id)?.amount_msat ?? 0n;
  }

  /**
   * Returns the total that an API token has reserved for stream channels. Only allowances that expire after `sinceMs`
   * are included. Pass `host` to restrict the total to one host.
   */
  since(tokenId: number | undefined, sinceMs: number, host?: string): Msat {
    const rows = 'token_id = ? AND until_ms > ? AND host = COALESCE(?, host)';
    return sumForLimit(this.#database, AMOUNTS, rows, keyOf(tokenId), sinceMs, host);
  }

  /**
   * Returns the running payment totals of the stream channel `channel`, as reported by the paying clients that use this
   * API token. If there are several reports, we use the one with the highest `totalMsat`. Returns undefined if there is
   * no report.
   */
  standingOf(tokenId: number | undefined, channel: string): Standing | undefined {
    const row = this.#database.get<{ total_msat: Msat; spent_msat: Msat; unserved_msat: Msat }>(
      `SELECT total_msat, spent_msat, unserved_msat FROM allowances
         WHERE token_id = ? AND channel = ? AND total_msat IS NOT NULL ORDER BY total_msat DESC, rowid DESC LIMIT 1`,
      keyOf(tokenId),
      channel,
    );
    return row && { totalMsat: row.total_msat, spentMsat: row.spent_msat, unservedMsat: row.unserved_msat };
  }

  /**
   * Inserts or updates an allowance (a budget reservation for stream channels). An existing allowance keeps its host,
   * channel and expiry.
   */
  set({ tokenId, id, host, amountMsat, channel, standing }: AllowanceRecord, nowMs: number): void {
    this.#database.run(
      `INSERT INTO allowances (token_id, id, host, channel, amount_msat, until_ms, total_msat, spent_msat, unserved_msat)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)
         ON CONFLICT DO UPDATE SET amount_msat = excluded.amount_msat,
           total_msat = COALESCE(excluded.total_msat, total_msat), spent_msat = COALESCE(excluded.spent_msat, spent_msat),
           unserved_msat = COALESCE(excluded.unserved_msat, unserved_msat)`,
      keyOf(tokenId),
      id,
      host,
      channel,
      amountMsat,
      nowMs + ALLOWANCE_MS,
      standing?.totalMsat,
      standing?.spentMsat,
      standing?.unservedMsat,
    );
  }

  /** Deletes the allowances (budget reservations for stream channels) that expired at or before `sinceMs`. */
  forget(sinceMs: number): void {
    this.#database.run('DELETE FROM allowances WHERE until_ms <= ?', sinceMs);
  }
}

/**
 * The full-access token has no id, so we store -1. NULL would not work, because a UNIQUE constraint in SQLite treats
 * all NULLs as distinct.
 */
const keyOf = (tokenId: number | undefined): number => tokenId ?? -1;
