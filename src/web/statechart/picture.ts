/** Draws a chart as a tree of SVG elements. A page hands the tree to Preact, and a file gets it as text. */
import { hintsOf } from './hints.ts';
import { causesOf, labelLines, MORE, sizeOfLines } from './labels.ts';
import type { Box, LaidOutChart, LaidOutLink, Point, Shape, TitledState, View } from './laid-out.ts';
import type { Arranged } from './regions.ts';
import { isBelow } from './sheets.ts';
import { LINE, widest, wrap } from './text.ts';

export interface Drawn {
  readonly tag: string;
  readonly attributes: object;
  readonly children: readonly (Drawn | string)[];
}

export const el = (tag: string, attributes: object, ...children: (Drawn | string | false)[]): Drawn => ({
  tag,
  attributes,
  children: children.filter((child) => child !== false),
});

const visibleWords = (drawn: Drawn | string): string[] =>
  typeof drawn === 'string' ? [drawn] : drawn.tag === 'title' ? [] : drawn.children.flatMap(visibleWords);

/** Draws a group. If it has an accessible name, that name must contain its visible text (WCAG 2.5.3). */
function group(attributes: Readonly<Record<string, unknown>>, ...children: (Drawn | false)[]): Drawn {
  const drawn = el('g', attributes, ...children);
  const [name, visible] = [attributes['aria-label'], visibleWords(drawn).join(' ')];
  if (typeof name !== 'string' || `${name.replaceAll(',', '')} `.includes(`${visible} `)) return drawn;
  return { ...drawn, attributes: { ...attributes, 'aria-label': `${name}: ${visible}` } };
}

const STATE_MARKS = ['route', 'taken', 'active', 'visited', 'faded', 'chosen'] as const;

/** A page lights an arrow so. */
export interface Lit {
  readonly mark: 'route' | 'taken' | 'path' | 'next';
  readonly lines: readonly string[];
  /** The arrow is these steps of the machine's path. */
  readonly numbers?: readonly number[];
  /** The machine takes an arrow from "any state" out of this shape. */
  readonly origin?: string | undefined;
}

/** Holds what a page adds to the picture. The sets have ids of states. */
export interface Marks extends Partial<Record<(typeof STATE_MARKS)[number], ReadonlySet<string>>> {
  readonly arrows?: ReadonlyMap<LaidOutLink, Lit>;
  /** Arrows that are not lit are faded, and show their labels only when pointed at. */
  readonly isQuiet?: boolean;
  /** A folded state names this substate of its own, also after the machine has left it. */
  readonly outcome?: string | undefined;
  /** Returns further attributes for a state, or for the title of a frame or region. */
  readonly control?: (state: TitledState) => object;
  /** The arrows of the sentence that the reader has chosen. */
  readonly chosenArrows?: ReadonlySet<LaidOutLink>;
  /** Returns further attributes for an arrow that reacts to the reader. The page then shows the arrow's tooltip itself. */
  readonly arrowControl?: (link: LaidOutLink) => object | undefined;
  /** The heading of a chart without regions. */
  readonly title?: string | undefined;
  /** Returns the labels of the tokens in a state. */
  readonly tokens?: (id: string) => readonly string[];
}

export function picture(chart: LaidOutChart, { width, height, cells }: Arranged, marks: Marks = {}): Drawn {
  const regions = cells.map(({ view, heading, x, y, ...cell }) => {
    const region = chart.nodes.find(({ id }) => id === view.region);
    const title = region?.parent === undefined ? marks.title : region.title;
    const left = x + Math.floor((cell.width - view.width) / 2);
    const top = y + Math.floor((cell.height + heading - view.height) / 2);
    // Lit arrows lie above the others, and those that were taken above all.
    const layer = (link: LaidOutLink): number =>
      [undefined, 'next', 'route', 'path', 'taken'].indexOf(marks.arrows?.get(link)?.mark);
    const links = view.links.toSorted((a, b) => layer(a) - layer(b));
    const frames = view.shapes.filter(({ kind }) => kind === 'frame' || kind === 'group');
    return el(
      'g',
      {},
      el('path', { class: 'divider', d: x > 0 ? `M${x} ${y}v${cell.height}` : `M0 ${y}h${y > 0 ? width : 0}` }),
      title !== undefined && el('text', { class: 'heading', x: x + 12, y: y + 18 }, title),
      el(
        'g',
        { transform: `translate(${left} ${top})` },
        ...frames.map((frame) =>
          el(
            'g',
            { 'data-frame': frame.id },
            rect(`${frame.kind}${isRegion(chart, frame) ? ' region' : ''} ${marksOf(frame.id, marks)}`, frame, 10),
          ),
        ),
        ...links.map((link) => arrow(chart, view, link, marks)),
        ...view.shapes.filter(({ kind }) => kind !== 'group').map((shape) => box(chart, view, shape, marks)),
        ...links.flatMap((link) => stepNumbers(view, link, marks)),
      ),
    );
  });
  return el(
    'g',
    { class: marks.route ? 'sc tracing' : 'sc' },
    rect('sheet', { x: 0.5, y: 0.5, width: width - 1, height: height - 1 }, 12),
    ...regions,
  );
}

const isRegion = ({ nodes }: LaidOutChart, { parent }: Shape): boolean =>
  nodes.some(({ id, type }) => id === parent && type === 'parallel');

const marksOf = (id: string, marks: Marks): string => STATE_MARKS.filter((mark) => marks[mark]?.has(id)).join(' ');

export const rect = (name: string, { x, y, width, height }: Box, rx: number): Drawn =>
  el('rect', { class: name.trim(), x, y, width, height, rx });

/** A line gets the width that the layout has measured, whichever font the reader has. */
export function textLine(name: string, line: string, x: number, y: number): Drawn {
  const textLength = widest([line], name === 'name' || name === 'strong' ? 'title' : 'label');
  return el('text', { class: name, x, y, textLength, lengthAdjust: 'spacingAndGlyphs' }, line);
}

/** Centres lines of text in a box. */
const text = (name: string, lines: readonly string[], { x, y, width, height }: Box): Drawn[] =>
  lines.map((line, at) =>
    textLine(name, line, x + width / 2, y + height / 2 + (at - (lines.length - 1) / 2) * LINE + 4),
  );

/** Returns the place of a frame's title: the first on its upper edge that no arrow passes. */
export function tabOf({ links }: View, { x, y, lines, ...frame }: Shape & Box): Box {
  const width = widest(lines, 'title') + 26;
  const passing = links.flatMap(({ points }) =>
    points.filter((point, at) => point.y <= y + 20 !== (points[at + 1] ?? point).y <= y + 20),
  );
  const free = [x, ...passing.map((point) => point.x + 5)]
    .filter((left) => left >= x && left + width <= x + frame.width)
    .filter((left) => !passing.some((point) => point.x > left && point.x < left + width + 2));
  return { x: free.length > 0 ? Math.min(...free) : x, y, width, height: 24 };
}

function box(chart: LaidOutChart, view: View, shape: Shape & Box, marks: Marks): Drawn {
  const { id, kind, lines, x, y, width, height } = shape;
  const state = chart.nodes.find((node) => node.id === id);
  if (state === undefined) return anyState(chart, view, shape, marks);
  const title = kind === 'frame' && !isRegion(chart, shape) ? [`− ${state.title}`] : lines;
  const body = kind === 'frame' ? tabOf(view, shape) : shape;
  const tokens = kind === 'frame' ? [] : (marks.tokens?.(id) ?? []);
  return group(
    {
      class: `node is-${kind} ${marksOf(id, marks)}`.trim(),
      'data-state': state.path.join('.'),
      ...marks.control?.(state),
    },
    // A page explains a state below the picture, so only a file has the description here.
    el('title', {}, [id, ...(marks.control ? tokens : [state.description])].join('\n')),
    rect('body', body, 8),
    (state.type === 'final' || hintsOf(chart.name).ends.includes(id)) &&
      rect('final', { x: x + 3, y: y + 3, width: width - 6, height: height - 6 }, 5),
    state.isInitial && initial(shape),
    ...text('name', title, kind === 'folded' ? { ...shape, height: lines.length * LINE + 12 } : body),
    ...(kind === 'folded' && !marks.faded?.has(id) ? hidden(chart, shape, marks) : []),
    tokens.length > 0 && token(tokens, shape),
  );
}

/** Draws the start of an arrow that applies everywhere. If it is lit, it names the state that the machine leaves by it. */
function anyState({ nodes }: LaidOutChart, view: View, shape: Shape & Box, { arrows, isQuiet }: Marks): Drawn {
  const lit = view.links.filter(({ from }) => from === shape.id).flatMap((link) => arrows?.get(link) ?? [])[0];
  if (isQuiet && (lit === undefined || leadIn(view, shape.id, lit).length > 0)) return el('g', {});
  const origin = lit?.mark === 'next' ? undefined : nodes.find(({ id }) => id === lit?.origin);
  const lines = origin === undefined ? shape.lines : wrap(`from ${origin.title}`, 'label', shape.x + shape.width - 14);
  const width = Math.max(shape.width, widest(lines, 'label') + 12);
  const grown = (lines.length - 1) * LINE;
  const place = { x: shape.x + shape.width - width, y: shape.y - grown / 2, width, height: shape.height + grown };
  return el('g', { class: `any ${lit?.mark ?? ''}`.trim() }, rect('body', place, 10), ...text('words', lines, place));
}

/** Returns the way from an arrow's origin to its "any state", by at most one corner. It is empty if a state is in the way. */
function leadIn({ shapes, links }: View, start: string, { origin }: Lit): Point[] {
  const from = shapes.find(({ id }) => id === origin);
  const [first, second] = links.find((link) => link.from === start)?.points ?? [];
  if (!from || !first) return [];
  const bottom = from.y + from.height;
  const isStraightBelow =
    first.x > from.x && first.x < from.x + from.width && first.y > bottom && first.y < bottom + 40;
  if (isStraightBelow && first.x === second?.x) return [{ x: first.x, y: bottom }];
  if (first.y !== second?.y || second.x < first.x) return [];
  const [x, { y }] = [from.x + from.width / 2, first];
  if (x >= first.x || (y > from.y - 12 && y < from.y + from.height + 12)) return [];
  const edge = y < from.y ? from.y : bottom;
  const meets = (other: Box, left: number, right: number, top: number, bottom: number): boolean =>
    other.x - 4 < right && other.x + other.width + 4 > left && other.y - 4 < bottom && other.y + other.height + 4 > top;
  const isBlocked = shapes
    .filter((other) => other !== from && (other.kind === 'state' || other.kind === 'folded'))
    .some((other) => meets(other, x, x, Math.min(edge, y), Math.max(edge, y)) || meets(other, x, first.x, y, y));
  return isBlocked ? [] : [edge, y].map((each) => ({ x, y: each }));
}

export const initial = ({ x, y }: Point): Drawn =>
  el(
    'g',
    { class: 'entry-dot', transform: `translate(${x} ${y})` },
    el('path', { class: 'wire', d: 'M0-9h8q5 0 5 5' }),
    el('circle', { class: 'tip', cy: -9, r: 3.5 }),
    el('path', { class: 'tip', d: 'M13 0l-3-5h6z' }),
  );

/** A folded state names its active substates, or else counts all of them. */
function hidden({ nodes }: LaidOutChart, { id, lines, x, y, width, height }: Shape & Box, marks: Marks): Drawn[] {
  const { active, outcome } = marks;
  const leaves = nodes.filter((node) => isBelow(node.id, id) && (node.type === 'atomic' || node.type === 'final'));
  const named = leaves.filter((node) => active?.has(node.id) || node.id === outcome);
  const titles = named.flatMap(({ title }) => wrap(title, 'label', width - 10));
  const top = lines.length * LINE + 12;
  const place = { x: x + 4, y: y + top, width: width - 8, height: height - top - 4 };
  // Where there is room, each substate has a miniature, in rows of five.
  const rows = !marks.isQuiet && place.height >= 3 * LINE + 8 ? Math.ceil(leaves.length / 5) : 0;
  const left = x + (width - Math.min(5, leaves.length) * 12 + 3) / 2;
  const miniatures = leaves.slice(0, rows * 5).map((leaf, at) => {
    const spot = { x: left + (at % 5) * 12, y: place.y + 7 + Math.floor(at / 5) * 10, width: 9, height: 5 };
    return rect(active?.has(leaf.id) ? 'miniature active' : 'miniature', spot, 2);
  });
  const rest = { ...place, y: place.y + rows * 12, height: place.height - rows * 12 };
  return [
    rect('inner', place, 5),
    ...miniatures,
    ...text('words', titles.length > 0 ? titles : wrap(`${leaves.length} substates`, 'label', width - 6), rest),
  ];
}

/** Tokens lie on a state's lower edge, or on the corner of a flat state. They are counted if their labels do not fit. */
function token(labels: readonly string[], state: Box): Drawn {
  const all = [labels.join(', ')];
  const isFlat = state.height < 2 * LINE;
  const lines = widest(all, 'title') <= (isFlat ? 30 : state.width + 44) ? all : [`× ${labels.length}`];
  const width = widest(lines, 'title') + 12;
  const corner = isFlat
    ? { x: state.x + state.width - width + 5, y: state.y - 11 }
    : { x: state.x + (state.width - width) / 2, y: state.y + state.height - 5 };
  const place = { width, height: 17, ...corner };
  return el('g', { class: 'marker' }, rect('', place, 8.5), ...text('name', lines, place));
}

interface ArrowDrawing {
  readonly lines: readonly string[];
  readonly place: Box;
  readonly points: readonly Point[];
}

/** Returns an arrow's line, and the place of its label. A label that has grown takes the room of a hidden "any state". */
function drawingOf(view: View, link: LaidOutLink, { arrows, isQuiet }: Marks): ArrowDrawing {
  const { from, label, reasons } = link;
  const lit = arrows?.get(link);
  const lines = lit?.lines ?? labelLines(reasons, label);
  const lead = isQuiet && lit && from.startsWith('any ') ? leadIn(view, from, lit) : [];
  const { width, height } = sizeOfLines(lines);
  const spare = label.width - width;
  const x = label.x + (lead.length > 1 && spare < 0 ? spare : spare / 2);
  const place: Box = { x, y: label.y + (label.height - height) / 2, width, height };
  return { lines, place, points: [...lead, ...link.points] };
}

/** An arrow's numbers stand on the upper edge of its label. Of many, only the first and the last are written. */
function stepNumbers(view: View, link: LaidOutLink, marks: Marks): Drawn[] {
  const { numbers = [], mark } = marks.arrows?.get(link) ?? {};
  if (numbers.length === 0) return [];
  const label = drawingOf(view, link, marks).place;
  const words = [numbers.length > 3 ? `${numbers[0]} … ${numbers.at(-1)}` : numbers.join(', ')];
  const width = Math.max(18, widest(words, 'title') + 10);
  const place = { x: label.x + (label.width - width) / 2, y: label.y - 17, width, height: 18 };
  return [
    el(
      'g',
      { class: `step ${mark}${marks.chosenArrows?.has(link) ? ' chosen' : ''}` },
      rect('', place, 9),
      ...text('name', words, place),
    ),
  ];
}

function arrow(chart: LaidOutChart, view: View, link: LaidOutLink, marks: Marks): Drawn {
  const { arrows, isQuiet, visited } = marks;
  const { from, isMain, reasons } = link;
  // The usual path must not be mistaken for the machine's own.
  const isPath = visited !== undefined;
  const isEverywhere = from.startsWith('any ');
  const lit = arrows?.get(link);
  const { lines, place, points } = drawingOf(view, link, marks);
  const look = lit?.mark ?? (isQuiet ? 'faded' : isMain && !isPath ? 'spine' : '');
  const code = chart.transitions
    .filter(({ id }) => reasons.some(({ transitions }) => transitions.includes(id)))
    .map(({ event, guard, actions }) =>
      [event || 'always', guard && `[${guard}]`, actions.length > 0 && `/ ${actions.join(', ')}`]
        .filter(Boolean)
        .join(' '),
    );
  const causes = lines.at(-1)?.endsWith(MORE) ? [causesOf(reasons).join('\nor '), ''] : [];
  const classes = ['edge', isEverywhere && 'everywhere', look, marks.chosenArrows?.has(link) && 'chosen'];
  const control = marks.arrowControl?.(link);
  return group(
    { class: classes.filter(Boolean).join(' '), ...control },
    control === undefined && el('title', {}, [...causes, ...new Set(code)].join('\n')),
    ...wire(points),
    rect('plate', place, 6),
    ...text('words', lines, place),
  );
}

/** Returns a line with round corners, and its arrowhead. */
export function wire(points: readonly Point[]): Drawn[] {
  const towards = (from: Point, to: Point, most: number): string => {
    const share = Math.min(0.5, most / Math.hypot(to.x - from.x, to.y - from.y));
    return `${+(from.x + (to.x - from.x) * share).toFixed(1)} ${+(from.y + (to.y - from.y) * share).toFixed(1)}`;
  };
  const steps = points.map((point, at) => {
    const [before, after] = [points[at - 1], points[at + 1]];
    if (before === undefined) return `M${point.x} ${point.y}`;
    if (after === undefined) return `L${towards(point, before, 4)}`;
    return `L${towards(point, before, 8)}Q${point.x} ${point.y} ${towards(point, after, 8)}`;
  });
  const [last, end] = points.slice(-2) as [Point, Point];
  const angle = Math.round((Math.atan2(end.y - last.y, end.x - last.x) * 180) / Math.PI);
  return [
    el('path', { class: 'wire', d: steps.join('') }),
    el('path', { class: 'tip', d: 'M-.5 0l-8-4v8z', transform: `translate(${end.x} ${end.y}) rotate(${angle})` }),
  ];
}
