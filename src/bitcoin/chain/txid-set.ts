import { randomBytes } from '@noble/hashes/utils.js';
import type { DisplayTxid } from '../../../protocols/units.ts';

/** So many hex digits fit a JavaScript number. */
const DIGITS = 13;
/** Without a secret factor, an attacker could grind txids that all fall into the same slots. */
const FACTOR = new DataView(randomBytes(4).buffer).getInt32(0) | 1;

/**
 * Holds the txids of a mempool by their first 52 bits. A `Set` of 100,000 strings costs several times as much to build,
 * and keeps the garbage collector busy. A collision is harmless: a deposit then appears only when it confirms.
 */
export class TxidSet {
  /** A hash table with linear probing, in which 0 marks a free slot. */
  readonly #slots: Float64Array;

  constructor(capacity: number = 0) {
    this.#slots = new Float64Array(2 ** Math.ceil(Math.log2(2 * capacity + 2)));
  }

  has(txid: DisplayTxid): boolean {
    return this.#slots[this.#slotOf(keyOf(txid))] !== 0;
  }

  add(txid: DisplayTxid): void {
    const key = keyOf(txid);
    this.#slots[this.#slotOf(key)] = key;
  }

  #slotOf(key: number): number {
    const mask = this.#slots.length - 1;
    let slot = Math.imul(key, FACTOR) >>> Math.clz32(mask);
    while (this.#slots[slot] !== 0 && this.#slots[slot] !== key) slot = (slot + 1) & mask;
    return slot;
  }
}

function keyOf(txid: DisplayTxid): number {
  let key = 0;
  for (let at = 0; at < DIGITS; at++) {
    const code = txid.charCodeAt(at);
    key = key * 16 + (code & 15) + 9 * (code >> 6);
  }
  return key + 1;
}
