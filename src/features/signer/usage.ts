import { maxOf } from '../../../protocols/units.ts';
import type { TurnWrites } from './turn-writes.ts';

const KINDS = ['payments', 'fees', 'forwards', 'splits', 'channels', 'peer_channels'] as const;
/** Channels are counted one by one, and the others in msat. */
export type UsageKind = (typeof KINDS)[number];

const PERIOD_MS = 10 * 60_000;
/** A charge counts for the rest of its period and for this many more, so for at least 24 hours. */
const PERIODS = 144;

/** What a damaged amount counts for. It exceeds every limit, and a sum of many still fits into a column. */
export const UNKNOWN_USAGE: bigint = 1n << 56n;

export const orUnknown = (amount: bigint): bigint => (amount < 0n ? UNKNOWN_USAGE : amount);

/** Counts what the daily limits were charged in the last 24 hours. */
export class Usage {
  readonly #writes: TurnWrites;
  readonly #now: () => number;
  #charges = emptyCharges();

  constructor(writes: TurnWrites, now: () => number) {
    this.#writes = writes;
    this.#now = now;
  }

  used(kind: UsageKind): bigint {
    this.#correctDates(kind);
    const first = this.#period - PERIODS;
    let total = 0n;
    for (const [period, amount] of this.#charges[kind]) if (period >= first) total += amount;
    return total;
  }

  /** Adds to the present period. Returns a function that takes the charge back, within a later turn. */
  charge(kind: UsageKind, given: bigint): () => void {
    const [period, amount] = [this.#period, orUnknown(given)];
    if (!this.#charges[kind].has(period))
      for (const old of this.#charges[kind].keys()) if (old < period - PERIODS) this.#delete(kind, old);
    this.#add(kind, period, amount);
    return () => void (this.#charges[kind].has(period) && this.#add(kind, period, -amount));
  }

  load(): void {
    this.#charges = emptyCharges();
    type Row = { readonly kind: UsageKind; readonly period: number; readonly amount_msat: bigint };
    const rows = this.#writes.database.all<Row>('SELECT * FROM signer_usage');
    // The budget for splits stays open, since the signer needs it to enforce HTLCs.
    for (const { kind, period, amount_msat: amount } of rows.filter((row) => KINDS.includes(row.kind)))
      this.#charges[kind].set(period, kind === 'splits' ? maxOf(amount, 0n) : orUnknown(amount));
    for (const { period } of rows.filter((row) => !KINDS.includes(row.kind)))
      for (const kind of KINDS) if (kind !== 'splits') this.#charges[kind].set(period, UNKNOWN_USAGE);
  }

  get #period(): number {
    return Math.floor(this.#now() / PERIOD_MS);
  }

  /**
   * A charge in the future was made while the clock was wrong, and one before 1970 is damaged. Both count for a day from
   * now.
   */
  #correctDates(kind: UsageKind): void {
    const present = this.#period;
    for (const [period, amount] of this.#charges[kind]) {
      if (period >= 0 && period <= present) continue;
      this.#delete(kind, period);
      this.#add(kind, present, amount);
    }
  }

  #add(kind: UsageKind, period: number, amount: bigint): void {
    const total = (this.#charges[kind].get(period) ?? 0n) + amount;
    this.#charges[kind].set(period, total);
    this.#writes.run(`${kind} ${period}`, 'INSERT OR REPLACE INTO signer_usage VALUES (?, ?, ?)', kind, period, total);
  }

  #delete(kind: UsageKind, period: number): void {
    this.#charges[kind].delete(period);
    this.#writes.run(`${kind} ${period}`, 'DELETE FROM signer_usage WHERE kind = ? AND period = ?', kind, period);
  }
}

type Charges = Record<UsageKind, Map<number, bigint>>;

const emptyCharges = (): Charges => Object.fromEntries(KINDS.map((kind) => [kind, new Map()])) as Charges;
