import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { ALLOWANCE_MS, type Standing } from './allowance-terms.ts';
import type { Buyer } from './purchases.ts';

/** A part of a day's budget that a program may sign in a stream channel, or that the fees of a channel take. */
export interface AllowanceRecord extends Buyer {
  readonly id: string;
  readonly amountMsat: Msat;
  readonly channel?: string | undefined;
  readonly standing?: Standing | undefined;
}

/**
 * Keeps what programs may pay through stream channels. The node sees none of these payments, so an allowance counts as
 * spent, from the last moment at which it can be used.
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

  /** Adds up a token's allowances that could be used after `sinceMs`. With `host`, only those for that host count. */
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

  /** Returns how far the programs with this token have come in a channel, if one has said so. */
  standingOf(tokenId: number | undefined, channel: string): Standing | undefined {
    const row = this.#database.get<{ total_msat: Msat; spent_msat: Msat; unserved_msat: Msat }>(
      `SELECT total_msat, spent_msat, unserved_msat FROM allowances
         WHERE token_id = ? AND channel = ? AND total_msat IS NOT NULL ORDER BY total_msat DESC, rowid DESC LIMIT 1`,
      keyOf(tokenId),
      channel,
    );
    return row && { totalMsat: row.total_msat, spentMsat: row.spent_msat, unservedMsat: row.unserved_msat };
  }

  /** Writes an allowance. One that is known keeps its host, channel and time. */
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

  /** Deletes the allowances that could not be used after this time. */
  forget(sinceMs: number): void {
    this.#database.run('DELETE FROM allowances WHERE until_ms <= ?', sinceMs);
  }
}

/** SQLite takes no two NULLs for equal, so the token that may do all has a number here. */
const keyOf = (tokenId: number | undefined): number => tokenId ?? -1;
