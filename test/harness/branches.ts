import { expect } from 'vitest';

/** Counts how often a property takes each of its branches, since one that is never taken asserts nothing. */
export function branches<Name extends string>(minimums: Record<Name, number>) {
  const counts = new Map<string, number>();
  return {
    /** Returns the condition, and counts it if it holds. */
    taken(name: Name, condition: boolean): boolean {
      if (condition) counts.set(name, (counts.get(name) ?? 0) + 1);
      return condition;
    },
    expectEnough(): void {
      for (const [name, minimum] of Object.entries<number>(minimums))
        expect(counts.get(name) ?? 0, `cases of the branch "${name}"`).toBeGreaterThanOrEqual(minimum);
    },
  };
}
