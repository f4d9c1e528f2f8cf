import type { TurnWrites } from './turn-writes.ts';

const KINDS = ['payments', 'fees', 'forwards', 'splits', 'channels', 'peer_channels'] as const;
/** Channels are counted one by one, and the others in msat. */
export type UsageKind = (typeof KINDS)[number];

const PERIOD_MS = 10 * 60_000;
/** A charge counts for the rest of its period and for this many more, so for at least 24 hours. */
const PERIODS = 144;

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
  charge(kind: UsageKind, amount: bigint): () => void {
    const period = this.#period;
    if (!this.#charges[kind].has(period))
      for (const old of this.#charges[kind].keys()) if (old < period - PERIODS) this.#delete(kind, old);
    this.#add(kind, period, amount);
    return () => void (this.#charges[kind].has(period) && this.#add(kind, period, -amount));
  }

  load(): void {
    this.#charges = emptyCharges();
    type Row = { readonly kind: UsageKind; readonly period: number; readonly amount_msat: bigint };
    for (const row of this.#writes.database.all<Row>('SELECT * FROM signer_usage'))
      this.#charges[row.kind].set(row.period, row.amount_msat);
  }

  get #period(): number {
    return Math.floor(this.#now() / PERIOD_MS);
  }

  /** A charge in the future was made while the clock was wrong. It counts for a day from now, not until that date. */
  #correctDates(kind: UsageKind): void {
    const present = this.#period;
    for (const [period, amount] of this.#charges[kind]) {
      if (period <= present) continue;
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
