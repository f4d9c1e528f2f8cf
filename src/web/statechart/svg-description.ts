/** Writes the description of a state for a picture: its citation is a link, and each term has a tip with its meaning. */
import { escapeMarkup } from '../../common/markup.ts';
import { splitCitation } from './bolt-links.ts';
import { splitTerms, type Term } from './glossary.ts';
import type { Point, TextLine } from './laid-out.ts';
import type { Size } from './pack.ts';
import { fitted, position, rectElement, round } from './svg-shapes.ts';
import { flow, styles, textWidth } from './text.ts';

const TIP_WIDTH = 280;
const TIP_PADDING = 8;

/** Describes one use of a term, by the start of the line where it begins and the baseline where it ends. */
export interface Tip extends Point {
  readonly id: string;
  readonly term: Term;
  readonly lastY: number;
}

/** Returns a piece of a description, which begins a line at `start` or else follows the piece before it. */
const span = (text: string, start?: Point): string =>
  `<tspan ${start ? `${position(start)} ` : ''}${fitted(textWidth(text, 'description'))}>${escapeMarkup(text)}</tspan>`;

/** Returns one element for all lines, so that a term or link that goes on in the next line is one stop of the Tab key. */
export function descriptionElement(
  lines: readonly TextLine[],
  idPrefix: string,
): { readonly element: string; readonly tips: readonly Tip[] } {
  let whole = '';
  const ranges = lines.map((line) => {
    const start = whole.length;
    whole += `${line.runs.map(({ text }) => text).join(' ')} `;
    return { ...line, start, end: whole.length };
  });
  const rangesOf = (from: number, to: number) => ranges.filter(({ start, end }) => start < to && end > from);
  const spans = (from: number, to: number): string =>
    rangesOf(from, to)
      .map((line) => {
        const text = whole.slice(Math.max(from, line.start), Math.min(to, line.end));
        return span(text, line.start < from ? undefined : line);
      })
      .join('');

  const { text, link } = splitCitation(whole.trimEnd());
  const tips: Tip[] = [];
  let at = 0;
  const parts = splitTerms(text).map((part) => {
    const from = at;
    at += part.text.length;
    const [first, ...more] = rangesOf(from, at);
    if (part.term === undefined || first === undefined) return spans(from, at);
    const id = `${idPrefix}t${tips.length}`;
    tips.push({ id, term: part.term, x: first.x, y: first.y, lastY: (more.at(-1) ?? first).y });
    return `<tspan id="${id}" class="term" tabindex="0" role="term" aria-describedby="${id}tip">${spans(from, at)}</tspan>`;
  });
  const citation = link ? `${spans(at, at + 1)}<a href="${link.url}">${spans(at + 1, whole.length - 1)}</a>` : '';
  return { element: whole === '' ? '' : `<text class="description">${parts.join('')}${citation}</text>`, tips };
}

/** Returns a tip, which lies below its term, or above it at the lower edge of the picture. */
export function tipElement({ id, term, ...place }: Tip, picture: Size): string {
  const { lineHeight } = styles.description;
  const lines = flow([{ kind: 'description', text: term.meaning }], TIP_WIDTH - 2 * TIP_PADDING);
  const height = lines.length * lineHeight + 2 * TIP_PADDING;
  const x = Math.max(0, Math.min(round(place.x), round(picture.width) - TIP_WIDTH));
  const below = round(place.lastY) + TIP_PADDING;
  const y = below + height <= picture.height ? below : round(place.y) - lineHeight - height;
  const spans = lines.map(({ runs }, index) => {
    const start = { x: x + TIP_PADDING, y: y + TIP_PADDING + 11 + index * lineHeight };
    return span(`${runs.map(({ text }) => text).join(' ')} `, start);
  });
  const box = rectElement('bubble', { x, y, width: TIP_WIDTH, height }, 5);
  return `<g id="${id}tip" class="tip" role="tooltip">${box}<text>${spans.join('')}</text></g>`;
}
