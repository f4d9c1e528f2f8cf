/** Says how long ago things were. */

const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Returns how long ago a time was, in the largest unit that fits: `5 min ago`. */
export function ago(timeMs: number, nowMs: number): string {
  const passed = nowMs - timeMs;
  const found = UNITS.find(([, size]) => passed >= size);
  return found === undefined ? 'just now' : `${Math.floor(passed / found[1])} ${found[0]} ago`;
}
