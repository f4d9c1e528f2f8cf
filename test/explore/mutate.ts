/** Chooses a small wrong change to a guard or an action of the channel's and the HTLC's charts by a seed. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

const FOLDERS = ['machines/channel', 'machines/htlc'];

const OPPOSITES: Readonly<Record<string, string>> = {
  '===': '!==',
  '!==': '===',
  '<': '<=',
  '<=': '<',
  '>': '>=',
  '>=': '>',
  '&&': '||',
  '||': '&&',
  '+': '-',
  '-': '+',
  true: 'false',
  false: 'true',
};

const WORDS = /\/\*[^]*?\*\/|\/\/.*|'(?:[^'\\\n]|\\.)*'(?: \+)?|"(?:[^"\\\n]|\\.)*"(?: \+)?|`(?:[^`\\]|\\.)*`(?: \+)?/g;
/** The formatter puts a space on both sides of a binary operator. A negation is removed. */
const OPERATORS = /(?<= )(?:[=!]==|[<>]=?|&&|\|\||[+-])(?=\s)|\b(?:true|false)\b|(?<=[ (])!(?=[\w(])/g;
/** A name is removed from a chart's list of actions, or of guards that it combines. */
const LISTED = /(?<=(?:actions: |and\(|or\()\[[^\]\n]*)(?:(?<=\[)'\w+', |, '\w+')/g;

/** Changes a file of the checkout, and returns what it has done. */
export function mutate(seed: string): string {
  const files = FOLDERS.flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((file) => `${folder}/${file}`),
  );
  const places = files
    .filter((file) => file.endsWith('.ts'))
    .sort()
    .flatMap((file) => {
      const text = readFileSync(file, 'utf8');
      const code = text.replace(WORDS, (words) => '_'.repeat(words.length));
      return [...code.matchAll(OPERATORS), ...text.matchAll(LISTED)].map(([old], at, all) => ({
        file,
        text,
        old,
        index: all[at]!.index,
      }));
    });
  const { file, text, old, index } = places[createHash('sha256').update(seed).digest().readUInt32BE() % places.length]!;
  const changed = text.slice(0, index) + (OPPOSITES[old] ?? '') + text.slice(index + old.length);
  writeFileSync(file, changed);
  const line = text.slice(0, index).split('\n').length;
  const [before, after] = [text, changed].map((each) => each.split('\n')[line - 1]!.trim());
  return `${file}:${line}, one of ${places.length} places\n- ${before}\n+ ${after}\nUndo it with: git restore ${file}`;
}
