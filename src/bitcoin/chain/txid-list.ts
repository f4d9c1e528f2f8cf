import { concat, fromString, toString } from 'uint8arrays';
import type { DisplayTxid } from '../../../protocols/units.ts';

const QUOTE = 0x22;
/** The length of a txid in JSON, with its quotes. */
const QUOTED = 66;
/** So many hex digits fit a number. A collision is harmless: a deposit then appears only when it confirms. */
const KEY_DIGITS = 13;
/** The comparison of two lists stays in step if at most so many txids in a row have left. */
const LOOK_AHEAD = 16;

/**
 * Remembers the latest list of a mempool, and finds what the next list adds. Making and hashing 100,000 strings for each
 * list would cost several times as much as the rest of an idle node. So this class reads the JSON as bytes, and walks
 * both lists in step, since bitcoind keeps most txids in the same order. Any other order only costs more.
 */
export class TxidList {
  #keys = new Float64Array();

  get size(): number {
    return this.#keys.length;
  }

  /** Searches the whole list. */
  has(txid: DisplayTxid): boolean {
    return this.#keys.includes(keyOf(fromString(txid), 0));
  }

  /** Takes the pieces of a JSON text whose only strings of 64 characters are txids. Returns those that are new. */
  replace(json: readonly Uint8Array[]): DisplayTxid[] {
    const before = this.#keys;
    const keys = new Float64Array(Math.floor(json.reduce((sum, { length }) => sum + length, 0) / QUOTED));
    const unmatched: DisplayTxid[] = [];
    // A set of numbers has no secret seed, so an attacker could grind txids that collide in it.
    const passed = new Set<string>();
    let [size, next] = [0, 0];
    eachTxid(json, (bytes, at) => {
      const key = (keys[size++] = keyOf(bytes, at));
      let place = next;
      while (place <= next + LOOK_AHEAD && before[place] !== key) place++;
      if (place > next + LOOK_AHEAD) return void unmatched.push(toString(bytes.subarray(at, at + QUOTED - 2)));
      while (next < place) passed.add(String(before[next++]));
      next++;
    });
    for (const key of before.subarray(next)) passed.add(String(key));
    this.#keys = keys.subarray(0, size);
    return unmatched.filter((txid) => !passed.has(String(keyOf(fromString(txid), 0))));
  }
}

/** Calls `visit` with the position of each txid's first digit. A txid may straddle two pieces. */
function eachTxid(json: readonly Uint8Array[], visit: (bytes: Uint8Array, at: number) => void): void {
  /** Visits the txids that begin before `end`, and returns the position at which to go on. */
  const read = (bytes: Uint8Array, from: number, end: number): number => {
    let at = from;
    for (const last = Math.min(end - 1, bytes.length - QUOTED); at <= last; at++) {
      if (bytes[at] !== QUOTE || bytes[at + QUOTED - 1] !== QUOTE) continue;
      visit(bytes, at + 1);
      at += QUOTED - 1;
    }
    return at;
  };
  let rest: Uint8Array = new Uint8Array();
  for (const piece of json) {
    const seam = concat([rest, piece.subarray(0, QUOTED)]);
    const at = read(seam, 0, rest.length);
    rest = at < rest.length ? seam.subarray(at) : piece.subarray(read(piece, at - rest.length, piece.length));
  }
}

function keyOf(bytes: Uint8Array, at: number): number {
  let key = 0;
  for (let digit = at; digit < at + KEY_DIGITS; digit++) {
    const code = bytes[digit] ?? 0;
    key = key * 16 + (code & 15) + 9 * (code >> 6);
  }
  return key;
}
