import type { Msat } from '../../../protocols/units.ts';
import type { Database } from '../../common/storage/database.ts';
import { Archived } from './archived.ts';

/** The payments of a token that ended after `sinceMs` have taken this from its budget. */
interface Window {
  readonly sinceMs: number;
  chargedMsat: Msat;
}

/** A window that was not read for so long is added up anew, since the payments that have left it may be archived. */
const LONGEST_SLIDE_MS = 3_600_000;

/**
 * Adds up what finished payments take from the budgets of tokens. Each payment of a token asks for that sum, so it is
 * kept as a sliding window: only the payments that have left the window since are read.
 */
export class TokenCharges {
  readonly #database: Database;
  readonly #windows = new Map<number, Window>();

  constructor(database: Database) {
    this.#database = database;
  }

  /** Returns what the payments of a token that ended after `sinceMs` take from its budget. */
  since(tokenId: number, sinceMs: number): Msat {
    const last = this.#windows.get(tokenId);
    const chargedMsat =
      last === undefined || sinceMs < last.sinceMs || sinceMs - last.sinceMs > LONGEST_SLIDE_MS
        ? this.#between(tokenId, sinceMs, Number.MAX_SAFE_INTEGER)
        : last.chargedMsat - this.#between(tokenId, last.sinceMs, sinceMs);
    this.#windows.set(tokenId, { sinceMs, chargedMsat });
    return chargedMsat;
  }

  /** Counts a payment whose end is being written. Only a failed one, which took nothing, can end a second time. */
  add(tokenId: number, finishedAtMs: number, chargedMsat: Msat): void {
    const window = this.#windows.get(tokenId);
    if (window !== undefined && finishedAtMs > window.sinceMs) window.chargedMsat += chargedMsat;
  }

  /** Forgets the sums, since they may count payments of a turn that was discarded. */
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
    // Only a budget in total reaches back to archived payments.
    const isTotal = afterMs === 0 && untilMs > 0;
    const archivedMsat = isTotal ? new Archived(this.#database).total('charges', tokenId).amountMsat : 0n;
    return (sums?.charged_msat ?? 0n) + archivedMsat;
  }
}
