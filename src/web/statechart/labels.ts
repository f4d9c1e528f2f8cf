/** Fits the reasons of an arrow into its label, whose size stays the same whichever reason comes first. */
import type { Reason, Size } from './laid-out.ts';
import { LINE, widest } from './text.ts';

/** A label names all of its reasons if they need no more lines than this. */
const MAX_LINES = 3;
/** Ends a label that names only the main cause of its arrow. */
export const MORE = '…';

/** `room` is the label's size in the layout. A page needs it when it names only some of the arrow's reasons. */
export function labelLines(reasons: readonly Reason[], room?: Size): readonly string[] {
  const all = reasons.flatMap(({ lines }, at) => {
    if (at === 0) return lines;
    // Two messages share their verb: "got funding_signed or funding_created".
    const [first, ...rest] = lines[0] === 'got' && reasons[at - 1]?.lines[0] === 'got' ? lines.slice(1) : lines;
    return [`or ${first}`, ...rest];
  });
  const { width, height } = sizeOfLines(all);
  const fits = all.length <= MAX_LINES && (!room || (width <= room.width && height <= room.height));
  if (fits || reasons.length === 1) return all;
  return (reasons[0]?.lines ?? []).map((line, at, { length }) => (at === length - 1 ? `${line} ${MORE}` : line));
}

/** Lists all causes of an arrow for its tooltip, the main cause first. */
export const causesOf = (reasons: readonly Reason[]): string[] => reasons.map(({ lines }) => lines.join(' '));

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
