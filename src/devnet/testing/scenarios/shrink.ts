/** Leaves steps out of a failing seed for as long as it still fails in the same way. */

/** A seed is played again this often at most. */
const MAX_RUNS = 200;

/** Returns a fault without its names, numbers and details, which change when steps are left out. */
export function faultKind(fault: string, nodes: readonly string[]): string {
  const words = fault.replaceAll(/\b[0-9a-f]*[0-9][0-9a-fs]*\b/g, '').match(/[a-z_]+/gi) ?? [];
  return words
    .filter((word) => !nodes.includes(word))
    .slice(0, 6)
    .join(' ');
}

/** Removes runs of items, first long ones and at last single ones, while `fails` holds for the rest. */
export async function shrink<Item>(
  items: readonly Item[],
  fails: (rest: readonly Item[]) => Promise<boolean>,
): Promise<readonly Item[]> {
  let kept = items;
  let runs = 0;
  for (let size = Math.ceil(kept.length / 2); size > 0 && runs < MAX_RUNS;) {
    const before = kept.length;
    // Late steps go first: they depend on early ones, and not the other way round.
    for (let end = kept.length; end > 0 && runs < MAX_RUNS; end -= size) {
      const rest = [...kept.slice(0, Math.max(0, end - size)), ...kept.slice(end)];
      runs += 1;
      if (await fails(rest)) kept = rest;
    }
    if (size === 1 && kept.length === before) break;
    size = Math.ceil(Math.min(size, kept.length) / 2);
  }
  return kept;
}
