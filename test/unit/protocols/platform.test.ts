import { hmac } from '@noble/hashes/hmac.js';
import { sha256 as nobleSha256, sha512 } from '@noble/hashes/sha2.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { hmacSha256, hmacSha512, sha256, sha256OfText } from '../../../protocols/crypto/hash.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';

it('hashes and writes hex in Node.js as a page does, also for a part of a buffer', async () => {
  const bytes = fc.uint8Array({ maxLength: 300, size: 'max' }).map((whole) => whole.subarray(1, -1));
  await fc.assert(
    fc.property(bytes, bytes, (key, data) => {
      expect(sha256(data)).toStrictEqual(nobleSha256(data));
      expect(hmacSha256(key, data)).toStrictEqual(hmac(nobleSha256, key, data));
      expect(hmacSha512(key, data)).toStrictEqual(hmac(sha512, key, data));
      expect(hexOf(data)).toBe(bytesToHex(data));
      expect(bytesOf(hexOf(data))).toStrictEqual(data);
    }),
  );
});

it.each([1_983, 1_984, 1_985])('makes the HMAC of %i bytes', (length) => {
  const [key, data] = [new Uint8Array(64).fill(7), Uint8Array.from({ length }, (_, index) => index % 251)];
  expect(hmacSha256(key, data)).toStrictEqual(hmac(nobleSha256, key, data));
});

it.each([0, 1, 10_912, 10_913, 40_000])('hashes a text of %i characters in UTF-8', (length) => {
  const before = new Uint8Array(32).fill(9);
  for (const text of ['a', '€', '\ud800'].map((character) => character.repeat(length)))
    expect(sha256OfText(before, text)).toStrictEqual(nobleSha256(Buffer.concat([before, Buffer.from(text)])));
});

it.each([2_047, 2_048, 2_049, 0])('writes %i bytes as hex', (length) => {
  const data = Uint8Array.from({ length }, (_, index) => index % 251);
  expect(hexOf(data)).toBe(bytesToHex(data));
});

it.each(['0', '00zz', '00 1', '0x00'])('refuses %j as hex', (text) => {
  expect(() => bytesOf(text)).toThrow(SyntaxError);
});
