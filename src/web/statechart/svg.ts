/** Draws a chart as one SVG file that loads nothing, in light or dark colours as its reader prefers. */
import { escapeMarkup } from '../../common/markup.ts';
import type { LaidOutChart, LaidOutEdge, LaidOutReference, LaidOutState, TextLine } from './laid-out.ts';
import { descriptionElement, tipElement, type Tip } from './svg-description.ts';
import { legendOf } from './svg-legend.ts';
import { dotElement, grown, pathElement, rectElement, round, textElements } from './svg-shapes.ts';
import { css, LIT_BOX, LIT_LINE } from './svg-style.ts';
import { groupBy } from './transitions.ts';

const MARGIN = 8;
/** The longest entry of the legend needs this width. */
const NARROWEST = 340;

/** Returns the picture. `homes` names for each state the picture that shows it in full, if a chart has several. */
export function renderSvg(chart: LaidOutChart, homes: ReadonlyMap<string, string> = new Map()): string {
  const fileOf = (state: string): string => {
    const home = homes.get(state) ?? chart.name;
    return home === chart.name ? '' : `${home}.svg`;
  };
  // Selectors use short class names, since the ids of states are long and have dots.
  const ids = [...new Set([...chart.nodes.map(({ id }) => id), ...chart.references.map(({ state }) => state)])];
  const classOf = (state: string): string => `s${ids.indexOf(state)}`;
  const states = chart.nodes.map((state) => stateElement(state, classOf(state.id), fileOf(state.id)));
  const tips = states.flatMap((state) => state.tips);
  const lines = groupBy(chart.edges, ({ labelX, labelY }) => `${round(labelX)} ${round(labelY)}`);
  const inner = Math.max(round(chart.width), NARROWEST);
  const legend = legendOf(chart, tips.length > 0, inner);
  const top = -legend.height - 2 * MARGIN;
  const page = { x: -MARGIN, y: top, width: round(inner + 2 * MARGIN), height: round(chart.height - top + MARGIN) };
  const about = [chart.nodes[0]?.description, 'A statechart, drawn from the machine that a Runnel node runs.'];
  // A group lies above the frames around it and below its states. It is translucent, since its states may be frames.
  const isFrame = chart.nodes.map(({ type }) => type === 'compound' || type === 'parallel');
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${page.width}" height="${page.height}" viewBox="${page.x} ${page.y} ${page.width} ${page.height}" role="graphics-document" aria-labelledby="title" aria-describedby="desc">`,
    `<title id="title">${escapeMarkup(chart.title)}</title>`,
    `<desc id="desc">${escapeMarkup(about.filter(Boolean).join(' '))}</desc>`,
    `<style>${[css, ...hoverRules(lines, tips, classOf)].join('\n')}</style>`,
    `<defs>${markerElement('head', 9)}${markerElement('lit', 12)}</defs>`,
    rectElement('page', page, 0),
    `<g role="group" aria-label="Legend" transform="translate(0 ${top + MARGIN})">${legend.element}</g>`,
    ...states.filter((_, index) => isFrame[index]).map(({ element }) => element),
    ...chart.groups.map((group) => rectElement('group', group, 14)),
    ...states.filter((_, index) => !isFrame[index]).map(({ element }) => element),
    ...chart.references.map((box) => referenceElement(box, classOf(box.state), fileOf(box.state))),
    ...chart.initials.map(({ points }) => pathElement('wire arrow', points) + dotElement('dot', points[0])),
    ...lines.map(lineElement),
    ...chart.junctions.map((point) => dotElement('dot', point, 2.5)),
    ...tips.map((tip) => tipElement(tip, { width: inner, height: round(chart.height) })),
    '</svg>',
    '',
  ].join('\n');
}

const markerElement = (id: string, size: number): string =>
  `<marker id="${id}" viewBox="0 0 8 8" refX="7.5" refY="4" markerUnits="userSpaceOnUse" markerWidth="${size}" markerHeight="${size}" orient="auto"><path${id === 'head' ? ' class="dot"' : ''} d="M0 .5 8 4 0 7.5z"/></marker>`;

/** Returns the rules that light a line with the states at its ends, light the lines that leave a state, and show tips. */
function hoverRules(
  lines: readonly (readonly LaidOutEdge[])[],
  tips: readonly Tip[],
  classOf: (state: string) => string,
): string[] {
  const anyOf = (states: readonly string[]): string => [...new Set(states)].map((id) => `.${classOf(id)}`).join(',');
  const chosen = (id: string): string => `svg:has(#${id}:is(:hover,:focus))`;
  return [
    `.line:is(:hover,:focus){${LIT_LINE}}`,
    ...lines.flatMap((edges, index) => [
      `${chosen(`l${index}`)} :is(${anyOf(edges.flatMap(({ source, target }) => [source, target]))})>rect:first-child{${LIT_BOX}}`,
      `.leaf:is(${anyOf(edges.map(({ source }) => source))}):hover~#l${index}{${LIT_LINE}}`,
    ]),
    ...tips.map(({ id }) => `${chosen(id)} #${id}tip{display:inline}`),
  ];
}

/** Returns a state's element. Its name is a link if another file shows the state in full. */
function stateElement(
  { id, path, type, isRegion, depth, text, ...box }: LaidOutState,
  name: string,
  file: string,
): { readonly element: string; readonly tips: readonly Tip[] } {
  const isFrame = type === 'compound' || type === 'parallel';
  const look = isFrame ? `${depth % 2 === 0 ? 'even' : 'odd'}${isRegion ? ' region' : ''}` : 'state';
  const linesOf = (...kinds: readonly string[]): TextLine[] =>
    text.filter(({ runs }) => kinds.includes(runs[0]?.kind ?? ''));
  const title = textElements(linesOf('heading', 'title'));
  const description = descriptionElement(linesOf('description'), name);
  const element = [
    `<g id="${escapeMarkup(id)}" class="${name}${isFrame ? '' : ' leaf'}" data-state="${escapeMarkup(path.join('.'))}">`,
    rectElement(look, box),
    type === 'final' ? rectElement('inset', grown(box, -3), 6) : '',
    file === '' ? title : `<a href="${file}">${title}</a>`,
    textElements(linesOf('tags')),
    description.element,
    textElements(linesOf('event', 'guard', 'actions')),
    '</g>',
  ];
  return { element: element.join(''), tips: description.tips };
}

function referenceElement({ state, isClosed, text, ...box }: LaidOutReference, name: string, file: string): string {
  const rect = rectElement(isClosed ? 'closed' : 'elsewhere', box, isClosed ? 8 : 11);
  return `<a class="box leaf ${name}" href="${file}#${escapeMarkup(state)}">${rect}${textElements(text)}</a>`;
}

/** Returns the element for edges that share a label. Where they have joined, only the first one is drawn. */
function lineElement(edges: readonly LaidOutEdge[], index: number): string {
  const [first] = edges;
  if (first === undefined) return '';
  const drawn = new Set<string>();
  const paths = edges.map(({ points, isAlways, isInwards, isFromGroup }) => {
    const piece = (end: number): string => pathElement('', points.slice(end - 2, end));
    let end = points.length;
    while (end > 1 && drawn.has(piece(end))) end -= 1;
    for (let next = 2; next <= points.length; next += 1) drawn.add(piece(next));
    if (end === 1) return '';
    const look = `wire${end === points.length ? ' arrow' : ''}${isAlways ? ' always' : ''}`;
    const ring = isInwards || isFromGroup ? dotElement('ring', points[0]) : '';
    return pathElement('reach', points.slice(0, end)) + pathElement(look, points.slice(0, end)) + ring;
  });
  const nameOf = (state: string): string => state.slice(state.lastIndexOf('.') + 1);
  const ends = `${edges.map(({ source }) => nameOf(source)).join(', ')} → ${nameOf(first.target)}`;
  const label = { x: first.labelX, y: first.labelY, width: first.labelWidth, height: first.labelHeight };
  return [
    `<g id="l${index}" class="line" tabindex="0" role="group"><title>${escapeMarkup(ends)}</title>`,
    rectElement('label', grown(label, 1), 3),
    ...paths,
    textElements(first.text),
    '</g>',
  ].join('');
}
