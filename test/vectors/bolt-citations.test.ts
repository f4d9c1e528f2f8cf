import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import bolts from './data/bolt-headings.json' with { type: 'json' };

const ROOT = join(import.meta.dirname, '../..');
const FOLDERS = ['protocols', 'machines', 'src', 'scripts', 'test', 'docs'];

/**
 * A citation is `BOLT 2, "Message Retransmission"`; further headings of the same BOLT may follow after "and". One in
 * parentheses without quotes is found by its capital letter.
 */
const CITATION = /\bBOLT +(\d+), +(?:("[^"]*"(?:,? +and +"[^"]*")*)|(?<=\(BOLT +\d+, +)(?!BOLT)[A-Z]\w*)/g;

const headings = new Map<string, readonly string[]>(Object.entries(bolts.headings));

/** Whether a BOLT has the heading, or several that begin with it: "HTLC Output Handling" stands for its four cases. */
function isHeading(bolt: string, title: string): boolean {
  const all = headings.get(bolt) ?? [];
  return all.includes(title) || all.filter((heading) => heading.startsWith(`${title}: `)).length > 1;
}

/** The citations in a text that name no heading, each with its line. */
function wrongCitations(text: string): string[] {
  // A comment may break a citation between two lines. The text keeps its length, so that places in it stay the same.
  const unbroken = text.replaceAll(/\n *(?:\*|\/\/)? */g, (gap) => ' '.repeat(gap.length));
  return [...unbroken.matchAll(CITATION)].flatMap(({ 0: citation, 1: bolt = '', 2: titles, index }) => {
    const line = text.slice(0, index).split('\n').length;
    if (titles === undefined) return [`${line}: "${citation} …" needs quotes around the heading`];
    return [...titles.matchAll(/"([^"]*)"/g)]
      .map(([, title = '']) => title.replaceAll('`', '').replaceAll(/ +/g, ' '))
      .filter((title) => !isHeading(bolt, title))
      .map((title) => `${line}: BOLT ${bolt} has no "${title}"`);
  });
}

it('cites sections of the BOLTs by their headings', () => {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
  ).filter((path) => /\.(tsx?|md)$/.test(path) && !path.includes('node_modules'));
  const wrong = files.flatMap((path) =>
    wrongCitations(readFileSync(join(ROOT, path), 'utf8')).map((found) => `${path}:${found}`),
  );
  expect(wrong).toEqual([]);
});

it('finds a wrong citation, also one that a comment breaks between two lines', () => {
  const cite = (bolt: number, titles: string): string => `BOLT ${bolt}, ${titles}`;
  const text = [
    `// ${cite(2, '"The `open_channel` Message" and "Closing"')}`,
    '/**',
    ` * ${cite(5, '"HTLC Output')}`,
    ` * Handling", and ${cite(7, '"HTLC')}`,
    ' * Prices". BOLT 1,',
    ` * "Pings" (${cite(2, 'Normal Operation')}).`,
    ' */',
  ];
  expect(wrongCitations(text.join('\n'))).toEqual([
    '1: BOLT 2 has no "Closing"',
    '4: BOLT 7 has no "HTLC Prices"',
    '5: BOLT 1 has no "Pings"',
    `6: "${cite(2, 'Normal')} …" needs quotes around the heading`,
  ]);
});
