const UNITS = [
  ['days', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
] as const;

/** Says how long ago something was, in the largest unit that loses little: `0.1 s ago`, `40 s ago`, `3 h ago`. */
export function ago(elapsedMs: number): string {
  return elapsedMs < 10_000 ? `${(Math.max(elapsedMs, 0) / 1_000).toFixed(1)} s ago` : `${roughly(elapsedMs)} ago`;
}

/** Says a stretch of time in whole units, the largest that lose little: `40 s`, `3 h`. */
export function roughly(durationMs: number): string {
  const [unit, unitMs] = UNITS.find(([, each]) => durationMs >= 2 * each) ?? ['s', 1_000];
  return `${Math.floor(durationMs / unitMs)} ${unit}`;
}
