/**
 * Writes a chart as a Mermaid `stateDiagram-v2`, which GitHub and many editors draw.
 *
 * Mermaid moves a state to the first place where a transition mentions it. So a line that leaves a composite state is
 * written twice: inside the state, where it leads to a box with the target's name, and again around it. Mermaid also
 * allows neither text in a composite state nor a line from the state into itself. So a box inside it stands for the
 * whole state.
 */
import type { Chart, ChartState } from './model.ts';
import { divide, type Sheet, type SheetBox } from './sheets.ts';
import { wrap } from './text.ts';
import { bundlesOf, internalOf, type Run } from './transitions.ts';

/** The text of a box may be this wide, by our own measure. */
const TEXT_WIDTH = 284;
/** An alternative for the event above it begins with these spaces, which Mermaid keeps. */
const ALTERNATIVE = '\u00a0\u00a0\u00a0';

export function renderMermaid(chart: Chart): string {
  const [root] = chart.states;
  if (root === undefined) throw new TypeError(`the chart ${chart.name} has no states`);
  const sheets = divide(chart);
  const [only] = sheets;
  const body =
    only?.top === root
      ? contentOf(chart, only)
      : composite(root, inParallel([wholeBox(chart, root, root), ...sheets.map((sheet) => opened(chart, sheet))]));
  return ['stateDiagram-v2', ...indented(body), ''].join('\n');
}

const composite = ({ id, label }: ChartState, content: readonly string[]): string[] => [
  `state "${escaped(label)}" as ${idOf(id)} {`,
  ...indented(content),
  '}',
];

const opened = (chart: Chart, sheet: Sheet): string[] => composite(sheet.top, contentOf(chart, sheet));

const inParallel = (parts: readonly (readonly string[])[]): string[] =>
  parts.filter((part) => part.length > 0).flatMap((part, index) => (index === 0 ? part : ['--', ...part]));

/** Returns the lines for the content of a composite state, or of a chart without regions. */
function contentOf(chart: Chart, { top, boxes, arrows, inner }: Sheet): string[] {
  const ids = new Map(boxes.map(({ id, state, kind }) => [id, idOf(kind === 'closed' ? state.id : id)]));
  // Around a composite state, its inner lines are drawn in short. They are left out if they lead to a state even
  // further out.
  const isElsewhere = (id: string): boolean =>
    boxes.some((box) => box.id === id && (box.kind === 'from' || box.kind === 'to'));
  const told = arrows.filter(
    ({ source, target, isBrief }) => !isBrief || !(isElsewhere(source) || isElsewhere(target)),
  );
  const used = new Set(told.flatMap(({ source, target }) => [source, target]));
  const around = chart.states.filter(
    ({ id }) => id !== top.id && told.some(({ isInwards, source }) => isInwards && source === id),
  );
  const wholes = [...around.map((state) => wholeBox(chart, top, state)), wholeBox(chart, top, top, used.has(top.id))];
  const sections = boxes
    .filter(({ id }) => !isElsewhere(id) || used.has(id))
    .map((box) => {
      const open = inner.find((sheet) => sheet.top === box.state);
      return open === undefined ? plainBox(chart, box) : [...opened(chart, open), ...beginning(box)];
    });
  if (top.type === 'parallel') return inParallel([wholes.flat(), ...sections]);
  const lines = bundlesOf(told).flatMap(({ sources, target, isInwards, label }) =>
    sources.map(
      (source) =>
        `${isInwards ? wholeId(top, source) : (ids.get(source) ?? '')} --> ${ids.get(target) ?? ''} : ${label.map(textOf).join('<br/>')}`,
    ),
  );
  return [...wholes.flat(), ...sections.flat(), ...lines];
}

function plainBox(chart: Chart, box: SheetBox): string[] {
  const { id, state, kind } = box;
  if (kind === 'from' || kind === 'to')
    return [`state "${kind === 'from' ? 'from' : 'to'} ${escaped(state.path.slice(1).join('.'))}" as ${idOf(id)}`];
  return [
    `state "${escaped(state.label)}" as ${idOf(id)}`,
    ...textLines(idOf(id), state, internalOf(state, chart)),
    ...beginning(box),
    ...(state.type === 'final' ? [`${idOf(id)} --> [*]`] : []),
  ];
}

const beginning = ({ id, state, kind, isInitial }: SheetBox): string[] =>
  isInitial ? [`[*] --> ${idOf(kind === 'closed' ? state.id : id)}`] : [];

/**
 * Returns a box that stands for a whole state. It has the state's text, and lines begin there that can be taken from
 * anywhere in the state.
 */
function wholeBox(chart: Chart, top: ChartState, state: ChartState, isUsed = true): string[] {
  const text = state === top ? textLines(wholeId(top, state.id), state, internalOf(state, chart)) : [];
  if (text.length === 0 && !isUsed) return [];
  return [`state "anywhere in ${escaped(state.label)}" as ${wholeId(top, state.id)}`, ...text];
}

const wholeId = (top: ChartState, id: string): string =>
  `${idOf(top.id)}_anywhere${id === top.id ? '' : `_${idOf(id)}`}`;

function textLines(id: string, { tags, description }: ChartState, internal: readonly (readonly Run[])[]): string[] {
  const paragraphs: (readonly Run[])[] = [
    ...(description === undefined ? [] : [[{ kind: 'description', text: description } as const]]),
    ...(tags.length === 0 ? [] : [[{ kind: 'tags', text: tags.join(' · ') } as const]]),
    ...internal,
  ];
  return paragraphs.map((runs) => {
    const lines = wrap(runs.map(({ text }) => text).join(' '), 'label', TEXT_WIDTH).map(escaped);
    return `${id} : ${runs[0]?.kind === 'guard' ? ALTERNATIVE : ''}${lines.join('<br/>')}`;
  });
}

const textOf = (runs: readonly Run[]): string => escaped(runs.map(({ text }) => text).join(' '));

const indented = (lines: readonly string[]): string[] => lines.map((line) => `  ${line}`);

/** Makes an id of letters, digits and underscores, which are safe everywhere. */
const idOf = (id: string): string => id.replaceAll(/\W+/g, '_');

/** Escapes the characters that have a meaning in Mermaid or Markdown. */
const escaped = (text: string): string =>
  text.replaceAll(/[#;<>&"%{}]/g, (character) => `#${character.charCodeAt(0)};`);
