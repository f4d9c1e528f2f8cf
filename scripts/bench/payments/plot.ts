/** Draws the rate and the latency of a run as bars, in colours that can be read on a light page and on a dark one. */
import type { Results } from './compare.ts';
import { perSecond } from './load.ts';
import { p50Ms } from './report.ts';
import { rows } from './rows.ts';
import { medianOf } from './summary.ts';

const [TEXT_COLOR, OWN_COLOR, OTHER_COLOR] = ['#768390', '#2f81f7', '#8c959f'];
/** These sizes are in pixels. */
const [LABELS_WIDTH, PANEL_WIDTH, LONGEST_BAR, HEAD_HEIGHT, LINE_HEIGHT, BAR_HEIGHT] = [190, 280, 210, 48, 28, 18];

const panels = [
  { title: 'Payments a second', note: '100 at once; more is better', measure: medianOf(rows.small, perSecond) },
  {
    title: 'Milliseconds for a payment',
    note: 'one alone, median; less is better',
    measure: medianOf(rows.alone, p50Ms),
  },
];

const text = (x: number, y: number, words: string, attributes = ''): string =>
  `<text x="${x}" y="${y}"${attributes}>${words.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;

const topOf = (line: number): number => HEAD_HEIGHT + line * LINE_HEIGHT;
const baseOf = (line: number): number => topOf(line) + BAR_HEIGHT - 4;
const styleOf = (line: number): string => (line === 0 ? ` fill="${OWN_COLOR}" font-weight="600"` : '');

/** The first title is Runnel's. */
export function plotSvg(results: Results, titles: readonly string[]): string {
  const labels = titles.map((title, line) => {
    const label = line === 0 ? title : `${title} ${results.versions.get(title) ?? ''}`.trim();
    return text(LABELS_WIDTH - 12, baseOf(line), label, ` text-anchor="end"${styleOf(line)}`);
  });
  const bars = panels.flatMap(({ title, note, measure }, index) => {
    const x = LABELS_WIDTH + index * PANEL_WIDTH;
    const values = titles.map((each) => measure(results, each) || 0);
    return [
      text(x, 17, title, ' font-weight="600"'),
      text(x, 35, note, ' font-size="12"'),
      ...values.flatMap((value, line) => {
        const width = Math.round((LONGEST_BAR * value) / Math.max(...values));
        const color = line === 0 ? OWN_COLOR : OTHER_COLOR;
        return [
          `<rect x="${x}" y="${topOf(line)}" width="${width}" height="${BAR_HEIGHT}" rx="2" fill="${color}"/>`,
          text(x + width + 6, baseOf(line), Math.round(value).toLocaleString('en'), styleOf(line)),
        ];
      }),
    ];
  });
  const [width, height] = [LABELS_WIDTH + panels.length * PANEL_WIDTH, topOf(titles.length)];
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" viewBox="0 0 ${width} ${height}" role="img"` +
      ` font-family="system-ui, Helvetica, Arial, sans-serif" font-size="14" fill="${TEXT_COLOR}">`,
    '<title>Payments a second, and the time of one payment alone</title>',
    ...labels,
    ...bars,
    '</svg>\n',
  ].join('\n');
}
