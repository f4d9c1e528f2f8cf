import { inContext, WireError } from './errors.ts';
import { Reader } from './reader.ts';
import { Writer } from './writer.ts';

/**
 * A codec reads and writes one type of value in the wire format. For an invalid value, `read` and `write` always throw
 * `WireError`, never any other error.
 */
export interface Codec<T> {
  read(reader: Reader): T;
  write(writer: Writer, value: T): void;
}

/** Decodes a single value from `bytes`. Throws `WireError` if any bytes are left over. */
export function decode<T>(codec: Codec<T>, bytes: Uint8Array): T {
  const reader = new Reader(bytes);
  const value = codec.read(reader);
  reader.expectEnd();
  return value;
}

export function encode<T>(codec: Codec<T>, value: T): Uint8Array {
  const writer = new Writer();
  codec.write(writer, value);
  return writer.finish();
}

/** Reads and writes exactly `length` bytes. */
export function bytes(length: number): Codec<Uint8Array> {
  return {
    read: (reader) => reader.bytes(length),
    write(writer, value) {
      if (value instanceof Uint8Array && value.length !== length) {
        throw new WireError('wire_bad_value', `expected ${length} bytes, got ${value.length}`);
      }
      writer.bytes(value);
    },
  };
}

/** Reads and writes a byte string with a two-byte length prefix. */
export const u16Bytes: Codec<Uint8Array> = {
  read: (reader) => reader.bytes(reader.uint(2)),
  write(writer, value) {
    if (value instanceof Uint8Array && value.length > 0xffff) {
      throw new WireError('wire_too_long', `expected at most 65535 bytes, got ${value.length}`);
    }
    writer.uint(value instanceof Uint8Array ? value.length : 0, 2);
    writer.bytes(value);
  },
};

/** Reads and writes all remaining bytes. Used for the last field of a TLV record. */
export const restBytes: Codec<Uint8Array> = {
  read: (reader) => reader.rest(),
  write: (writer, value) => writer.bytes(value),
};

/** Reads and writes an array that is prefixed by a two-byte item count. */
export function u16Array<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    read: (reader) => readItems(reader, item, reader.uint(2)),
    write(writer, items) {
      requireArray(items);
      if (items.length > 0xffff) {
        throw new WireError('wire_too_long', `expected at most 65535 items, got ${items.length}`);
      }
      writer.uint(items.length, 2);
      for (const value of items) item.write(writer, value);
    },
  };
}

/** Reads and writes exactly `count` items. */
export function array<T>(item: Codec<T>, count: number): Codec<readonly T[]> {
  return {
    read: (reader) => readItems(reader, item, count),
    write(writer, items) {
      requireArray(items);
      if (items.length !== count) throw new WireError('wire_bad_value', `expected ${count} items, got ${items.length}`);
      for (const value of items) item.write(writer, value);
    },
  };
}

/** Reads and writes an array that extends to the end of the input. The input must not end in the middle of an item. */
export function restArray<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    read(reader) {
      const items: T[] = [];
      while (reader.remaining > 0) items.push(item.read(reader));
      return items;
    },
    write(writer, items) {
      requireArray(items);
      for (const value of items) item.write(writer, value);
    },
  };
}

/** Maps each field of `T` to its codec. The fields must be listed in wire order. */
export type Fields<T> = { readonly [K in keyof T]: Codec<T[K]> };

/** Reads and writes an object as the concatenation of its fields. */
export function struct<T extends object>(fields: Fields<T>): Codec<Readonly<T>> {
  const entries = Object.entries(fields) as [string, Codec<unknown>][];
  return {
    read(reader) {
      const value: Record<string, unknown> = {};
      for (const [name, codec] of entries) {
        try {
          value[name] = codec.read(reader);
        } catch (error) {
          throw inContext(error, name);
        }
      }
      return value as T;
    },
    write(writer, value) {
      if (typeof value !== 'object' || value === null) {
        throw new WireError('wire_bad_value', `expected an object, got ${String(value)}`);
      }
      for (const [name, codec] of entries) {
        try {
          codec.write(writer, (value as Record<string, unknown>)[name]);
        } catch (error) {
          throw inContext(error, name);
        }
      }
    },
  };
}

/** Adds validation to a codec. `check` runs on both reading and writing, and throws `WireError` to reject a value. */
export function checked<T>(codec: Codec<T>, check: (value: T) => void): Codec<T> {
  return {
    read(reader) {
      const value = codec.read(reader);
      check(value);
      return value;
    },
    write(writer, value) {
      codec.write(writer, value);
      check(value);
    },
  };
}

function readItems<T>(reader: Reader, item: Codec<T>, count: number): T[] {
  const items: T[] = [];
  for (let i = 0; i < count; i++) items.push(item.read(reader));
  return items;
}

function requireArray(value: unknown): void {
  if (!Array.isArray(value)) throw new WireError('wire_bad_value', `expected an array, got ${String(value)}`);
}
