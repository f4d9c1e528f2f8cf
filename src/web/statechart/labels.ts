/** Fits the reasons of an arrow into its label, whose size stays the same whichever reason comes first. */
import type { Reason, Size } from './laid-out.ts';
import { LINE, widest } from './text.ts';

/** A label names all of its reasons if they need no more lines than this. */
const MOST_LINES = 3;

/** `room` is the label's size in the layout. A page needs it when it names only some of the arrow's reasons. */
export function labelLines(reasons: readonly Reason[], room?: Size): readonly string[] {
  const all = reasons.flatMap(({ lines }, at) => {
    if (at === 0) return lines;
    // Two messages share their verb: "got funding_signed or funding_created".
    const [first, ...rest] = lines[0] === 'got' && reasons[at - 1]?.lines[0] === 'got' ? lines.slice(1) : lines;
    return [`or ${first}`, ...rest];
  });
  const { width, height } = sizeOfLines(all);
  const fits = all.length <= MOST_LINES && (!room || (width <= room.width && height <= room.height));
  if (fits || reasons.length === 1) return all;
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
