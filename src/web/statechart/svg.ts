/** Writes a chart as one SVG file that loads nothing. It is dark on a screen that prefers so, and light in print. */
import { escapeMarkup } from '../../common/markup.ts';
import { splitCitation } from './bolt-links.ts';
import type { LaidOutChart, View } from './laid-out.ts';
import { legendOf } from './legend.ts';
import { el, picture, rect, textLine, type Drawn } from './picture.ts';
import { arrange, firstViews, fullViews } from './regions.ts';
import { pictureCss } from './svg-style.ts';
import { LINE, widest, wrap } from './text.ts';
import { codeOf } from './transitions.ts';

const MARGIN = 10;
/** The legend needs this width. */
const NARROWEST = 640;
/** A browser would cut off a wider picture on upright paper. */
const PORTRAIT_WIDTH = 1_050;
const NOTE_WIDTH = 320;

/** Returns the full views of those regions that have folded states at the start. */
export const detailViews = (chart: LaidOutChart): View[] =>
  fullViews(chart).filter((view) => !firstViews(chart).includes(view));

/** Returns all of a chart: the picture that the dashboard shows, its folded regions in full, and a note on each state. */
export const renderSvg = (chart: LaidOutChart): string =>
  svgOf(chart, [firstViews(chart), ...detailViews(chart).map((view) => [view])], true);

export function svgOf(chart: LaidOutChart, sheets: readonly (readonly View[])[], hasNotes = false): string {
  const arranged = sheets.map((views) => arrange(views, chart.width));
  const inner = Math.max(NARROWEST, ...arranged.map(({ width }) => width));
  let x = 0;
  const legend = legendOf(sheets.flat()).map(([sample, meaning]) => {
    const entry = moved(x, 22, sample, textLine('quiet', meaning, 36, 13));
    x += widest([meaning], 'label') + 56;
    return entry;
  });
  const blocks = arranged.map((sheet) => ({ drawn: picture(chart, sheet), height: sheet.height }));
  if (hasNotes) blocks.push(notes(chart, inner));
  let y = 48;
  const parts = blocks.map(({ drawn, height }) => {
    const part = moved(0, y, drawn);
    y += height + MARGIN;
    return part;
  });
  const [width, height] = [inner + 2 * MARGIN, y + MARGIN];
  const svg = el(
    'svg',
    {
      xmlns: 'http://www.w3.org/2000/svg',
      class: 'sc',
      width,
      height,
      viewBox: `0 0 ${width} ${height}`,
      role: 'graphics-document',
    },
    el('title', {}, chart.title),
    el('desc', {}, chart.nodes[0]?.description ?? ''),
    el(
      'style',
      {},
      `${pictureCss((light) => light)}\n@media screen and (prefers-color-scheme:dark){${pictureCss((_, dark) => dark)}}`,
    ),
    width > PORTRAIT_WIDTH && el('style', {}, '@page{size:landscape}'),
    rect('paper', { x: 0, y: 0, width, height }, 0),
    moved(MARGIN, MARGIN, el('text', { class: 'heading', y: 12 }, chart.title), ...legend, ...parts),
  );
  return `${markup(svg)}\n`;
}

const moved = (x: number, y: number, ...children: Drawn[]): Drawn =>
  el('g', { transform: `translate(${x} ${y})` }, ...children);

/** Paper has no tooltips, so columns of text give each state's id, meaning, guards and actions. */
function notes(chart: LaidOutChart, width: number): { drawn: Drawn; height: number } {
  const columns = Math.floor(width / NOTE_WIDTH);
  const step = Math.floor(width / columns);
  const all = chart.nodes.map((state) => {
    const { text, link } = splitCitation(state.description ?? '');
    const lines = (name: string, words: string, hanging = 0) =>
      wrap(words, 'label', step - 32)
        .filter(Boolean)
        .map((line, at) => ({ name, line, x: at > 0 ? hanging : 0 }));
    return [
      ...lines('strong', state.title),
      ...lines('quiet', [state.path.join('.'), ...state.tags].join(' · ')),
      ...lines('meaning', text),
      ...lines('cited', link?.label ?? ''),
      ...codeOf(state, chart).flatMap((line) => lines('quiet', line, 12)),
    ].map(({ name, line, x }, at) => {
      const drawn = textLine(name, line, x, (at + 1) * LINE);
      return name === 'cited' ? el('a', { href: link?.url }, drawn) : drawn;
    });
  });
  const share = ((all.flat().length + all.length) * LINE) / columns;
  let [x, y, height] = [0, 0, 0];
  const placed = all.map((lines) => {
    if (y >= share) [x, y] = [x + step, 0];
    const note = moved(x, y, ...lines);
    y += (lines.length + 1) * LINE;
    height = Math.max(height, y);
    return note;
  });
  return { drawn: el('g', {}, ...placed), height };
}

function markup(drawn: Drawn | string): string {
  if (typeof drawn === 'string') return escapeMarkup(drawn);
  const { tag, attributes, children } = drawn;
  const written = Object.entries(attributes).map(([name, value]) => ` ${name}="${escapeMarkup(String(value))}"`);
  return `${tag === 'g' ? '\n' : ''}<${tag}${written.join('')}>${children.map(markup).join('')}</${tag}>`;
}
