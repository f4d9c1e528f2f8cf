/** Measures text before it is drawn, without the help of a browser. */
import type { Run, TextKind } from './laid-out.ts';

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

/** Sets for each kind of text its size, the height of its line, and whether it is bold. */
export const styles: Readonly<
  Record<TextKind, { readonly size: number; readonly lineHeight: number; readonly bold?: boolean }>
> = {
  heading: { size: 18, lineHeight: 24, bold: true },
  title: { size: 14, lineHeight: 19, bold: true },
  tags: { size: 11, lineHeight: 15 },
  description: { size: 11, lineHeight: 14.5 },
  event: { size: 11, lineHeight: 14.5, bold: true },
  guard: { size: 11, lineHeight: 14.5 },
  actions: { size: 11, lineHeight: 14.5 },
};

export function textWidth(text: string, kind: TextKind): number {
  const { size, bold = false } = styles[kind];
  let thousandths = 0;
  for (const character of text) thousandths += widths.get(character) ?? WIDEST;
  return (thousandths / 1_000) * size * (bold ? BOLD : 1) * ALLOWANCE;
}

/** Returns the width of runs in one line, with a space between them. */
export const runsWidth = (runs: readonly Run[]): number =>
  runs.reduce((sum, { kind, text }, index) => sum + textWidth(index === 0 ? text : ` ${text}`, kind), 0);

export interface FlowedLine {
  readonly runs: readonly Run[];
  readonly width: number;
  readonly indent: number;
}

/** Breaks text at its spaces, so that no line is wider than `maxWidth` unless a single word is. */
export function flow(runs: readonly Run[], maxWidth: number, hanging = 0): FlowedLine[] {
  const lines: FlowedLine[] = [];
  let line: Run[] = [];
  let width = 0;
  const end = (): void => {
    if (line.length === 0) return;
    const indent = lines.length === 0 ? 0 : hanging;
    lines.push({ runs: joined(line), width: width + indent, indent });
    line = [];
    width = 0;
  };
  for (const { kind, text } of runs) {
    for (const word of text.split(' ')) {
      const added = textWidth(line.length === 0 ? word : ` ${word}`, kind);
      if (line.length > 0 && width + added + (lines.length === 0 ? 0 : hanging) > maxWidth) end();
      width += line.length === 0 ? textWidth(word, kind) : added;
      line.push({ kind, text: word });
    }
  }
  end();
  return lines;
}

/** Joins neighbouring words of one kind to one run. */
function joined(words: readonly Run[]): Run[] {
  const runs: { kind: TextKind; text: string }[] = [];
  for (const { kind, text } of words) {
    const last = runs.at(-1);
    if (last?.kind === kind) last.text += ` ${text}`;
    else runs.push({ kind, text });
  }
  return runs;
}
