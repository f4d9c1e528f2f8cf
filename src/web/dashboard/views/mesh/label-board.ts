/** Gives each label a place on the screen that nothing else has. Labels that come first get the best places. */
import type { NodeColour } from '../../lib/node-colour.ts';
import type { Ends } from './geometry.ts';

export interface Line {
  readonly text: string;
  readonly colour?: 'text' | 'strongLine' | 'accent' | 'good' | 'warn' | 'bad' | NodeColour | undefined;
  readonly isBold?: boolean;
}

/** A rectangle around the point (x, y), in pixels. */
export interface Box {
  readonly x: number;
  readonly y: number;
  readonly width: number;
  readonly height: number;
}

export interface Label extends Box {
  readonly lines: readonly Line[];
  /** A label with a frame has a line to this point, which it describes. */
  readonly anchor?: readonly [number, number];
}

/** Returns the width of a line in pixels. */
export type Measure = (line: Line) => number;

export const LINE_HEIGHT = 15;
/** Boxes are filed in square cells of this size, so that a label is compared only with its neighbours. */
const CELL = 64;

export class LabelBoard {
  readonly labels: Label[] = [];
  readonly #cells = new Map<number, Box[]>();
  readonly #width: number;
  readonly #height: number;
  readonly #measure: Measure;
  readonly #textScale: number;

  constructor(width: number, height: number, measure: Measure, textScale: number) {
    this.#textScale = textScale;
    this.#width = width;
    this.#height = height;
    this.#measure = measure;
  }

  /** Makes a label that has no place yet. */
  sized(lines: readonly Line[], padding = 0): Label {
    const width = Math.max(...lines.map(this.#measure)) * this.#textScale + 6 + 2 * padding;
    return { lines, x: 0, y: 0, width, height: lines.length * LINE_HEIGHT * this.#textScale + 2 * padding };
  }

  reserve(box: Box): void {
    for (const key of cellsOf(box)) {
      const boxes = this.#cells.get(key);
      if (boxes === undefined) this.#cells.set(key, [box]);
      else boxes.push(box);
    }
  }

  /** Places all of the labels or none, and tells which. None may lie on one of the `avoided` lines. */
  place(labels: readonly Label[], avoided: readonly Ends[] = []): boolean {
    const fits = (label: Label, index: number): boolean =>
      this.#isFree(label) &&
      !labels.slice(0, index).some((other) => overlap(label, other)) &&
      !avoided.some((ends) => crosses(ends, label));
    if (!labels.every(fits)) return false;
    for (const label of labels) this.reserve(label);
    this.labels.push(...labels);
    return true;
  }

  /** Places a label at the first of its possible places that is free, moved in from the left or right edge. */
  placeFirst(places: readonly Label[], avoided: readonly Ends[] = []): boolean {
    return places.some((label) => {
      const least = label.width / 2 + 1;
      const x = Math.max(least, Math.min(this.#width - least, label.x));
      return Math.abs(x - label.x) < least && this.place([{ ...label, x }], avoided);
    });
  }

  /** Sorts places, since the middle of the picture has the least room. */
  outermostFirst(places: readonly Label[]): Label[] {
    const distanceOf = ({ x, y }: Box): number => Math.hypot(x - this.#width / 2, y - this.#height / 2);
    return places.toSorted((a, b) => distanceOf(b) - distanceOf(a));
  }

  #isFree(box: Box): boolean {
    const { x, y, width, height } = box;
    if (Math.min(x, this.#width - x) < width / 2 || Math.min(y, this.#height - y) < height / 2) return false;
    return !cellsOf(box).some((key) => this.#cells.get(key)?.some((other) => overlap(box, other)));
  }
}

function cellsOf({ x, y, width, height }: Box): number[] {
  const keys: number[] = [];
  for (let column = Math.floor((x - width / 2) / CELL); column * CELL <= x + width / 2; column++)
    for (let row = Math.floor((y - height / 2) / CELL); row * CELL <= y + height / 2; row++)
      keys.push(column * 1_000 + row);
  return keys;
}

const overlap = (a: Box, b: Box): boolean =>
  2 * Math.abs(a.x - b.x) < a.width + b.width && 2 * Math.abs(a.y - b.y) < a.height + b.height;

/** A line misses a box only if one of three axes separates them: the two of the box, or the one across the line. */
export function crosses([x1, y1, x2, y2]: Ends, { x, y, width, height }: Box): boolean {
  const [dx, dy] = [x2 - x1, y2 - y1];
  return (
    Math.abs(x1 + x2 - 2 * x) < Math.abs(dx) + width &&
    Math.abs(y1 + y2 - 2 * y) < Math.abs(dy) + height &&
    2 * Math.abs(dx * (y - y1) - dy * (x - x1)) < Math.abs(dx) * height + Math.abs(dy) * width
  );
}

/** Moves a label beside a point of a line. The sign of `gap` chooses the side. */
export function beside(label: Label, [x1, y1, x2, y2]: Ends, along: number, gap: number): Label {
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const [acrossX, acrossY] = [(y1 - y2) / length, (x2 - x1) / length];
  const away = gap + (Math.sign(gap) * (Math.abs(acrossX) * label.width + Math.abs(acrossY) * label.height)) / 2;
  return { ...label, x: x1 + (x2 - x1) * along + acrossX * away, y: y1 + (y2 - y1) * along + acrossY * away };
}

const DIRECTIONS = [
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
  [0.6, 1],
  [-0.6, 1],
  [0.6, -1],
  [-0.6, -1],
] as const;

/** Returns the places of a label around a point, the best first. */
export const around = (label: Label, x: number, y: number, gap: number): Label[] =>
  DIRECTIONS.map(([right, down]) => ({
    ...label,
    x: x + right * (gap + label.width / 2),
    y: y + down * (gap + label.height / 2),
  }));
