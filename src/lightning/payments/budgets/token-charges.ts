import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { Archived } from '../storage/archived.ts';

/** The total cost of a token's payments that completed after `sinceMs`. */
interface Window {
  readonly sinceMs: number;
  chargedMsat: Msat;
}

/**
 * If the window has moved by more than this, we recompute its sum from scratch. An incremental update must read the
 * payments that have left the window. After a long gap, those payments may already have been archived.
 */
const LONGEST_SLIDE_MS = 3_600_000;

/**
 * Sums the cost of completed payments per token. Every payment needs this sum for its budget check, so the sum is
 * cached as a sliding window. Each call reads only the payments that left the window since the previous call.
 */
export class TokenCharges {
  readonly #database: Database;
  readonly #windows = new Map<number, Window>();

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the total cost of a token's payments that completed after `sinceMs`. */
  since(tokenId: number, sinceMs: number): Msat {
    const last = this.#windows.get(tokenId);
    const chargedMsat =
      last === undefined || sinceMs < last.sinceMs || sinceMs - last.sinceMs > LONGEST_SLIDE_MS
        ? this.#between(tokenId, sinceMs, Number.MAX_SAFE_INTEGER)
        : last.chargedMsat - this.#between(tokenId, last.sinceMs, sinceMs);
    this.#windows.set(tokenId, { sinceMs, chargedMsat });
    return chargedMsat;
  }

  /**
   * Adds the cost of a completed payment to the cached sum. A payment can complete a second time only after it has
   * failed. A failed payment costs 0, so no cost is counted twice.
   */
  add(tokenId: number, finishedAtMs: number, chargedMsat: Msat): void {
    const window = this.#windows.get(tokenId);
    if (window !== undefined && finishedAtMs > window.sinceMs) window.chargedMsat += chargedMsat;
  }

  /** Clears the cached sums. After a turn is discarded, they may include payments that were rolled back. */
  reset(): void {
    this.#windows.clear();
  }

  #between(tokenId: number, afterMs: number, untilMs: number): Msat {
    const sums = this.#database.get<{ charged_msat: Msat | null }>(
      'SELECT SUM(charged_msat) AS charged_msat FROM payments WHERE token_id = ? AND finished_ms > ? AND finished_ms <= ?',
      tokenId,
      afterMs,
      untilMs,
    );
    // Only a lifetime (`total`) budget includes archived payments.
    const isTotal = afterMs === 0 && untilMs > 0;
    const archivedMsat = isTotal ? new Archived(this.#database).total('charges', tokenId).amountMsat : 0n;
    return (sums?.charged_msat ?? 0n) + archivedMsat;
  }
}
