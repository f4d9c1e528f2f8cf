/**
 * Locates the parts of a serialized transaction without parsing it into objects. This lets us check untrusted bytes
 * before we parse them. An attacker could otherwise send 4 MB of empty witness items, which would take 900 MB of memory
 * once parsed.
 */
import { BitcoinWireError } from './fields.ts';

/**
 * The sizes of a transaction's fixed fields. A segwit transaction starts with the version, a marker byte and a flag
 * byte, and ends with the witnesses and the lock time (BIP 144). `MARKER_BYTES` covers both the marker and the flag.
 */
export const [VERSION_BYTES, MARKER_BYTES, LOCK_TIME_BYTES] = [4, 2, 4];
const [OUTPOINT_BYTES, SEQUENCE_BYTES, AMOUNT_BYTES] = [36, 4, 8];

export interface TransactionLayout {
  /** The serialized transaction. This array is a view into the scanned bytes, not a copy. */
  readonly bytes: Uint8Array;
  /** The offset of the witnesses in `bytes`. Undefined if the transaction has no segwit marker. */
  readonly witnessesAt: number | undefined;
  readonly numWitnessItems: number;
}

/**
 * Scans serialized transactions. Throws `BitcoinWireError` if the data is truncated or a number is not minimally
 * encoded.
 */
export class TransactionScanner {
  readonly #bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Reads a CompactSize. The 8-byte form is not supported, since no count or length in a block needs it. */
  count(): number {
    const first = this.#uint(1);
    if (first < 0xfd) return first;
    const value = this.#uint(first === 0xfd ? 2 : 4);
    if (first === 0xff || value < (first === 0xfd ? 0xfd : 0x1_0000))
      throw new BitcoinWireError('a number in a transaction has needless bytes');
    return value;
  }

  transaction(): TransactionLayout {
    const start = this.#at;
    this.#skip(VERSION_BYTES);
    const hasMarker = this.#bytes[this.#at] === 0 && this.#bytes[this.#at + 1] === 1;
    if (hasMarker) this.#skip(MARKER_BYTES);
    const numInputs = this.count();
    if (numInputs === 0) throw new BitcoinWireError('a transaction has no input');
    for (let input = 0; input < numInputs; input++) {
      this.#skip(OUTPOINT_BYTES);
      this.#skip(this.count() + SEQUENCE_BYTES);
    }
    for (let outputs = this.count(); outputs > 0; outputs--) {
      this.#skip(AMOUNT_BYTES);
      this.#skip(this.count());
    }
    const witnessesAt = hasMarker ? this.#at - start : undefined;
    let numWitnessItems = 0;
    for (let inputs = hasMarker ? numInputs : 0; inputs > 0; inputs--) {
      for (let items = this.count(); items > 0; items--, numWitnessItems++) this.#skip(this.count());
    }
    this.#skip(LOCK_TIME_BYTES);
    return { bytes: this.#bytes.subarray(start, this.#at), witnessesAt, numWitnessItems };
  }

  #uint(size: number): number {
    this.#skip(size);
    let value = 0;
    for (let i = 1; i <= size; i++) value = value * 256 + (this.#bytes[this.#at - i] ?? 0);
    return value;
  }

  #skip(length: number): void {
    if ((this.#at += length) > this.#bytes.length) throw new BitcoinWireError('a transaction is cut short');
  }
}
