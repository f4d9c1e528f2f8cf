/** Draws a chart as a tree of SVG elements. A page hands the tree to Preact, and a file gets it as text. */
import { hintsOf } from './hints.ts';
import { labelLines, sizeOfLines } from './labels.ts';
import type { Box, LaidOutChart, LaidOutLink, Point, Reason, Shape, TitledState, View } from './laid-out.ts';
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

/** An arrow with several of these marks shows the first. */
const MARKS = ['route', 'taken', 'next'] as const;

/** Holds what a page adds to the picture. The sets have ids of states and of transitions. */
export interface Marks extends Partial<Record<(typeof MARKS)[number] | 'active', ReadonlySet<string>>> {
  /** Returns further attributes for a state, or for the title of a frame or region. */
  readonly control?: (state: TitledState) => object;
  /** Returns the labels of the tokens in a state. */
  readonly tokens?: (id: string) => readonly string[];
}

export function picture(chart: LaidOutChart, { width, height, cells }: Arranged, marks: Marks = {}): Drawn {
  const regions = cells.map(({ view, heading, x, y, ...cell }) => {
    const region = chart.nodes.find(({ id }) => id === view.region);
    const left = x + Math.floor((cell.width - view.width) / 2);
    const top = y + Math.floor((cell.height + heading - view.height) / 2);
    const frames = view.shapes.filter(({ kind }) => kind === 'frame' || kind === 'group');
    return el(
      'g',
      {},
      el('path', { class: 'divider', d: x > 0 ? `M${x} ${y}v${cell.height}` : `M0 ${y}h${y > 0 ? width : 0}` }),
      region?.parent !== undefined && el('text', { class: 'heading', x: x + 12, y: y + 18 }, region.title),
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
        ...view.links.map((link) => arrow(chart, view, link, marks)),
        ...view.shapes.filter(({ kind }) => kind !== 'group').map((shape) => box(chart, view, shape, marks)),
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

const marksOf = (id: string, marks: Marks): string =>
  [...MARKS, 'active' as const].filter((mark) => marks[mark]?.has(id)).join(' ');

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
  if (state === undefined)
    return el(
      'g',
      {
        class: view.links.some(
          ({ from, reasons }) =>
            from === id && reasons.some(({ transitions }) => transitions.some((each) => marks.route?.has(each))),
        )
          ? 'any route'
          : 'any',
      },
      rect('body', shape, 10),
      ...text('words', lines, shape),
    );
  const title = kind === 'frame' && !isRegion(chart, shape) ? [`− ${state.title}`] : lines;
  const body = kind === 'frame' ? tabOf(view, shape) : shape;
  const tokens = kind === 'frame' ? [] : (marks.tokens?.(id) ?? []);
  return el(
    'g',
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
    ...(kind === 'folded' ? hidden(chart, shape, marks) : []),
    tokens.length > 0 && token(tokens, shape),
  );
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
function hidden({ nodes }: LaidOutChart, { id, lines, x, y, width, height }: Shape & Box, { active }: Marks): Drawn[] {
  const leaves = nodes.filter((node) => isBelow(node.id, id) && (node.type === 'atomic' || node.type === 'final'));
  const titles = leaves.filter((node) => active?.has(node.id)).flatMap(({ title }) => wrap(title, 'label', width - 10));
  const top = lines.length * LINE + 12;
  const place = { x: x + 4, y: y + top, width: width - 8, height: height - top - 4 };
  // Where there is room, each substate has a miniature, in rows of five.
  const rows = place.height >= 3 * LINE + 8 ? Math.ceil(leaves.length / 5) : 0;
  const left = x + (width - Math.min(5, leaves.length) * 12 + 3) / 2;
  const miniatures = leaves.slice(0, rows * 5).map((leaf, at) => {
    const spot = { x: left + (at % 5) * 12, y: place.y + 7 + Math.floor(at / 5) * 10, width: 9, height: 5 };
    return rect(active?.has(leaf.id) ? 'miniature active' : 'miniature', spot, 2);
  });
  const rest = { ...place, y: place.y + rows * 12, height: place.height - rows * 12 };
  return [
    rect('inner', place, 5),
    ...miniatures,
    ...text('words', titles.length > 0 ? titles : [`+ ${leaves.length} states`], rest),
  ];
}

/** Tokens lie on the lower edge of their state. They are counted if their labels do not fit. */
function token(labels: readonly string[], state: Box): Drawn {
  const all = [labels.join(', ')];
  const lines = widest(all, 'title') <= state.width + 44 ? all : [`× ${labels.length}`];
  const width = widest(lines, 'title') + 12;
  const place = { x: state.x + (state.width - width) / 2, y: state.y + state.height - 5, width, height: 17 };
  return el('g', { class: 'marker' }, rect('', place, 8.5), ...text('name', lines, place));
}

function arrow(
  chart: LaidOutChart,
  view: View,
  { from, to, isRepeated, isMain, points, label, reasons }: LaidOutLink,
  marks: Marks,
): Drawn {
  const isEverywhere = from.startsWith('any ');
  // A state's own variant of what applies everywhere has a guard that the label lacks, so it is not promised as next.
  const isVariant = (id: string): boolean => isEverywhere && !isBelow(to, id.slice(0, id.indexOf(':')));
  // A transition that is drawn twice was taken once: along the arrow of the state that it left.
  const isTakenElsewhere = (id: string): boolean =>
    isEverywhere &&
    view.links.some(
      (link) =>
        link.isRepeated &&
        marks.taken?.has(link.from) &&
        link.reasons.some(({ transitions }) => transitions.includes(id)),
    );
  const has = (mark: (typeof MARKS)[number] | undefined, { transitions }: Reason): boolean =>
    mark !== undefined &&
    (!isRepeated || marks[mark]?.has(from) === true) &&
    transitions.some(
      (id) =>
        marks[mark]?.has(id) && !(mark === 'next' && isVariant(id)) && !(mark === 'taken' && isTakenElsewhere(id)),
    );
  const mark = MARKS.find((each) => reasons.some((reason) => has(each, reason)));
  const marked = reasons.filter((reason) => has(mark, reason));
  const lines = labelLines(mark === undefined ? reasons : marked.slice(0, mark === 'taken' ? 1 : undefined), label);
  const { width, height } = sizeOfLines(lines);
  const place = { x: label.x + (label.width - width) / 2, y: label.y + (label.height - height) / 2, width, height };
  const code = chart.transitions
    .filter(({ id }) => reasons.some(({ transitions }) => transitions.includes(id)))
    .map(({ event, guard, actions }) =>
      [event || 'always', guard && `[${guard}]`, actions.length > 0 && `/ ${actions.join(', ')}`]
        .filter(Boolean)
        .join(' '),
    );
  return el(
    'g',
    { class: `edge ${isEverywhere ? 'everywhere ' : ''}${mark ?? (isMain ? 'spine' : '')}`.trim() },
    el('title', {}, [...new Set(code)].join('\n')),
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
