/** The signer's record of what it has signed and refused. Nothing in it comes from the node's word. */
import type { RequestOf } from '../../../protocols/signer/messages.ts';
import type { Msat } from '../../../protocols/units.ts';
import type { TurnWrites } from './turn-writes.ts';

export const LOG_KINDS = ['payment', 'paid', 'forward', 'open', 'close', 'withdrawal', 'refusal', 'owner'] as const;
export type LogKind = (typeof LOG_KINDS)[number];

export interface LogEntry {
  readonly id: number;
  readonly timeMs: number;
  readonly kind: LogKind;
  readonly channel: string | undefined;
  readonly amountMsat: Msat | undefined;
  readonly text: string;
}

type Details = Partial<Pick<LogEntry, 'channel' | 'amountMsat'>>;

/** The limit applies to each kind, so that a thief cannot push a withdrawal out by a flood of failed payments. */
const MAX_ENTRIES = 100_000;
/** A node repeats a refused request every few seconds. */
const REPEAT_MS = 60 * 60_000;
const MAX_REMEMBERED = 1_000;

export class SignerLog {
  readonly #writes: TurnWrites;
  readonly #now: () => number;
  readonly #refusedMs = new Map<string, number>();
  #numAdded = 0;

  constructor(writes: TurnWrites, now: () => number) {
    this.#writes = writes;
    this.#now = now;
  }

  /** Call this within the turn that signs, so that no signature leaves without its entry. */
  add(kind: LogKind, text: string, { channel, amountMsat }: Details = {}): void {
    const [{ database }, timeMs] = [this.#writes, this.#now()];
    this.#writes.call(`log ${this.#numAdded++}`, () => {
      const last = 'SELECT MAX(position) AS position FROM signer_log WHERE kind = ?';
      const position = (database.get<{ position: number | null }>(last, kind)?.position ?? 0) + 1;
      const sql = 'INSERT INTO signer_log VALUES (NULL, ?, ?, ?, ?, ?, ?)';
      database.run(sql, kind, position, timeMs, channel, amountMsat, text);
      if (position > MAX_ENTRIES)
        database.run('DELETE FROM signer_log WHERE kind = ? AND position <= ?', kind, position - MAX_ENTRIES);
    });
  }

  /** Adds a refusal, unless it repeats a recent one. */
  refused(text: string, channel: string | undefined): void {
    const key = `${channel} ${text}`;
    if (Math.abs(this.#now() - (this.#refusedMs.get(key) ?? -Infinity)) < REPEAT_MS) return;
    if (this.#refusedMs.size >= MAX_REMEMBERED) this.#refusedMs.clear();
    this.#refusedMs.set(key, this.#now());
    this.add('refusal', text, { channel });
  }

  /** Returns the latest entries first. */
  list({ kind, beforeId, limit }: Omit<RequestOf<'log'>, 'type'>): LogEntry[] {
    const [condition, order] = kind === undefined ? ['? IS NULL', 'id'] : ['kind = ?', 'position'];
    const sql = `SELECT * FROM signer_log WHERE ${condition} AND id < ? ORDER BY ${order} DESC LIMIT ?`;
    return this.#writes.database.all<Row>(sql, kind, Number(beforeId ?? Number.MAX_SAFE_INTEGER), limit).map((row) => ({
      id: row.id,
      timeMs: row.time_ms,
      kind: row.kind,
      channel: row.channel ?? undefined,
      amountMsat: row.amount_msat ?? undefined,
      text: row.text,
    }));
  }
}

interface Row extends Pick<LogEntry, 'id' | 'kind' | 'text'> {
  readonly time_ms: number;
  readonly channel: string | null;
  readonly amount_msat: Msat | null;
}
