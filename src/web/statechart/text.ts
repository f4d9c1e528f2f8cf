/** Measures text before it is drawn, without the help of a browser. */

/** A title is bold, and a label is not. */
export type TextKind = 'title' | 'label';

export const FONT_SIZE = 12;
/** A line of text in a picture is this high. */
export const LINE = 14;

/**
 * The widths of characters in Helvetica, Arial, Liberation Sans and similar fonts, in thousandths of the font's size.
 */
const widths = new Map<string, number>(
  Object.entries({
    222: "'ijl",
    278: ' !,./:;I[\\]ft|·',
    334: '()-`r{}"',
    389: '*',
    500: 'Jcksvxyz^',
    556: '#$0123456789?L_abdeghnopqu',
    590: '+<=>~',
    611: 'FTZ',
    667: '&ABEKPSVXY',
    722: 'CDHNRUw',
    778: 'GOQ',
    833: 'Mm',
    889: '%',
  }).flatMap(([width, characters]) => [...characters].map((character) => [character, Number(width)] as const)),
);
const WIDEST = 1_000;
/** Widths are multiplied by this, since bold text is wider, and other fonts of that family may be too. */
const BOLD = 1.08;
const ALLOWANCE = 1.02;

export function textWidth(text: string, kind: TextKind): number {
  let thousandths = 0;
  for (const character of text) thousandths += widths.get(character) ?? WIDEST;
  return (thousandths / 1_000) * FONT_SIZE * (kind === 'title' ? BOLD : 1) * ALLOWANCE;
}

export const widest = (lines: readonly string[], kind: TextKind): number =>
  Math.ceil(Math.max(0, ...lines.map((line) => textWidth(line, kind))));

/** Breaks text at its spaces, so that no line is wider than `maxWidth` unless a single word is. */
export function wrap(text: string, kind: TextKind, maxWidth: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const fits = lines.length > 0 && textWidth(`${lines.at(-1)} ${word}`, kind) <= maxWidth;
    lines.push(fits ? `${lines.pop()} ${word}` : word);
  }
  return lines;
}
