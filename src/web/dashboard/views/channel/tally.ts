/** Adds up the transitions of a whole journal from its parts. */
import type { Counted } from '../../../../api/journal/survey.ts';

/** A tally keeps the first and the last so many entries of each transition. */
export const KEPT_AT_EACH_END = 100;

export interface Taken {
  readonly count: number;
  readonly numEntries: number;
  readonly entries: readonly number[];
}

export const NEVER: Taken = { count: 0, numEntries: 0, entries: [] };

/** The entries from `from` up to the one before `next` took these transitions, by id. */
export interface Tally {
  readonly from: number;
  readonly next: number;
  readonly taken: ReadonlyMap<string, Taken>;
}

/** If the node has dropped the entries between the tally and the part, the count begins anew, so that it has no gap. */
export function added(tally: Tally | undefined, part: Counted): Tally {
  const before = tally?.next === part.from ? tally : undefined;
  const taken = new Map(before?.taken);
  for (const { id, count, entries } of part.taken) {
    const old = taken.get(id) ?? NEVER;
    const kept = [...old.entries, ...entries];
    kept.splice(KEPT_AT_EACH_END, kept.length - 2 * KEPT_AT_EACH_END);
    taken.set(id, { count: old.count + count, numEntries: old.numEntries + entries.length, entries: kept });
  }
  return { from: before?.from ?? part.from, next: part.next, taken };
}
