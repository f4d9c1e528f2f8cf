/** The field types of Bitcoin's P2P messages. Numbers are little-endian unless noted otherwise. */
import { RunnelError } from '../errors.ts';
import { displayHash, txidOf } from '../hex.ts';
import type { Reader } from '../wire/reader.ts';
import type { Writer } from '../wire/writer.ts';

/** Thrown for bytes that are not a valid Bitcoin P2P message. */
export class BitcoinWireError extends RunnelError {
  constructor(message: string) {
    super('bitcoin_wire', message);
  }
}

export interface Field<T> {
  read(reader: Reader): T;
  write(writer: Writer, value: T): void;
}

export type ValueOf<F> = F extends Field<infer T> ? T : never;

export const uint = (size: 1 | 2 | 4): Field<number> => ({
  read(reader) {
    let value = 0;
    for (let i = 0; i < size; i++) value += reader.uint(1) * 256 ** i;
    return value;
  },
  write(writer, value) {
    for (let i = 0; i < size; i++) writer.uint(Math.floor(value / 256 ** i) % 256, 1);
  },
});

const [uint16, uint32] = [uint(2), uint(4)];

export const uint64: Field<bigint> = {
  read: (reader) => BigInt(uint32.read(reader)) | (BigInt(uint32.read(reader)) << 32n),
  write(writer, value) {
    uint32.write(writer, Number(value & 0xffff_ffffn));
    uint32.write(writer, Number(value >> 32n));
  },
};

/** A port number. Unlike all other numbers in Bitcoin's P2P messages, a port is big-endian. */
export const port: Field<number> = {
  read: (reader) => reader.uint(2),
  write: (writer, value) => writer.uint(value, 2),
};

export const compactSize: Field<bigint> = {
  read(reader) {
    const first = reader.uint(1);
    if (first === 0xff) return uint64.read(reader);
    return BigInt(first === 0xfe ? uint32.read(reader) : first === 0xfd ? uint16.read(reader) : first);
  },
  write(writer, value) {
    if (value < 0xfdn) return writer.uint(Number(value), 1);
    writer.uint(value <= 0xffffn ? 0xfd : value <= 0xffff_ffffn ? 0xfe : 0xff, 1);
    if (value > 0xffff_ffffn) uint64.write(writer, value);
    else (value > 0xffffn ? uint32 : uint16).write(writer, Number(value));
  },
};

export const bytes = (length: number): Field<Uint8Array> => ({
  read: (reader) => reader.bytes(length),
  write: (writer, value) => writer.bytes(value),
});

/** All bytes up to the end of the message. */
export const rest: Field<Uint8Array> = {
  read: (reader) => reader.rest(),
  write: (writer, value) => writer.bytes(value),
};

/** A hash, as hex in the usual (reversed) display order. */
export const hash: Field<string> = {
  read: (reader) => displayHash(reader.bytes(32)),
  write: (writer, value) => writer.bytes(txidOf(value)),
};

function readCount(reader: Reader, max: number): number {
  const count = compactSize.read(reader);
  if (count > max) throw new BitcoinWireError(`expected a length of at most ${max}, got ${count}`);
  return Number(count);
}

/** Length-prefixed bytes. */
export const blob = (max: number): Field<Uint8Array> => ({
  read: (reader) => reader.bytes(readCount(reader, max)),
  write(writer, value) {
    compactSize.write(writer, BigInt(value.length));
    writer.bytes(value);
  },
});

export const list = <T>(item: Field<T>, max: number): Field<readonly T[]> => ({
  read: (reader) => Array.from({ length: readCount(reader, max) }, () => item.read(reader)),
  write(writer, values) {
    compactSize.write(writer, BigInt(values.length));
    for (const value of values) item.write(writer, value);
  },
});

/** A sequence of fields, serialized in the order of declaration. */
export function struct<Fields extends Record<string, Field<unknown>>>(
  fields: Fields,
): Field<{ readonly [Name in keyof Fields]: ValueOf<Fields[Name]> }> {
  const entries = Object.entries(fields);
  return {
    read: (reader) => Object.fromEntries(entries.map(([name, field]) => [name, field.read(reader)])) as never,
    write(writer, value) {
      for (const [name, field] of entries) field.write(writer, value[name]);
    },
  };
}
