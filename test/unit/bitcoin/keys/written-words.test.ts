/** Seed words as people keep them. The words are throwaway ones. */
// @module-tag long
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import '../../../harness/property-seed.ts';
import { readWrittenSeed, writeSeedFile } from '../../../../src/adapters/files/seed-file.ts';
import { KeysError } from '../../../../src/bitcoin/keys/errors.ts';
import { generateMnemonic } from '../../../../src/bitcoin/keys/mnemonic.ts';
import { birthHeightIn, wordsIn } from '../../../../src/bitcoin/keys/written-words.ts';
import { saved } from '../../../harness/input/saved.ts';

const WORDS =
  'area pilot kangaroo galaxy metal lunch example original common safe across pioneer salad birth sustain three face ' +
  'strike slam twin there portion guide extend';
const list = WORDS.split(' ');
const numbered = list.map((word, index) => `${index + 1}. ${word}`);

describe('seed words', () => {
  it.each([`${WORDS} birth height 978000`, `Birth height: 978,000\n${numbered.join('\n')}`])(
    'may have a birth height beside them: %#',
    (text) => expect([wordsIn(text), birthHeightIn(text)]).toEqual([WORDS, 978_000]),
  );

  it('have no birth height where these are two of the words', () => {
    expect(birthHeightIn('birth height 12 area')).toBeUndefined();
  });

  it.each<[string, string]>([
    ['with commas', `${list.join(', ')}.`],
    ['with semicolons', list.join(';')],
    ['in quotes', list.map((word) => `"${word}"`).join('\r\n')],
    ['with bullets', list.map((word) => `• ${word}`).join('\n')],
    ['with numbers', numbered.join('\n')],
    [
      'with numbers, in two columns',
      numbered
        .slice(0, 12)
        .map((word, row) => `${word}\t${numbered[row + 12]}`)
        .join('\n'),
    ],
    ['below a title', `Runnel seed:\n${WORDS}`],
    ['after a title', `Runnel seed: ${WORDS}`],
    ['with numbers, below a title', `My 24 words\n${numbered.join(' ')}`],
    ['above a note', `${WORDS}\n\nwritten down in spring`],
    ['in columns', list.map((word) => word.padEnd(60)).join('\n')],
    ['with an invisible end', `${WORDS}\u200b\n`],
    ['in capitals', WORDS.toUpperCase()],
    ['by their first letters', list.map((word) => word.slice(0, 4)).join(' ')],
  ])('are found %s', (_, text) => expect(wordsIn(text)).toBe(WORDS));

  it.each<[string, string, string]>([
    ['too few', list.slice(7).join(' '), 'expected 24 words, got 17'],
    ['too many', `${WORDS} ${list[0]}`, 'expected 24 words, got 25'],
    ['a misspelt one', WORDS.replace('example', 'examplex'), 'word 7 is not in the BIP 39 list (is it example?)'],
    [
      'three misspelt ones',
      WORDS.replace('pilot', 'pliot').replace('common', 'zzzzzzzz').replace('guide', 'giude'),
      'word 2 is not in the BIP 39 list (is it pilot?), nor are those at 9, 23',
    ],
    [
      'two swapped',
      WORDS.replace('area pilot', 'pilot area'),
      'all 24 words are in the BIP 39 list, but their checksum is wrong: check for a wrong word or a wrong order',
    ],
  ])('are refused where there are %s', (_, text, message) => {
    expect(() => wordsIn(text)).toThrow(expect.objectContaining({ code: 'invalid_mnemonic', message }));
  });

  it('are refused where there are two seeds', () => {
    const other = generateMnemonic((size) => new Uint8Array(size));
    expect(() => wordsIn(`${WORDS}\n${other}`)).toThrow(/got those of several seeds/);
  });

  it('are found or refused in any text, which no error repeats', async () => {
    const piece = fc.oneof(
      fc.constantFrom(...list),
      fc.constantFrom('\n', ',', ':', '1.', '24', '"', '{', '\u200b', 'é'),
    );
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 80 }), (pieces) => {
        try {
          expect(wordsIn(pieces.join(' ')).split(' ')).toHaveLength(24);
        } catch (error) {
          expect(error).toBeInstanceOf(KeysError);
          expect(inspect(error)).not.toMatch(/kangaroo|galaxy/);
        }
      }),
    );
  });

  describe('in a file', () => {
    let folder: string;
    let path: string;
    beforeEach(() => {
      folder = mkdtempSync(join(tmpdir(), 'runnel-words-'));
      path = join(folder, 'seed');
    });
    afterEach(() => rmSync(folder, { recursive: true }));

    it('are read in each encoding that names itself', () => {
      for (const bytes of Object.values(saved(`${WORDS}\r\n`))) {
        writeFileSync(path, bytes);
        expect(readWrittenSeed(path).words).toBe(WORDS);
      }
    });

    it('are read from the seed file of a node, if it is not encrypted', () => {
      const randomBytes = (size: number): Uint8Array => new Uint8Array(size);
      writeSeedFile(folder, WORDS, { randomBytes });
      expect(readWrittenSeed(path).words).toBe(WORDS);
      rmSync(path);
      writeSeedFile(folder, WORDS, { randomBytes, passphrase: 'x' });
      expect(() => readWrittenSeed(path).words).toThrow(
        /is an encrypted seed file: put it into the data folder as `seed`/,
      );
    });
  });
});
