/** The type that is each member of a union at once. */
export type All<Union> = (Union extends unknown ? (each: Union) => void : never) extends (all: infer Both) => void
  ? Both
  : never;

/** Joins tables into one. Throws if two have the same name, so that no owner silently replaces another. */
export function joined<Table extends object>(what: string, tables: readonly Table[]): All<Table> {
  const entries = tables.flatMap((table) => Object.entries(table));
  const names = new Set<string>();
  for (const [name] of entries) {
    if (names.has(name)) throw new TypeError(`the ${what} ${name} has two owners`);
    names.add(name);
  }
  return Object.fromEntries(entries) as All<Table>;
}
