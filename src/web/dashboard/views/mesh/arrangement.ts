/** Spreads a small mesh over the unit square, which the layout then stretches to the canvas. */
import { forceLink, forceManyBody, forceSimulation, forceX, forceY } from 'd3-force';
import { distanceTo, type Ends, type Point } from './geometry.ts';

/** The indexes of two nodes that have at least one channel. */
export type Pair = readonly [number, number];

/** Arrangements are compared on a canvas of this aspect ratio, so that resizing the real one does not reorder nodes. */
const ASPECT = 2;
const NUM_STARTS = 6;
const NUM_ROTATIONS = 12;
/** A longer line would leave its channels no room for their balances. */
const MAX_IN_LINE = 8;

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Returns a point for each node, followed by one for the watchtower. The same mesh always gets the same points. */
export function arrangement(numNodes: number, pairs: readonly Pair[], hasTower: boolean): Point[] {
  const line = lineOf(numNodes, pairs);
  const found = line === undefined ? untangled(numNodes, pairs) : alongLine(line, hasTower);
  // The first node stays in the left half, so that adding a channel does not mirror the picture.
  const points = (found[0]?.x ?? 0) > 0.5 ? found.map(({ x, y }) => ({ x: 1 - x, y })) : found;
  if (!hasTower) return points;
  const grid = range(81).map((index) => ({ x: (index % 9) / 8, y: Math.floor(index / 9) / 8 }));
  const lines = linesOf(points, pairs);
  return [...points, best(grid, (point) => clearanceOf(point, points, lines))];
}

/** Draws a line from left to right as a zigzag, or as an arc around the place of a watchtower. */
function alongLine(line: readonly number[], hasTower: boolean): Point[] {
  return normalized(
    line.map((_, node) => {
      const place = line.indexOf(node);
      if (line.length < 3) return { x: place, y: 0 };
      const angle = (Math.PI * place) / (line.length - 1);
      return hasTower ? { x: -Math.cos(angle), y: Math.sin(angle) } : { x: place, y: place % 2 };
    }),
  );
}

/** Runs a force layout from several starts, and keeps the rotation with the most room and the fewest crossings. */
function untangled(numNodes: number, pairs: readonly Pair[]): Point[] {
  const candidates = range(NUM_STARTS).flatMap((start) => {
    const step = (2 * Math.PI) / numNodes + start;
    const nodes = range(numNodes).map((index) => ({
      x: -100 * Math.cos(index * step),
      y: -100 * Math.sin(index * step),
    }));
    forceSimulation(nodes)
      .stop()
      .force('x', forceX().strength(0.05))
      .force('y', forceY().strength(0.05))
      .force('charge', forceManyBody().strength(-900))
      .force('link', forceLink(pairs.map(([source, target]) => ({ source, target }))).distance(170))
      .tick(100);
    return range(NUM_ROTATIONS).map((turn) => {
      const angle = (Math.PI * turn) / NUM_ROTATIONS;
      const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
      return normalized(nodes.map(({ x, y }) => ({ x: x * cos - y * sin, y: x * sin + y * cos })));
    });
  });
  return best(candidates, (points) => {
    const lines = linesOf(points, pairs);
    const clearances = points.map((point, node) =>
      clearanceOf(
        point,
        points.toSpliced(node, 1),
        lines.filter((_, index) => !pairs[index]?.includes(node)),
      ),
    );
    const crossed = lines.filter((a) => lines.some((b) => separates(a, b) && separates(b, a)));
    return Math.min(...clearances) / (4 + crossed.length);
  });
}

function best<Candidate>(candidates: readonly Candidate[], scoreOf: (candidate: Candidate) => number): Candidate {
  return candidates
    .map((candidate) => ({ candidate, score: scoreOf(candidate) }))
    .reduce((a, b) => (b.score > a.score ? b : a)).candidate;
}

function normalized(points: readonly Point[]): Point[] {
  const along = (axis: keyof Point, point: Point): number => {
    const values = points.map((each) => each[axis]);
    const [min, max] = [Math.min(...values), Math.max(...values)];
    return max === min ? 0.5 : (point[axis] - min) / (max - min);
  };
  return points.map((point) => ({ x: along('x', point), y: along('y', point) }));
}

function linesOf(points: readonly Point[], pairs: readonly Pair[]): Ends[] {
  const at = (node: number) => [ASPECT * (points[node]?.x ?? 0), points[node]?.y ?? 0] as const;
  return pairs.map(([a, b]) => [...at(a), ...at(b)]);
}

/** A node needs twice as much distance from another node as from a channel, since both nodes have labels. */
const clearanceOf = ({ x, y }: Point, others: readonly Point[], lines: readonly Ends[]): number =>
  Math.min(
    ...others.map((other) => Math.hypot(ASPECT * (other.x - x), other.y - y) / 2),
    ...lines.map((line) => distanceTo(line, ASPECT * x, y)),
  );

/** Returns whether the ends of the second line lie on different sides of the first. */
function separates([x1, y1, x2, y2]: Ends, [x3, y3, x4, y4]: Ends): boolean {
  const sideOf = (x: number, y: number): number => (x2 - x1) * (y - y1) - (y2 - y1) * (x - x1);
  return sideOf(x3, y3) * sideOf(x4, y4) < 0;
}

/**
 * Returns the nodes from left to right, if the mesh has neither a fork nor a ring. A line remains a line when one of its
 * channels closes. It begins with the end that the mesh lists first.
 */
function lineOf(numNodes: number, pairs: readonly Pair[]): number[] | undefined {
  if (numNodes > MAX_IN_LINE) return undefined;
  const neighbours = range(numNodes).map((node) => pairs.flatMap(([a, b]) => (a === node ? b : b === node ? a : [])));
  const line: number[] = [];
  for (const [end, { length }] of neighbours.entries()) {
    if (length > 2) return undefined;
    let next = length === 2 || line.includes(end) ? undefined : end;
    while (next !== undefined) {
      line.push(next);
      next = neighbours[next]?.find((node) => !line.includes(node));
    }
  }
  return line.length === numNodes ? line : undefined;
}
