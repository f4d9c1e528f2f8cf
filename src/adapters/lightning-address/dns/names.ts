import { harmless } from '../../../../protocols/harmless-text.ts';
import { WireError } from '../../../../protocols/wire/errors.ts';
import type { Reader } from '../../../../protocols/wire/reader.ts';

/** A domain name is its labels, the leftmost first, in lower case and with one byte a character. The root has none. */
export type Name = readonly string[];

export const nameOf = (text: string): Name => text.split('.').filter((label) => label !== '');
export const showName = (name: Name): string => harmless(name.join('.')) || 'the root';

/** Tells whether `name` is `zone` or lies below it. */
export const isWithin = (name: Name, zone: Name): boolean =>
  name.length >= zone.length && zone.every((label, index) => label === name[name.length - zone.length + index]);

export const isSame = (a: Name, b: Name): boolean => a.length === b.length && isWithin(a, b);

/** Returns the last `count` labels. */
export const ending = (name: Name, count: number): Name => name.slice(name.length - count);

/** Tells whether `a` comes before `b` in a zone (RFC 4034, 6.1). */
export function isBefore(a: Name, b: Name): boolean {
  for (let place = 1; place <= Math.min(a.length, b.length); place++) {
    const [left = '', right = ''] = [a.at(-place), b.at(-place)];
    if (left !== right) return left < right;
  }
  return a.length < b.length;
}

/** A name has at most 255 bytes, and a label 63 (RFC 1035, 2.3.4). */
export const fits = (name: Name): boolean =>
  name.every((label) => label.length <= 63) && name.reduce((sum, label) => sum + label.length + 1, 1) <= 255;

/** Returns a name as signatures cover it: without compression. */
export const nameBytes = (name: Name): Uint8Array =>
  Buffer.from(`${name.map((label) => String.fromCodePoint(label.length) + label).join('')}\0`, 'latin1');

/** A name of 127 labels needs no more pointers than this. More of them are a loop. */
const MAX_POINTERS = 127;

/** Reads a name. `jump` returns a reader at a place in the message, where names may be compressed (RFC 1035, 4.1.4). */
export function readName(start: Reader, jump?: (offset: number) => Reader): Name {
  const labels: string[] = [];
  let reader = start;
  let pointers = 0;
  for (let length = reader.uint(1); length > 0; length = reader.uint(1)) {
    if (length >= 0xc0) {
      if (jump === undefined || ++pointers > MAX_POINTERS) throw new WireError('wire_bad_value', 'a bad pointer');
      reader = jump((length - 0xc0) * 256 + reader.uint(1));
    } else {
      labels.push(String.fromCodePoint(...reader.bytes(length)).replaceAll(/[A-Z]/g, (each) => each.toLowerCase()));
      if (!fits(labels)) throw new WireError('wire_too_long', 'a name that is too long');
    }
  }
  return labels;
}
