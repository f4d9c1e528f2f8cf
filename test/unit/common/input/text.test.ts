/** Text as people save it: its encoding, and the characters around a word. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import '../../../harness/property-seed.ts';
import { readTextFile } from '../../../../src/adapters/files/read-file.ts';
import { pastedId, pastedWord } from '../../../../src/common/input/clean.ts';
import { decodeText } from '../../../../src/common/input/decode-text.ts';
import { InputError } from '../../../../src/common/input/errors.ts';
import { saved } from '../../../harness/input/saved.ts';

describe('text of a file', () => {
  it('is the same in each encoding that names itself', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), (text) => {
        fc.pre(!text.includes('\0'));
        for (const bytes of Object.values(saved(text))) expect(decodeText(bytes, 'it')).toBe(text);
      }),
    );
  });

  it.each([
    ['Latin-1', Buffer.from('a\nKäse\n', 'latin1'), /^it is not UTF-8 \(line 2 has letters in another encoding\)/],
    ['UTF-16 without a mark', Buffer.from('secret', 'utf16le'), /^it is not text, or is UTF-16 without/],
    ['half a character of UTF-16', Buffer.from([0xff, 0xfe, 0x61]), /^it begins like UTF-16, but is damaged/],
  ])('is refused in %s', (_, bytes, message) => {
    expect(() => decodeText(bytes, 'it')).toThrow(message);
  });

  it('is decoded or refused, whatever the bytes are', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        try {
          expect(decodeText(bytes, 'it')).not.toMatch(/\0/);
        } catch (error) {
          expect(error).toBeInstanceOf(InputError);
        }
      }),
    );
  });

  describe('on disk', () => {
    let folder: string;
    beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'runnel-text-'))));
    afterEach(() => rmSync(folder, { recursive: true }));

    it('is refused where it is too large, and never cut', () => {
      const path = join(folder, 'file');
      writeFileSync(path, 'x'.repeat(100_000));
      expect(readTextFile(path, 100_000)).toHaveLength(100_000);
      expect(() => readTextFile(path, 99_999)).toThrow(`${path}: expected at most 99999 bytes, got 100000`);
    });

    it('is refused where there is no file', () => {
      expect(() => readTextFile(folder, 10)).toThrow(/cannot be read: EISDIR/);
      expect(() => readTextFile(join(folder, 'none'), 10)).toThrow(/cannot be read: ENOENT/);
    });
  });
});

describe('a pasted word', () => {
  it.each([' 02ab ', '"02AB"', '\u200e02ab\u200b', '\ufeff02ab\r\n', '„02ab“', '\u00a002ab\u202f', "'02ab"])(
    '%j is 02ab',
    (text) => expect(pastedId(text)).toBe('02ab'),
  );

  it('keeps its letters and all that is inside', async () => {
    await fc.assert(
      fc.property(fc.stringMatching(/^[!-~]{1,40}$/), (word) => {
        const kept = word.replace(/^["'`]+|["'`]+$/g, '');
        expect(pastedWord(` ${word}\u200b\n`)).toBe(kept);
      }),
    );
  });

  it('takes linear time', () => expect(pastedWord(`x${' '.repeat(1_000_000)}x`)).toHaveLength(1_000_002));
});
