/** Checks that the indexes of invoices, settlements and payments are unique, only rise, and never change. */
import type { Database } from '../../../../common/storage/database.ts';

/** The rows that must have each index. */
const NUMBERED = {
  add_index: 'invoices WHERE amp_invoice IS NULL',
  settle_index: "invoices WHERE state IN ('settling', 'paid') OR settle_index IS NOT NULL",
  payment_index: "payments WHERE purpose = 'payment'",
} as const;

/** Remembers the indexes of one node through all its processes. */
export class SeenIndexes {
  readonly #faults = new Set<string>();
  /** Maps each kind of index to the record that had each value. */
  readonly #owners = new Map<string, Map<number, string>>();

  /** Compares the database with all that earlier calls have seen, and returns every fault so far. */
  look(database: Database): string[] {
    for (const [name, rows] of Object.entries(NUMBERED)) {
      const owners = this.#owners.get(name) ?? new Map<number, string>();
      this.#owners.set(name, owners);
      const highest = [...owners.keys()].reduce((a, b) => Math.max(a, b), 0);
      const places = new Map([...owners].map(([place, id]) => [id, place]));
      const sql = `SELECT ${name} * 1.0 AS place, lower(hex(payment_hash)) || ' of ' || created_ms AS id FROM ${rows}`;
      for (const { place, id } of database.all<{ place: number | null; id: string }>(sql)) {
        const owner = owners.get(place ?? 0);
        if (place === null) this.#faults.add(`${id} has no ${name}`);
        // A payment that fails at once may be tried again in the same millisecond, and then has the same id.
        else if (name !== 'payment_index' && (places.get(id) ?? place) !== place)
          this.#faults.add(`${id} changed its ${name}`);
        else if (owner === undefined && place <= highest)
          this.#faults.add(`${id} got ${name} ${place} after ${highest}`);
        else if (owner !== undefined && owner !== id) this.#faults.add(`${id} has the ${name} of ${owner}`);
        else owners.set(place, id);
      }
    }
    return [...this.#faults];
  }
}
