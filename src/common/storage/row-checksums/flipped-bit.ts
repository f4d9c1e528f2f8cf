/** Finds the one flipped bit that keeps a row from matching its checksum. */
import { concat } from 'uint8arrays/concat';
import { correctedBy, crcOf, INTEGER_WIDTHS } from '../checksum.ts';

/** A column's value as SQLite casts it to bytes. An integer appears in decimal. */
export interface Cell {
  readonly type: string;
  readonly bytes: Uint8Array;
}

export interface Correction {
  readonly place: number;
  readonly bytes: Uint8Array;
}

const COMMA = Uint8Array.of(0x2c);

/** Follows the layout of `CoveredTable.bytes`. */
export const bytesOf = (cells: readonly Pick<Cell, 'bytes'>[]): Uint8Array =>
  concat(cells.flatMap(({ bytes }) => [COMMA, bytes]).slice(1));

export function correctionOf(cells: readonly Cell[], checksum: number): Correction | undefined {
  const stored = bytesOf(cells);
  const corrected = correctedBy(stored, crcOf(stored) ^ checksum) ?? stored;
  let start = 0;
  for (const [place, cell] of cells.entries()) {
    const candidates =
      cell.type === 'integer'
        ? neighboursOf(BigInt(new TextDecoder().decode(cell.bytes))).map((each) =>
            new TextEncoder().encode(String(each)),
          )
        : [corrected.subarray(start, start + cell.bytes.length)];
    const bytes = candidates.find((each) => crcOf(bytesOf(cells.with(place, { ...cell, bytes: each }))) === checksum);
    if (bytes !== undefined) return { place, bytes };
    start += cell.bytes.length + COMMA.length;
  }
  return undefined;
}

/** Returns the integers that differ from this one in one bit, in any width in which SQLite can have stored it. */
export function neighboursOf(value: bigint): bigint[] {
  const neighbours = [...INTEGER_WIDTHS, 64]
    .filter((width) => BigInt.asIntN(width, value) === value)
    .flatMap((width) => Array.from({ length: width }, (_, bit) => BigInt.asIntN(width, value ^ (1n << BigInt(bit)))));
  return [...new Set(neighbours)];
}
