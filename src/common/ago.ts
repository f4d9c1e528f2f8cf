const UNITS = [
  ['days', 86_400_000, 2],
  ['h', 3_600_000, 2],
  ['min', 60_000, 2],
  ['s', 1_000, 10],
] as const;

/** Says how long ago something was, in the largest unit that loses little: `0.1 s ago`, `40 s ago`, `3 h ago`. */
export function ago(elapsedMs: number): string {
  const found = UNITS.find(([, unitMs, least]) => elapsedMs >= least * unitMs);
  if (found === undefined) return `${(Math.max(elapsedMs, 0) / 1_000).toFixed(1)} s ago`;
  return `${Math.floor(elapsedMs / found[1])} ${found[0]} ago`;
}
