/**
 * Lays out one region of a chart so that it fits a given space without any scaling. The states stand in a column, in
 * the order of their definition. Lines that lead down bend to the right, and those that lead back to the left.
 */
import type { Box } from '../../../statechart/laid-out.ts';
import type { ChartTransition } from '../../../statechart/model.ts';
import { styles, textWidth } from '../../../statechart/text.ts';
import type { Hop } from './taken.ts';
import { childrenOf, isBelow, isWithin, type Tree, type TreeState } from './tree.ts';

export interface OutlineRequest {
  readonly tree: Tree;
  readonly region: TreeState;
  /** These states show their substates if there is no room for all, and their ways out stand out. */
  readonly focus: ReadonlySet<string>;
  readonly hops: readonly Hop[];
  readonly width: number;
}

export interface OutlineRow extends Box {
  readonly state: TreeState;
  /** `open` is a frame around substates, and `closed` hides them. */
  readonly kind: 'leaf' | 'open' | 'closed';
  /** The name and the ends of lines are at this height. */
  readonly middle: number;
}

export interface OutlineLine {
  /** Undefined for a line from a ring, which stands for any state around the target. */
  readonly from: OutlineRow | undefined;
  readonly to: OutlineRow;
  readonly kind: 'taken' | 'next' | 'other';
  readonly events: readonly string[];
  /** The line as the data of an SVG path. */
  readonly path: string;
}

export interface Outline {
  readonly width: number;
  readonly height: number;
  readonly fontSize: number;
  readonly rows: readonly OutlineRow[];
  readonly lines: readonly OutlineLine[];
  /** The events that lead to a row are written from here to the right edge. */
  readonly labelX: number;
}

/** An outline has at most this height, which leaves room for the timeline in a window of 900 pixels. */
export const OUTLINE_HEIGHT = 540;
const MOST_PITCH = 96;
/** A region with more states than this shows only the substates of those in focus. */
const MOST_OPEN = 14;
/** The end of a frame takes this part of a row. */
const FRAME_END = 0.25;
const INDENT = 9;
const MARGIN = 10;
const LEAST_FONT = 12;
const LABEL_WIDTH = 210;
export const RING_DISTANCE = 22;

export function outlineOf(request: OutlineRequest): Outline {
  const { width } = request;
  const { slots, units } = slotsOf(request);
  const pitch = Math.min(MOST_PITCH, (OUTLINE_HEIGHT - 2 * MARGIN) / units);
  const boxHeight = Math.min(48, Math.max(pitch * 0.58, Math.min(24, pitch - 4)));
  const bend = Math.min(width * 0.13, 24 + units * 5);
  const columnAt = (size: number): number =>
    Math.max(...slots.map(({ state, depth }) => nameWidth(state, size) + 2 * INDENT * (depth + 1) + size));
  let fontSize = Math.max(LEAST_FONT + 1, Math.min(18, Math.round(boxHeight * 0.55)));
  while (fontSize > LEAST_FONT && columnAt(fontSize) + 2 * bend > width) fontSize -= 1;
  const column = Math.max(columnAt(fontSize), Math.min(220, width - 2 * bend - 2 * MARGIN));
  const spare = width - column - 2 * bend;
  const left = bend + Math.max(0, spare < LABEL_WIDTH / 2 ? spare / 2 : (spare - LABEL_WIDTH) / 2);
  const rows = slots.map(({ state, kind, depth, start, end }): OutlineRow => {
    const middle = MARGIN + (start + 0.5) * pitch;
    const y = middle - boxHeight / 2;
    const height = kind === 'open' ? MARGIN + end * pitch - (pitch - boxHeight) / 2 - y : boxHeight;
    return { state, kind, middle, x: left + depth * INDENT, y, width: column - 2 * depth * INDENT, height };
  });
  const lines = linksOf(request, rows).map((link) => ({ ...link, path: pathOf(link, rows, bend, boxHeight) }));
  return { width, height: units * pitch + 2 * MARGIN, fontSize, rows, lines, labelX: left + column + bend + 4 };
}

const nameWidth = ({ label }: TreeState, size: number): number =>
  (textWidth(label, 'title') * size) / styles.title.size;

/** A slot is a row whose top and bottom still count in rows. */
interface Slot extends Pick<OutlineRow, 'state' | 'kind'> {
  readonly depth: number;
  readonly start: number;
  readonly end: number;
}

function slotsOf({ tree: { nodes }, region, focus }: OutlineRequest): { slots: Slot[]; units: number } {
  const isSmall = nodes.filter(({ id }) => isBelow(id, region.id)).length <= MOST_OPEN;
  let units = 0;
  const visit = (state: TreeState, depth: number): Slot[] => {
    const start = units++;
    const children = childrenOf(nodes, state);
    const kind = children.length === 0 ? 'leaf' : isSmall || focus.has(state.id) ? 'open' : 'closed';
    const inner = kind === 'open' ? children.flatMap((child) => visit(child, depth + 1)) : [];
    if (kind === 'open') units += FRAME_END;
    return [{ state, kind, depth, start, end: units }, ...inner];
  };
  const slots = childrenOf(nodes, region).flatMap((state) => visit(state, 0));
  return { slots, units };
}

type Link = Omit<OutlineLine, 'path'>;

const RANKS = { other: 0, next: 1, taken: 2 } as const;

/** Returns one link for each pair of rows. Those that stand out come last, so that they are drawn on top. */
function linksOf({ tree, focus, hops }: OutlineRequest, rows: readonly OutlineRow[]): Link[] {
  const rowOf = (id: string): OutlineRow | undefined => rows.findLast(({ state }) => isWithin(id, state.id));
  const links = new Map<string, Link>();
  const add = (from: OutlineRow | undefined, to: OutlineRow | undefined, kind: Link['kind'], event: string): void => {
    if (to === undefined || from === to) return;
    const key = `${from?.state.id} ${to.state.id}`;
    const known = links.get(key);
    if (known !== undefined && RANKS[known.kind] > RANKS[kind]) return;
    links.set(key, { from, to, kind, events: [...new Set([...(known?.kind === kind ? known.events : []), event])] });
  };
  for (const transition of tree.transitions) {
    const { source, targets } = transition;
    const from = rowOf(source);
    for (const target of targets) {
      const isFromAround = isBelow(target, source) && from?.kind !== 'closed';
      const isNext = focus.has(source) && !isFromAround;
      add(isFromAround ? undefined : from, rowOf(target), isNext ? 'next' : 'other', eventOf(transition));
    }
  }
  for (const { from, to, transition } of hops) add(rowOf(from), rowOf(to), 'taken', eventOf(transition));
  return [...links.values()].sort((a, b) => RANKS[a.kind] - RANKS[b.kind]);
}

const eventOf = ({ event, isAlways }: ChartTransition): string => (isAlways ? 'always' : event);

function pathOf({ from, to }: Link, rows: readonly OutlineRow[], bend: number, boxHeight: number): string {
  if (from === undefined) return `M${to.x - RING_DISTANCE + 4} ${to.middle}H${to.x}`;
  const distance = rows.indexOf(to) - rows.indexOf(from);
  const bottom = from.y + from.height;
  if (distance === 1 && to.y - bottom >= 14) return `M${from.x + from.width / 2} ${bottom}V${to.y}`;
  const side = Math.sign(distance);
  const edgeOf = ({ x, width }: OutlineRow): number => (side > 0 ? x + width : x);
  // A line leaves and arrives a little off the middle, so that the two can be told apart.
  const [start, end] = [from.middle + (side * boxHeight) / 4, to.middle - (side * boxHeight) / 4];
  // A cubic curve reaches three quarters of the way to its control points.
  const reach = (4 / 3) * Math.max(20, (bend - 3) * Math.sqrt(Math.abs(distance) / rows.length));
  const outer = side * Math.max(side * edgeOf(from), side * edgeOf(to)) + side * reach;
  return `M${edgeOf(from)} ${start}C${outer} ${start} ${outer} ${end} ${edgeOf(to)} ${end}`;
}
