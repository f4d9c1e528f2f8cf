/** Extracts the 24 words of a mnemonic from free-form text, which may contain numbering, commas, quotes or a title. */
import { validateMnemonic } from '@scure/bip39';
import { wordlist } from '@scure/bip39/wordlists/english.js';
import { KeysError } from './errors.ts';

const COUNT = 24;
/**
 * Matches the note "birth height N". "Birth" and "height" are both BIP 39 words, so a mnemonic written as a numbered
 * list could also contain these two words followed by a number. To avoid matching such a list, we require N to have at
 * least five digits.
 */
const BIRTH_HEIGHT =
  /birth[ _-]?height[ \t:=]{0,8}([0-9]{2,3}[,.' ]?[0-9]{3}|[0-9][,.' ]?[0-9]{3}[,.' ]?[0-9]{3})(?![0-9])/;
const known = new Set(wordlist);
/**
 * Maps the first four letters of each BIP 39 word to the full word. Four letters identify a word uniquely, so many
 * people write down only that prefix.
 */
const byPrefix = new Map(wordlist.map((word) => [word.slice(0, 4), word]));

/**
 * Returns the mnemonic found in `text`. Throws `KeysError` (`invalid_mnemonic`) unless the text contains exactly one
 * valid mnemonic.
 *
 * The error message never quotes the text, which may contain the seed. The message may suggest a correction for one
 * misspelt word. That is safe, because one word out of 24 is of no use to an attacker.
 */
export function wordsIn(text: string): string {
  const plain = plainOf(text).replace(BIRTH_HEIGHT, '\n');
  const lines = linesOf(plain);
  const byNumber = numberedWords(plain);
  const candidates = byNumber === undefined ? groupsOfLines(lines) : [byNumber];
  const [first] = candidates;
  if (first === undefined) throw invalid(`expected ${COUNT} words, got ${lines.flat().length}`);
  const valid = new Set(
    candidates.map((words) => words.join(' ')).filter((words) => validateMnemonic(words, wordlist)),
  );
  if (valid.size > 1) throw invalid(`expected ${COUNT} words, got those of several seeds`);
  for (const mnemonic of valid) return mnemonic;
  throw invalid(faultIn(first));
}

/** Returns the "birth height" note, to be written down together with a new mnemonic. */
export const birthNote = (height: number): string => `birth height ${height}`;

/** Returns the height from a "birth height" note in the text, if any. */
export function birthHeightIn(text: string): number | undefined {
  const digits = BIRTH_HEIGHT.exec(plainOf(text))?.[1];
  return digits === undefined ? undefined : Number(digits.replace(/[^0-9]/g, ''));
}

const plainOf = (text: string): string =>
  text
    .normalize('NFKD')
    .toLowerCase()
    .replaceAll('\u200b', ' ')
    .replace(/\p{Cf}/gu, '');

const invalid = (message: string): KeysError => new KeysError('invalid_mnemonic', message);

const complete = (word: string): string => (known.has(word) ? word : (byPrefix.get(word) ?? word));

/**
 * Splits the text into lines of words, and drops empty lines. We treat a colon as a line break, so that a label such as
 * "My seed:" or "1:" is separated from the words after it.
 */
function linesOf(text: string): string[][] {
  return text
    .split(/[\r\n:]/)
    .map((line) => (line.match(/\p{L}[\p{L}\p{M}]*/gu) ?? []).map(complete))
    .filter((words) => words.length > 0);
}

/**
 * If the words are numbered from 1 to 24, returns them sorted by number. We follow the numbers because the list may
 * have two columns, in which case reading line by line would give the wrong order.
 */
function numberedWords(text: string): string[] | undefined {
  const found = Array.from({ length: COUNT }, (): string[] => []);
  for (const [, number, word = ''] of text.matchAll(/(?<![\p{L}\p{N}])([0-9]{1,2})[^\p{L}\p{N}]{0,8}(\p{L}+)/gu)) {
    found[Number(number) - 1]?.push(complete(word));
  }
  // Each word of the mnemonic should follow its position number, but the same number may appear elsewhere in the text.
  // For example, the title "24 words" makes "words" a candidate for position 24. If a position has several candidates,
  // keep only the candidates that are in the BIP 39 word list.
  const words = found.map((all) => (all.length === 1 ? all : all.filter((word) => known.has(word))));
  return words.every(({ length }) => length === 1) ? words.flat() : undefined;
}

/**
 * Returns every group of consecutive lines with exactly 24 words in total. Trying all such groups finds the mnemonic
 * even if titles or notes surround it.
 */
function groupsOfLines(lines: readonly string[][]): string[][] {
  return lines.flatMap((_, start) => {
    const words: string[] = [];
    for (let line = start; words.length < COUNT && line < lines.length; line++) words.push(...(lines[line] ?? []));
    return words.length === COUNT ? [words] : [];
  });
}

function faultIn(words: readonly string[]): string {
  const wrong = words.flatMap((word, index) => (known.has(word) ? [] : [{ word, number: index + 1 }]));
  const [first, ...others] = wrong;
  if (first === undefined) {
    return 'all 24 words are in the BIP 39 list, but their checksum is wrong: check for a wrong word or a wrong order';
  }
  const similar = similarWords(first.word, wordlist);
  const advice = similar.length === 0 ? '' : ` (is it ${similar.join(' or ')}?)`;
  const more = others.length === 0 ? '' : `, nor are those at ${others.map(({ number }) => number).join(', ')}`;
  return `word ${first.number} is not in the BIP 39 list${advice}${more}`;
}

/** The maximum edit distance of a suggested word. A typing mistake seldom changes more letters than this. */
const MAX_DISTANCE = 2;
const MAX_LETTERS = 16;
const MAX_SUGGESTIONS = 3;

/** Returns the words in `list` that are most similar to `misspelt`. The result is empty if no word is close enough. */
function similarWords(misspelt: string, list: readonly string[]): readonly string[] {
  if (misspelt.length > MAX_LETTERS) return [];
  const distances = list.map((word) => ({ word, distance: distanceBetween(misspelt, word) }));
  const minDistance = Math.min(...distances.map(({ distance }) => distance));
  if (minDistance > MAX_DISTANCE) return [];
  const closest = distances.filter(({ distance }) => distance === minDistance);
  return closest.slice(0, MAX_SUGGESTIONS).map(({ word }) => word);
}

/**
 * Returns the edit distance between two words (optimal string alignment). One edit inserts, deletes or replaces a
 * letter, or swaps two adjacent letters.
 */
function distanceBetween(a: string, b: string): number {
  let beforeLast: number[] = [];
  let last = Array.from({ length: b.length + 1 }, (_, index) => index);
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSame = a[i - 1] === b[j - 1];
      const isSwapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row.push(
        Math.min(
          (last[j] ?? 0) + 1,
          (row[j - 1] ?? 0) + 1,
          (last[j - 1] ?? 0) + (isSame ? 0 : 1),
          isSwapped ? (beforeLast[j - 2] ?? 0) + 1 : Infinity,
        ),
      );
    }
    beforeLast = last;
    last = row;
  }
  return last[b.length] ?? Infinity;
}
