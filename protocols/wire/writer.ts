import { WireError } from './errors.ts';

/**
 * The initial buffer size in bytes. V8 stores typed arrays of up to this size inline. A larger array takes ten times as
 * long to allocate.
 */
const INITIAL_CAPACITY = 64;
/** `LIMITS[size]` is the smallest unsigned integer that does not fit in `size` bytes. */
const LIMITS = [0, 1, 2, 3, 4, 5, 6].map((size) => 256 ** size);

/** Writes big-endian values one after another into a buffer that grows. */
export class Writer {
  #bytes = new Uint8Array(INITIAL_CAPACITY);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Writes a big-endian unsigned integer of 1 to 6 bytes. Throws `WireError` for a value that does not fit. */
  uint(value: number, size: number): void {
    if (!Number.isInteger(value) || value < 0 || value >= (LIMITS[size] ?? 0)) {
      throw new WireError('wire_bad_value', `expected an unsigned integer of ${size} bytes, got ${String(value)}`);
    }
    const start = this.#reserve(size);
    let rest = value;
    for (let i = start + size - 1; i >= start; i--) {
      this.#bytes[i] = rest % 256;
      rest = Math.floor(rest / 256);
    }
  }

  uint64(value: bigint): void {
    if (typeof value !== 'bigint' || value < 0n || value >= 1n << 64n) {
      throw new WireError('wire_bad_value', `expected an unsigned 64-bit bigint, got ${String(value)}`);
    }
    this.uint(Number(value >> 32n), 4);
    this.uint(Number(value & 0xffffffffn), 4);
  }

  bytes(value: Uint8Array): void {
    if (!(value instanceof Uint8Array)) {
      throw new WireError('wire_bad_value', `expected bytes, got ${value === null ? 'null' : typeof value}`);
    }
    const start = this.#reserve(value.length);
    this.#bytes.set(value, start);
  }

  /** Returns the bytes written so far. Later writes do not change the returned array. */
  finish(): Uint8Array {
    return this.#length === this.#bytes.length ? this.#bytes : this.#bytes.slice(0, this.#length);
  }

  #reserve(size: number): number {
    const start = this.#length;
    this.#length += size;
    if (this.#length > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.#length, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    return start;
  }
}
