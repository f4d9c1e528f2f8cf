/** Arranges boxes beside and below each other so that they fill a page of a given shape. */
import type { Point } from './laid-out.ts';

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Packing extends Size {
  /** The upper left corner of each box, in the order of the boxes. */
  readonly corners: readonly Point[];
}

const GAP = 16;
/** The widths that are tried differ by this much. */
const STEP = 40;
/** A shape that is twice too wide or too high costs this share of its area in addition. */
const DISLIKE = 0.5;

/** Returns the cost of an arrangement. It is low for a small area and a shape near `aspect` (width to height). */
function costOf({ width, height }: Size, aspect: number): number {
  return width * height * (1 + DISLIKE * Math.abs(Math.log2(width / height / aspect)));
}

/** Returns the best arrangement that is no wider than `limit`, or than the widest box. */
export function pack(boxes: readonly Size[], aspect: number, limit: number): Packing {
  const widest = Math.max(...boxes.map(({ width }) => width));
  const total = boxes.reduce((sum, { width }) => sum + width + GAP, 0);
  let best = packWithin(boxes, widest);
  for (let width = widest + STEP; width < total + STEP && width <= limit; width += STEP) {
    const packing = packWithin(boxes, width);
    if (costOf(packing, aspect) < costOf(best, aspect)) best = packing;
  }
  return best;
}

/** Puts each box in turn as high up as it fits, and there as far to the left as possible. */
function packWithin(boxes: readonly Size[], limit: number): Packing {
  /** The lower edge of the boxes so far: for each stretch, the height up to which it is filled. */
  let skyline: { x: number; width: number; y: number }[] = [{ x: 0, width: limit, y: 0 }];
  const corners: Point[] = [];
  for (const { width, height } of boxes) {
    const fits = skyline
      .filter(({ x }) => x + width <= limit)
      .map(({ x }) => ({
        x,
        y: Math.max(...skyline.filter((part) => part.x < x + width && part.x + part.width > x).map(({ y }) => y)),
      }));
    const corner = fits.reduce((best, place) => (place.y < best.y ? place : best));
    corners.push(corner);
    const end = corner.x + width + GAP;
    const rest = skyline.flatMap((part) => {
      const before = { ...part, width: Math.min(part.width, corner.x - part.x) };
      const after = { ...part, x: Math.max(part.x, end), width: part.x + part.width - Math.max(part.x, end) };
      return [before, after].filter((piece) => piece.width > 0);
    });
    skyline = [...rest, { x: corner.x, width: width + GAP, y: corner.y + height + GAP }].sort((a, b) => a.x - b.x);
  }
  const edge = (side: 'x' | 'y', size: 'width' | 'height'): number =>
    Math.max(...boxes.map((box, index) => (corners[index]?.[side] ?? 0) + box[size]));
  return { width: edge('x', 'width'), height: edge('y', 'height'), corners };
}
