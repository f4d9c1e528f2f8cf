import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { ALLOWANCE_MS, type Standing } from './allowance-terms.ts';
import type { Buyer } from './purchases.ts';

/**
 * An allowance reserves part of the daily budget, either for a client's stream channel payments or for a channel's
 * fees.
 */
export interface AllowanceRecord extends Buyer {
  readonly id: string;
  readonly amountMsat: Msat;
  readonly channel?: string | undefined;
  readonly standing?: Standing | undefined;
}

/**
 * Stores the amounts that clients may spend through stream channels. The node does not see these payments. It therefore
 * counts each allowance as if the whole amount were spent when the allowance expires.
 */
export class Allowances {
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns 0 for an allowance that is new. */
  amountOf(tokenId: number | undefined, id: string): Msat {
    const sql = 'SELECT amount_msat FROM allowances WHERE token_id = ? AND id = ?';
    return this.#database.get<{ amount_msat: Msat }>(sql, keyOf(tokenId), id)?.amount_msat ?? 0n;
  }

  /**
   * Adds up a token's allowances that could be used after `sinceMs`. If `host` is given, allowances for other hosts are
   * left out.
   */
  since(tokenId: number | undefined, sinceMs: number, host?: string): Msat {
    const row = this.#database.get<{ amount_msat: Msat }>(
      `SELECT COALESCE(SUM(amount_msat), 0) AS amount_msat FROM allowances
         WHERE token_id = ? AND until_ms > ? AND host = COALESCE(?, host)`,
      keyOf(tokenId),
      sinceMs,
      host,
    );
    return row?.amount_msat ?? 0n;
  }

  /** Returns the highest running totals that clients with this token have reported for a channel, if any. */
  standingOf(tokenId: number | undefined, channel: string): Standing | undefined {
    const row = this.#database.get<{ total_msat: Msat; spent_msat: Msat; unserved_msat: Msat }>(
      `SELECT total_msat, spent_msat, unserved_msat FROM allowances
         WHERE token_id = ? AND channel = ? AND total_msat IS NOT NULL ORDER BY total_msat DESC, rowid DESC LIMIT 1`,
      keyOf(tokenId),
      channel,
    );
    return row && { totalMsat: row.total_msat, spentMsat: row.spent_msat, unservedMsat: row.unserved_msat };
  }

  /** Inserts or updates an allowance. An update does not change its host, channel or expiry. */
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

  /** Deletes the allowances that expired at or before `sinceMs`. */
  forget(sinceMs: number): void {
    this.#database.run('DELETE FROM allowances WHERE until_ms <= ?', sinceMs);
  }
}

/** The full-access token is stored as -1, since a UNIQUE constraint in SQLite treats all NULLs as distinct. */
const keyOf = (tokenId: number | undefined): number => tokenId ?? -1;
