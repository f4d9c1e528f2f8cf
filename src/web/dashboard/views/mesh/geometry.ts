/** Computes where the parts of the mesh are on the screen. */
import type { PlacedChannel, PlacedNode } from './layout.ts';

/** Converts positions: screen = mesh × k + (x, y). */
export interface Transform {
  readonly k: number;
  readonly x: number;
  readonly y: number;
}

export interface Point {
  readonly x: number;
  readonly y: number;
}

export type Ends = readonly [x1: number, y1: number, x2: number, y2: number];

export const pointOf = (node: Point, { k, x, y }: Transform): [number, number] => [node.x * k + x, node.y * k + y];

export const pointAlong = ([x1, y1, x2, y2]: Ends, along: number): [number, number] => [
  x1 + (x2 - x1) * along,
  y1 + (y2 - y1) * along,
];

/** Returns the ends of a channel on the screen. Channels between the same nodes are drawn beside each other. */
export function endsOf(
  { source, target, lane }: Pick<PlacedChannel, 'source' | 'target' | 'lane'>,
  { k, x, y }: Transform,
): Ends {
  const [x1, y1, x2, y2] = [source.x * k + x, source.y * k + y, target.x * k + x, target.y * k + y];
  if (lane === 0) return [x1, y1, x2, y2];
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const away = lane * Math.max(Math.min(10, 6 * Math.sqrt(k) + 3), 0.6 * radiusOf(source, k));
  const [dx, dy] = [((y1 - y2) / length) * away, ((x2 - x1) / length) * away];
  return [x1 + dx, y1 + dy, x2 + dx, y2 + dy];
}

export const radiusOf = ({ radius }: PlacedNode, k: number): number =>
  radius * Math.min(1.6, Math.max(0.55, Math.sqrt(k)));

/** A mesh of up to this many nodes is drawn large, and a selection in it needs no help to stand out. */
export const FEW_NODES = 10;
/** Fitting the view never zooms in further than this. */
export const MAX_FIT = 2.2;

/** Returns the factor by which text grows in a mesh with room to spare. */
export const textScaleOf = (numNodes: number, width: number, height: number): number =>
  numNodes > FEW_NODES ? 1 : Math.max(1, Math.min(4 / 3, Math.sqrt((width * height) / Math.max(4, numNodes)) / 250));

/** Discs, bars and HTLCs grow faster than text, to at most twice their size. */
export const shapeScaleOf = (textScale: number): number => 3 * textScale - 2;

/** Returns the pixels that the outermost nodes need for their discs and labels. */
export const marginOf = (numNodes: number, width: number, height: number): number =>
  Math.min(numNodes > FEW_NODES ? 50 : 90 * textScaleOf(numNodes, width, height) - 34, width / 7, height / 4);

/** Returns the distance from a point to the line between two others. */
export function distanceTo([x1, y1, x2, y2]: Ends, x: number, y: number): number {
  const [dx, dy] = [x2 - x1, y2 - y1];
  const square = dx * dx + dy * dy;
  const along = square === 0 ? 0 : Math.min(1, Math.max(0, ((x - x1) * dx + (y - y1) * dy) / square));
  return Math.hypot(x1 + dx * along - x, y1 + dy * along - y);
}
