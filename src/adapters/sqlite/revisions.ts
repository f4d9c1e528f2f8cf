/** Implements the part of `Database.revisionOf` that follows the writes of one connection. */
export class Revisions {
  /** Each change replaces the map, so that `saved` need not copy it. */
  #current: ReadonlyMap<RegExp, number> = new Map();
  /** No number is used twice, so a rolled-back state never shares its number with a later state. */
  #count = 0;

  of(tables: RegExp): number {
    return this.#current.get(tables) ?? this.#renew(tables);
  }

  /** Call this before a statement that may write. */
  noteWrite(sql: string): void {
    for (const tables of this.#current.keys()) if (tables.test(sql)) this.#renew(tables);
  }

  /** Call this if any table may have changed. */
  forget(): void {
    this.#current = new Map();
  }

  /** Returns a function to call once the database has been rolled back to its present state. */
  saved(): () => void {
    const current = this.#current;
    return () => void (this.#current = current);
  }

  #renew(tables: RegExp): number {
    this.#current = new Map(this.#current).set(tables, ++this.#count);
    return this.#count;
  }
}
