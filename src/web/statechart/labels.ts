/** Fits the reasons of an arrow into its label, whose size stays the same whichever reason comes first. */
import type { Reason, Size } from './laid-out.ts';
import { LINE, widest } from './text.ts';

/** A label names all of its reasons if they need no more lines than this. */
const MOST_LINES = 3;

export function labelLines(reasons: readonly Reason[]): readonly string[] {
  const all = reasons.flatMap(({ lines }, at) =>
    at < reasons.length - 1 ? lines.with(lines.length - 1, `${lines.at(-1)},`) : lines,
  );
  if (all.length <= MOST_LINES || reasons.length === 1) return all;
  return [...(reasons[0]?.lines ?? []), `or ${reasons.length - 1} more`];
}

export const sizeOfLines = (lines: readonly string[]): Size => ({
  width: widest(lines, 'label') + 6,
  height: lines.length * LINE + 2,
});

export function labelSize(reasons: readonly Reason[]): Size {
  const sizes = reasons.map((first, at) => sizeOfLines(labelLines([first, ...reasons.toSpliced(at, 1)])));
  return {
    width: Math.max(...sizes.map(({ width }) => width)),
    height: Math.max(...sizes.map(({ height }) => height)),
  };
}
