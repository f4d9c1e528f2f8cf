/** Defines the lines of the archive, and the portions in which they leave the database. */
import type { z } from 'zod';
import { outputJson } from '../../api/output-json.ts';

export const MONTH = /^\d{4}-\d\d$/;

/** A line whose time is damaged goes to the file `0000-00`, so that it blocks no other. */
export const knownMonth = (month: string): string => (MONTH.test(month) ? month : '0000-00');

export interface ArchiveFiles {
  /** Adds text to the file of a month, such as `2026-03`. Once this returns, the text is on the disk. */
  append(month: string, text: string): void;
  /**
   * Checks the files that have had additions, and rebuilds the damaged ones. Otherwise `zcat` would stop at the damage,
   * and never show the additions.
   */
  repair?(signal: AbortSignal, onRepair: (month: string, message: string) => void): Promise<void>;
}

export interface Line {
  readonly type: 'entry' | 'event' | 'invoice' | 'payment' | 'purchase' | 'forward' | 'sale' | 'metadata';
  /** A line that is written again after a crash has the same type and id. */
  readonly id: string;
  /** The time at which the record ended. It chooses the file. */
  readonly timeMs: number;
  readonly data: unknown;
}

/** A portion is read, written and removed without a turn in between, so its rows cannot change meanwhile. */
export interface Portion {
  readonly lines: readonly Line[];
  /** Runs in a transaction, once the lines are on the disk. A standby repeats its statements. */
  commit(): void;
}

/** A portion has at most so many records, and takes about as long as a busy turn. */
export const PORTION_ROWS = 100;

/** Makes the line of a record, whose data is what the API would answer. */
export const lineOf = (head: Omit<Line, 'data'>, schema: z.ZodType, view: unknown): Line => ({
  data: outputJson(schema, view),
  ...head,
});

/** Returns the text of the lines for each month. */
export function textsByMonth(lines: readonly Line[]): ReadonlyMap<string, string> {
  const months = new Map<string, string>();
  for (const { type, id, timeMs, data } of lines) {
    const month = knownMonth(new Date(timeMs).toISOString().slice(0, 'YYYY-MM'.length));
    months.set(month, `${months.get(month) ?? ''}${JSON.stringify({ type, id, data })}\n`);
  }
  return months;
}
