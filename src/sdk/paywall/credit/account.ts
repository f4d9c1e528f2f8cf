import { authorize, freeMsatOf, release, reserve, settle, type Meter } from '../../../../machines/credit/meter.ts';
import type { Msat } from '../../../../protocols/units.ts';
import type { Database } from '../../../common/storage/database.ts';

/**
 * What a payer may spend at this paywall, in memory: a credit or a stream channel. With a folder, only the memory knows
 * what is reserved, and a crash frees it. With PostgreSQL, this is what the database said last.
 */
export abstract class Account {
  /** In hex. The requests that are kept for repetitions name their account by it. */
  readonly id: string;
  #meter: Meter;
  #users = 0;
  readonly #waiting = new Set<() => void>();

  constructor(id: string, meter: Meter) {
    this.id = id;
    this.#meter = meter;
  }

  /** What may be reserved now. */
  get freeMsat(): Msat {
    return freeMsatOf(this.#meter);
  }

  /** What the payer still has. The requests under way may yet cost a part of it. */
  get leftMsat(): Msat {
    return this.#meter.authorizedMsat - this.#meter.spentMsat;
  }

  get spentMsat(): Msat {
    return this.#meter.spentMsat;
  }

  get authorizedMsat(): Msat {
    return this.#meter.authorizedMsat;
  }

  /** True while a request uses the account. */
  get isInUse(): boolean {
    return this.#users > 0 || this.hasReserved;
  }

  /** True while something is reserved for a request. */
  get hasReserved(): boolean {
    return this.#meter.reservedMsat > 0n;
  }

  /** Adds to what is spent on disk. Must be called in a transaction. `settle` follows once that has reached the disk. */
  abstract write(database: Pick<Database, 'run'>, spentMsat: Msat): void;

  enter(): void {
    this.#users++;
  }

  leave(): void {
    this.#users--;
  }

  /** Returns false if less than the amount is free. */
  reserve(amountMsat: Msat): boolean {
    const next = reserve(this.#meter, amountMsat);
    if (next === undefined) return false;
    this.#meter = next;
    return true;
  }

  /** Takes what is on disk as spent, and frees the rest of what was reserved for it. */
  settle(reservedMsat: Msat, spentMsat: Msat): void {
    this.#meter = settle(this.#meter, reservedMsat, spentMsat);
    if (spentMsat < reservedMsat) this.#wake();
  }

  release(reservedMsat: Msat): void {
    this.#meter = release(this.#meter, reservedMsat);
    this.#wake();
  }

  /** Calls back whenever there may be more to spend. The returned function ends this. */
  onMore(callback: () => void): () => void {
    this.#waiting.add(callback);
    return () => void this.#waiting.delete(callback);
  }

  /** Takes the amounts from a store that other instances change too. */
  observe(meter: Meter): void {
    const hasMore = freeMsatOf(meter) > freeMsatOf(this.#meter);
    this.#meter = meter;
    if (hasMore) this.#wake();
  }

  /** Lets the payer spend this much in all. A lower total than before changes nothing. */
  protected authorize(totalMsat: Msat): void {
    this.#meter = authorize(this.#meter, totalMsat);
    this.#wake();
  }

  #wake(): void {
    for (const callback of this.#waiting) callback();
  }
}
