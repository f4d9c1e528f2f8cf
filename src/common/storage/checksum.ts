/** Checksums of the rows on which funds depend. A CRC-32C detects damage, and also locates a single flipped bit. */
import crc32c from 'crc-32/crc32c.js';
import { decodeJson } from '../../../protocols/json.ts';
import { Reader } from '../../../protocols/wire/reader.ts';
import { InvalidValue, reportDamage, type RowId } from './damaged-rows.ts';
import { type Database, type SqlValue } from './database.ts';
import { isSigned, RowReader, type Format } from './row-reader.ts';

/** The reflected polynomial of CRC-32C (RFC 3720, section 12.1). */
const POLYNOMIAL = 0x82f6_3b78 | 0;

/** Returns a signed 32-bit integer, which SQLite stores in four bytes. Text counts as UTF-8. */
export const crcOf = (data: Uint8Array | string): number =>
  crc32c.buf(typeof data === 'string' ? new TextEncoder().encode(data) : data);

/**
 * Returns `bytes` if they match `checksum`, or a corrected copy if they differ in one bit. Otherwise throws
 * `InvalidValue`. A row of an earlier version has no checksum, and is taken as it is.
 */
export function verified(database: Database, id: RowId, bytes: Uint8Array, checksum: number | null): Uint8Array {
  const difference = checksum === null ? 0 : crcOf(bytes) ^ checksum;
  if (difference === 0) return bytes;
  const corrected = correctedBy(bytes, difference);
  if (corrected === undefined) throw new InvalidValue('it does not match its checksum');
  reportDamage(database, id, 'one bit was flipped', true);
  return corrected;
}

/** A CRC is linear: the difference between the two checksums depends only on the flipped bit's distance from the end. */
export function correctedBy(bytes: Uint8Array, difference: number): Uint8Array | undefined {
  const isInChecksum = (difference & (difference - 1)) === 0;
  if (isInChecksum) return bytes;
  for (let bit = 8 * bytes.length - 1, effect = 1; bit >= 0; bit--) {
    effect = (effect >>> 1) ^ (effect & 1 ? POLYNOMIAL : 0);
    if (effect === difference) return bytes.with(bit >> 3, (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7)));
  }
  return undefined;
}

/** A row whose text column was selected with `checkedText`. */
export interface CheckedText {
  readonly bytes: Uint8Array;
  readonly checksum: number | null;
}

/** Selects a text as bytes, since a flipped bit can make it invalid UTF-8. */
export const checkedText = (column: string): string => `CAST(${column} AS BLOB) AS bytes, checksum`;

export const verifiedText = (database: Database, id: RowId, { bytes, checksum }: CheckedText): string =>
  new TextDecoder().decode(verified(database, id, bytes, checksum));

/** Returns the reader of a table whose `column` has the whole record as JSON, with a checksum. */
export const checkedJsonRows = <Value>(
  table: string,
  key: string,
  column: string,
): RowReader<CheckedText & { readonly key_sat: SqlValue }, Value> =>
  new RowReader<CheckedText & { readonly key_sat: SqlValue }, Value>({
    table,
    // The alias makes the database return an integer of any size.
    key: ['key_sat'],
    columns: `${key} AS key_sat, ${checkedText(column)}`,
    formats: { key_sat: isSigned },
    decode: (row, database) => decodeJson(verifiedText(database, [table, row.key_sat], row)) as Value,
  });

type Column = number | bigint | Uint8Array;

/** The widths of SQLite's integers, in bits (https://sqlite.org/fileformat.html, "Record Format"). */
export const INTEGER_WIDTHS: readonly number[] = [8, 16, 24, 32, 48];

/**
 * Returns the bytes that the checksum of some columns covers. Never change this layout. SQLite stores an integer in as
 * few bytes as possible, so a flipped sign bit makes it negative. We cut such a value back to its stored width, so that
 * it differs from the original in one bit here too.
 */
function packed(columns: readonly Column[]): Uint8Array {
  const bytes = new Uint8Array(
    columns.reduce<number>((sum, each) => sum + (each instanceof Uint8Array ? each.length : 8), 0),
  );
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const column of columns) {
    if (column instanceof Uint8Array) bytes.set(column, at);
    else view.setBigUint64(at, column < 0 ? asStored(BigInt(column)) : BigInt(column));
    at += column instanceof Uint8Array ? column.length : 8;
  }
  return bytes;
}

const asStored = (value: bigint): bigint =>
  BigInt.asUintN(INTEGER_WIDTHS.find((bits) => BigInt.asIntN(bits, value) === value) ?? 64, value);

/** A checksum over these columns of a table. Their integers must not be negative. */
export class ColumnsChecksum<Name extends string> {
  readonly #names: readonly Name[];
  /** The checksum decides about these columns, since it can correct a negative value. */
  readonly formats: Readonly<Record<string, Format>>;

  constructor(names: readonly Name[]) {
    this.#names = names;
    this.formats = Object.fromEntries(names.map((name) => [name, isSigned]));
  }

  of(row: Readonly<Record<Name, Column>>): number {
    return crcOf(packed(this.#names.map((name) => row[name])));
  }

  /** Like `verified`, for a whole row. */
  verified<Row extends Readonly<Record<Name, Column>> & Pick<CheckedText, 'checksum'>>(
    database: Database,
    id: RowId,
    row: Row,
  ): Row {
    const stored = packed(this.#names.map((name) => row[name]));
    const reader = new Reader(verified(database, id, stored, row.checksum));
    const columns = this.#names.map((name): [Name, Column] => {
      const before: Column = row[name];
      if (before instanceof Uint8Array) return [name, reader.bytes(before.length)];
      const value = new DataView(reader.bytes(8).slice().buffer).getBigUint64(0);
      return [name, typeof before === 'number' ? Number(value) : value];
    });
    return { ...row, ...Object.fromEntries(columns) };
  }
}
