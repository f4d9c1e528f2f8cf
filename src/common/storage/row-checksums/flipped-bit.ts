/** Finds the one flipped bit that keeps a row from matching its checksum. */
import { concat } from 'uint8arrays/concat';
import { correctedBy, crcOf, INTEGER_WIDTHS } from '../checksum.ts';
import type { SqlValue } from '../database.ts';

/** A column's value as SQLite casts it to bytes. An integer appears in decimal. */
export interface Cell {
  readonly type: string;
  readonly bytes: Uint8Array;
}

/** Selects these columns of the table `t` for `cellsIn`. */
export const selectionOf = (columns: readonly string[]): string =>
  columns.map((column, at) => `typeof(t."${column}") AS t${at}, CAST(t."${column}" AS BLOB) AS b${at}`).join();

export const cellsIn = (values: Readonly<Record<string, SqlValue>>, length: number): Cell[] =>
  Array.from({ length }, (_, at) => ({ type: values[`t${at}`], bytes: values[`b${at}`] ?? new Uint8Array() }) as Cell);

export interface Correction {
  readonly place: number;
  readonly cell: Cell;
}

const integerOf = (value: bigint): Cell => ({ type: 'integer', bytes: new TextEncoder().encode(String(value)) });

/** SQLite stores these values in the row's header alone, so one bit there turns one into another. */
const WITHOUT_BYTES: readonly Cell[] = [{ type: 'null', bytes: new Uint8Array() }, integerOf(0n), integerOf(1n)];

const COMMA = Uint8Array.of(0x2c);

/** Follows the layout of `CoveredTable.bytes`. */
export const bytesOf = (cells: readonly Pick<Cell, 'bytes'>[]): Uint8Array =>
  concat(cells.flatMap(({ bytes }) => [COMMA, bytes]).slice(1));

export function correctionOf(cells: readonly Cell[], checksum: number): Correction | undefined {
  const stored = bytesOf(cells);
  const corrected = correctedBy(stored, crcOf(stored) ^ checksum) ?? stored;
  let start = 0;
  for (const [place, cell] of cells.entries()) {
    const text = cell.type === 'integer' ? new TextDecoder().decode(cell.bytes) : undefined;
    const candidates = [
      ...(cell.bytes.length === 0 || text === '0' || text === '1' ? WITHOUT_BYTES : []),
      ...(text === undefined
        ? [{ ...cell, bytes: corrected.subarray(start, start + cell.bytes.length) }]
        : neighboursOf(BigInt(text)).map(integerOf)),
    ];
    const found = candidates.find((each) => crcOf(bytesOf(cells.with(place, each))) === checksum);
    if (found !== undefined) return { place, cell: found };
    start += cell.bytes.length + COMMA.length;
  }
  return undefined;
}

/** Returns the integers that differ from this one in one bit, in any width in which SQLite can have stored it. */
function neighboursOf(value: bigint): bigint[] {
  const neighbours = [...INTEGER_WIDTHS, 64]
    .filter((width) => BigInt.asIntN(width, value) === value)
    .flatMap((width) => Array.from({ length: width }, (_, bit) => BigInt.asIntN(width, value ^ (1n << BigInt(bit)))));
  return [...new Set(neighbours)];
}
