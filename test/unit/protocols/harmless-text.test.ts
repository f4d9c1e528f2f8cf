/** Strangers' text for people: what shapes letters stays, what deceives goes. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeAlias, encodeAlias } from '../../../protocols/gossip/node-announcement.ts';
import { harmless } from '../../../protocols/harmless-text.ts';
import { list } from '../../../src/common/text.ts';

const joined = [
  ['Persian, with a non-joiner inside a word', 'مي\u200cخواهم'],
  ['a Latin word with a Persian ending', 'PDF\u200cها'],
  ['an Arabic letter in its initial form, alone', 'ه\u200d. ق.'],
  ['Sinhala', 'ශ්\u200dරී ලංකා'],
  ['Malayalam', 'അവന്\u200d'],
  ['a family', '👨\u200d👩\u200d👧'],
  ['a profession with a colour of skin', '👩🏽\u200d🚀'],
  ['a rainbow flag', '🏳️\u200d🌈'],
  ['the flag of Scotland', '🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}'],
  ['the sign of a year in Arabic', '\u0601١٤٤٨'],
];

const deceiving = [
  ['moves the cursor', 'a\u001b[2Jb', 'a\ufffd[2Jb'],
  ['ends the line', 'a\nb\u2028c', 'a\ufffdb\ufffdc'],
  ['turns the direction', 'a\u202eb\u2066c\u200f', 'a\ufffdb\ufffdc\ufffd'],
  ['hides in a Latin word', 'al\u200dice b\u200cob', 'al\ufffdice b\ufffdob'],
  ['has no width', 'a\u200bb\ufeffc\u00add', 'a\ufffdb\ufffdc\ufffdd'],
  ['hides letters behind a flag', '🏴\u{e0061}\u{e0062}', '🏴\ufffd\ufffd'],
  ['piles up joiners', 'م\u200c\u200c\u200dم', 'م\u200c\ufffd\ufffdم'],
  ['joins an emoji to nothing', '👩\u200d', '👩\ufffd'],
];

describe('text of strangers', () => {
  it.each(joined)('keeps %s', (_, text) => {
    expect(harmless(text)).toBe(text);
    expect(list({ description: text })).toBe(`description  ${text}`);
  });

  it('keeps joined letters in the name of a node', () => {
    expect(decodeAlias(encodeAlias('مي\u200cخواهم'))).toBe('مي\u200cخواهم');
  });

  it.each(deceiving)('loses what %s', (_, text, shown) => expect(harmless(text)).toBe(shown));

  it('is the same after a second time, whatever it is', async () => {
    const character = fc.oneof(
      fc.constantFrom(...'\u200c\u200d\u202e\u001b👩مaක්'),
      fc.string({ unit: 'binary', minLength: 1, maxLength: 1 }),
    );
    await fc.assert(
      fc.property(fc.array(character, { maxLength: 30 }), (characters) => {
        const shown = harmless(characters.join(''));
        expect(harmless(shown)).toBe(shown);
        expect(shown).not.toMatch(/\p{Cc}|[\u202a-\u202e\u2066-\u2069]|[\u200c\u200d]{2}/u);
      }),
    );
  });
});
