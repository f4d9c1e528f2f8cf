import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';
import { Archived } from '../storage/archived.ts';
import { costOfPayments } from '../storage/payment-costs.ts';

/** The total cost of all payments that one API token completed after `sinceMs`. */
interface Window {
  readonly sinceMs: number;
  chargedMsat: Msat;
}

/**
 * The furthest that a budget's time window may slide in one incremental update. Such an update subtracts the payments
 * that have left the window from the API token's cached spending total. If the window has moved further, those payments
 * may already be archived, so we recompute the total from scratch.
 */
const LONGEST_SLIDE_MS = 3_600_000;
/** An HTLC expires within 2,016 blocks. */
const LONGEST_FLIGHT_MS = 14 * 86_400_000;

/**
 * Sums the cost of completed payments per API token. Every payment needs this sum for its budget check, so we cache the
 * sum for a sliding time window. When the window moves forward, we read only the payments that have dropped out of it,
 * and subtract their cost from the cached sum.
 */
export class TokenCharges {
  readonly #database: Database;
  readonly #windows = new Map<number, Window>();

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns the total cost of all payments that the API token completed after `sinceMs`. */
  since(tokenId: number, sinceMs: number): Msat {
    const last = this.#windows.get(tokenId);
    const chargedMsat =
      last === undefined || sinceMs < last.sinceMs || sinceMs - last.sinceMs > LONGEST_SLIDE_MS
        ? this.#between(tokenId, sinceMs, Number.MAX_SAFE_INTEGER)
        : last.chargedMsat - this.#between(tokenId, last.sinceMs, sinceMs);
    this.#windows.set(tokenId, { sinceMs, chargedMsat });
    // A damaged time would take a payment out of every window.
    const undated = 'token_id = ? AND finished_ms < 0 AND created_ms > ?';
    return chargedMsat + costOfPayments(this.#database, 'charged_msat', undated, tokenId, sinceMs - LONGEST_FLIGHT_MS);
  }

  /**
   * Adds the cost of a completed payment to the token's cached sum. A payment that fails and is then retried completes
   * more than once. Its cost is still counted only once, because a failed payment costs 0.
   */
  add(tokenId: number, finishedAtMs: number, chargedMsat: Msat): void {
    const window = this.#windows.get(tokenId);
    if (window !== undefined && finishedAtMs > window.sinceMs) window.chargedMsat += chargedMsat;
  }

  /**
   * Clears the cached sums. Call this after a turn is discarded, since the sums may include payments that were rolled
   * back.
   */
  reset(): void {
    this.#windows.clear();
  }

  #between(tokenId: number, afterMs: number, untilMs: number): Msat {
    const rows = 'token_id = ? AND finished_ms > ? AND finished_ms <= ?';
    const chargedMsat = costOfPayments(this.#database, 'charged_msat', rows, tokenId, afterMs, untilMs);
    // Add the archived payments only for a lifetime budget (the period `total`), whose window starts at time 0.
    const isTotal = afterMs === 0 && untilMs > 0;
    const archivedMsat = isTotal ? new Archived(this.#database).total('charges', tokenId).amountMsat : 0n;
    return chargedMsat + archivedMsat;
  }
}
