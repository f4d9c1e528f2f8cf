/** Counts what makes the picture of a chart hard to follow. */
import type { Box, LaidOutChart, Point } from '../../src/web/statechart/laid-out.ts';
import { runsWidth, styles } from '../../src/web/statechart/text.ts';

export interface Tangles {
  /** The places where two lines cross. Lines that join on their way to one label do not count. */
  readonly crossings: number;
  /** The stretches that two lines with different labels share. */
  readonly shared: number;
  /** The places where a line runs through text. */
  readonly struck: number;
}

interface Stretch extends Box {
  readonly line: string;
}

/** Lengths below this come from rounding. */
const SLACK = 0.5;

const between = (from: Point, to: Point): Box => ({
  x: Math.min(from.x, to.x),
  y: Math.min(from.y, to.y),
  width: Math.abs(from.x - to.x),
  height: Math.abs(from.y - to.y),
});

const overlap = (a: Box, b: Box): boolean =>
  a.x + SLACK < b.x + b.width &&
  b.x + SLACK < a.x + a.width &&
  a.y + SLACK < b.y + b.height &&
  b.y + SLACK < a.y + a.height;

const isLevel = ({ width, height }: Box): boolean => width > height;

const thick = (box: Box): Box =>
  isLevel(box) ? { ...box, y: box.y - 1, height: 2 } : { ...box, x: box.x - 1, width: 2 };

export function tanglesOf({ edges, initials, nodes, references }: LaidOutChart): Tangles {
  const lines = [
    ...edges.map(({ labelX, labelY, points }) => ({ line: `${labelX} ${labelY}`, points })),
    ...initials.map(({ target, points }) => ({ line: target, points })),
  ];
  const all = lines.flatMap(({ line, points }) =>
    points.slice(1).map((to, at) => ({ line, ...between(points[at]!, to) })),
  );
  const stretches: Stretch[] = [...new Map(all.map((one) => [JSON.stringify(one), one])).values()];
  const pairs = stretches.flatMap((a, at) =>
    stretches.slice(at + 1).flatMap((b) => (a.line === b.line ? [] : [{ a, b }])),
  );
  const texts = [...nodes, ...references, ...edges].flatMap(({ text }) =>
    text.map(({ x, y, runs }) => {
      const { size } = styles[runs[0]!.kind];
      return { x, y: y - 0.8 * size, width: runsWidth(runs), height: size };
    }),
  );
  return {
    crossings: pairs.filter(({ a, b }) => isLevel(a) !== isLevel(b) && overlap(a, b)).length,
    shared: pairs.filter(({ a, b }) => isLevel(a) === isLevel(b) && overlap(thick(a), thick(b))).length,
    struck: stretches.flatMap((stretch) => texts.filter((text) => overlap(stretch, text))).length,
  };
}
