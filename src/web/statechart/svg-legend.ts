/** Draws the legend of a picture, with a sample of each sign that the picture uses. */
import type { LaidOutChart, Point, Run } from './laid-out.ts';
import { dotElement, grown, pathElement, rectElement, textElements } from './svg-shapes.ts';
import { runsWidth } from './text.ts';

const ROW = 20;
const SAMPLE = 26;
const AFTER_SAMPLE = 6;
const BETWEEN = 18;

interface Entry {
  /** Draws the sample, given the middle of its left edge. */
  readonly sample: (at: Point) => string;
  readonly runs: readonly Run[];
}

const arrow =
  (name = '', dot?: string) =>
  (at: Point): string =>
    pathElement(`wire arrow${name}`, [at, { x: at.x + SAMPLE, y: at.y }]) +
    (dot === undefined ? '' : dotElement(dot, { x: at.x + 4, y: at.y }));

const box =
  (name: string, isDouble = false) =>
  ({ x, y }: Point): string => {
    const outer = { x, y: y - 7, width: SAMPLE, height: 14 };
    return rectElement(name, outer, 4) + (isDouble ? rectElement('inset', grown(outer, -3), 2) : '');
  };

const underline = ({ x, y }: Point): string =>
  `<text class="description term" x="${x}" y="${y + 4}" aria-hidden="true">word</text>`;

function entriesOf({ edges, initials, nodes, references, groups }: LaidOutChart, hasTerms: boolean): Entry[] {
  const entry = (isUsed: boolean, sample: Entry['sample'], text: string): Entry[] =>
    isUsed ? [{ sample, runs: [{ kind: 'description', text }] }] : [];
  const hasElse = [...nodes, ...edges].some(({ text }) =>
    text.some(({ runs }) => runs.some((run) => run.text === '[else]')),
  );
  const transition: Run[] = [
    { kind: 'event', text: 'event' },
    { kind: 'guard', text: '[guard]' },
    { kind: 'actions', text: '/ actions' },
    ...(hasElse ? [{ kind: 'description', text: '· [else]: no guard before it holds' } as const] : []),
  ];
  const has = <T>(items: readonly T[], key: keyof T): boolean => items.some((item) => item[key] === true);
  const hasFinal = nodes.some(({ type }) => type === 'final');
  const hasElsewhere = references.some(({ isClosed }) => !isClosed);
  return [
    { sample: arrow(), runs: transition },
    ...entry(has(edges, 'isAlways'), arrow(' always'), 'at once, when its guard holds'),
    ...entry(initials.length > 0, arrow('', 'dot'), 'begins here'),
    ...entry(groups.length > 0, box('group'), 'states that share transitions'),
    ...entry(
      has(edges, 'isInwards') || groups.length > 0,
      arrow('', 'ring'),
      groups.length > 0
        ? 'from each state in the frame that the ring is on or in'
        : 'from anywhere in a state around it',
    ),
    ...entry(has(nodes, 'isRegion'), box('odd region'), 'a region, active beside the others'),
    ...entry(hasFinal, box('state', true), 'final'),
    ...entry(has(references, 'isClosed'), box('closed'), 'a state whose inside is drawn elsewhere'),
    ...entry(hasElsewhere, box('elsewhere'), 'a link to a state that is drawn elsewhere'),
    ...entry(hasTerms, underline, 'explained on hover and focus'),
  ];
}

/** Returns the legend in rows of at most this width, with positions from its own corner. */
export function legendOf(
  chart: LaidOutChart,
  hasTerms: boolean,
  width: number,
): { readonly element: string; readonly height: number } {
  let [x, y] = [0, ROW / 2];
  const elements = entriesOf(chart, hasTerms).map(({ sample, runs }) => {
    const length = Math.ceil(SAMPLE + AFTER_SAMPLE + runsWidth(runs));
    if (x > 0 && x + length > width) [x, y] = [0, y + ROW];
    const element = sample({ x, y }) + textElements([{ x: x + SAMPLE + AFTER_SAMPLE, y: y + 4, runs }]);
    x += length + BETWEEN;
    return element;
  });
  return { element: elements.join(''), height: y + ROW / 2 };
}
