/** Measures what makes the picture of a chart hard to follow. */
import type { Box, Point, View } from '../../src/web/statechart/laid-out.ts';
import { tabOf } from '../../src/web/statechart/picture.ts';

export interface Tangles {
  /** The places where two arrows cross. */
  readonly crossings: number;
  /** The stretches that two arrows share. */
  readonly shared: number;
  /** The pairs of boxes, titles and labels that overlap. */
  readonly overlaps: number;
  /** The places where an arrow runs through a box, a title or another arrow's label. */
  readonly struck: number;
  /** The greatest distance in pixels from the middle of a label to its arrow, or from its edge to a loop. */
  readonly labelDistance: number;
}

/** Positions are rounded to whole pixels. */
const SLACK = 1;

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
  isLevel(box) ? { ...box, y: box.y - 2, height: 4 } : { ...box, x: box.x - 2, width: 4 };

export const distance = ({ x, y }: Point, box: Box): number =>
  Math.hypot(Math.max(box.x - x, 0, x - box.x - box.width), Math.max(box.y - y, 0, y - box.y - box.height));

const pairsOf = <T>(all: readonly T[]): [T, T][] =>
  all.flatMap((a, at) => all.slice(at + 1).map((b): [T, T] => [a, b]));

export function tanglesOf(view: View): Tangles {
  const stretches = view.links.flatMap(({ label, points }) =>
    points.slice(1).map((to, at) => ({ label, ...between(points[at]!, to) })),
  );
  const pairs = pairsOf(stretches).filter(([a, b]) => a.label !== b.label);
  const labels = view.links.map(({ label }) => label);
  const boxes = view.shapes
    .filter(({ kind }) => kind !== 'group')
    .map((shape) => (shape.kind === 'frame' ? tabOf(view, shape) : shape));
  const things = [...boxes, ...labels];
  const distances = view.links.map(({ from, to, label, points }) => {
    if (from === to) return Math.min(...points.map((point) => distance(point, label)));
    const middle = { x: label.x + label.width / 2, y: label.y + label.height / 2 };
    return Math.min(...stretches.filter((own) => own.label === label).map((own) => distance(middle, own)));
  });
  return {
    crossings: pairs.filter(([a, b]) => isLevel(a) !== isLevel(b) && overlap(a, b)).length,
    shared: pairs.filter(([a, b]) => isLevel(a) === isLevel(b) && overlap(thick(a), thick(b))).length,
    overlaps: pairsOf(things).filter(([a, b]) => overlap(a, b)).length,
    struck: stretches.flatMap((line) => things.filter((thing) => thing !== line.label && overlap(line, thing))).length,
    labelDistance: Math.max(0, ...distances),
  };
}
