/** Splits the lines of a list into cells. */
import { looksLikeAmount } from './amount-cells.ts';
import type { ListKind } from './list-kind.ts';

/** A comment follows an amount. A `#` before it belongs to the alias. */
const COMMENT = /(?<=[\s=,;]"?[0-9][^#]{0,64})\s#.*$/;
/** Here the comma is part of the amount, as in `bob 100,000` and `bob 0,01 btc`. */
const COMMA_IN_AMOUNT =
  /^([^=,;"\t]*?[^=,;"\s])\s+([0-9]+(?:,[0-9]{1,3})+(?:\.[0-9]+)?\s*[a-z]*|[0-9]+,[0-9]+\s*btc)$/i;
/** RFC 4180: a cell in quotes may hold separators, and has its own quotes twice. */
const QUOTED = /"(?:[^"]|"")*"/g;
/** The `=` of a link's parameter separates no cells. */
const PARAMETER = /(?<=[?&][a-z-]{1,32})=/gi;
/** A cell in quotes that holds line ends, which must begin and end at a separator. */
const LONG_CELL = /(?<=^|[,;\t])"(?:[^"]|""){0,4096}"(?=[,;\t]|$)/gm;
const SEPARATORS = [';', '=', ',', '\t'];

export interface Row {
  /** Messages call the row by this. */
  readonly where: string;
  readonly text: string;
  /** Empty cells keep their places. A comment has no cells. */
  readonly cells: readonly string[];
  /** Undefined if only white space separates the cells. */
  readonly separator: string | undefined;
  /** The cells that were in quotes. */
  readonly quoted: readonly string[];
  /** The last cell was joined from several, as the groups of one number. */
  readonly isJoined?: true;
}

/** Splits a text into rows, each with the number of its first line. */
export function recordsOf(text: string): { readonly text: string; readonly line: number }[] {
  // No text has a NUL, so it can stand for the line ends within a cell.
  const marked = text.replaceAll(/\r\n?/g, '\n').replaceAll(LONG_CELL, (cell) => cell.replaceAll('\n', '\0'));
  let next = 1;
  return marked.split('\n').flatMap((record) => {
    const [line, lines] = [next, record.split('\0')];
    next += lines.length;
    return record.trim() === '' ? [] : { text: lines.join(' '), line };
  });
}

/** In `5000,Invoice #12,msat`, the `#` is part of a cell, and the cells behind it may change the amount. */
function withoutComment({ isStrict }: ListKind, line: string): string {
  const text = line.replace(COMMENT, '');
  const isInCell = (separator: string): boolean =>
    text.includes(separator) &&
    line.includes(separator, text.length) &&
    !looksLikeAmount(text.slice(text.lastIndexOf(separator) + 1).trim());
  return isStrict && [',', ';', '\t'].some(isInCell) ? line : text;
}

/** `usual` is the separator of the heading. It counts first, since a note may contain another one. */
export function rowOf(kind: ListKind, line: string, where: string, usual?: string): Row {
  const text = withoutComment(kind, line).replace(/^ +/, '').trimEnd();
  const row = { where, text: text.trim(), separator: undefined, quoted: [] };
  // Excel takes the separator from a line such as `sep=;`. A list that is copied from a chat has a code fence.
  if (row.text.startsWith('#') || /^(?:sep=.?|```[a-z]*)$/i.test(text)) return { ...row, cells: [] };
  const [, name, amount] = COMMA_IN_AMOUNT.exec(row.text) ?? [];
  if (name !== undefined && amount !== undefined) return { ...row, cells: [name, amount] };
  const masked = text.replaceAll(QUOTED, (quoted) => '"'.repeat(quoted.length));
  const bare = /bitcoin:/i.test(masked) ? masked.replaceAll(PARAMETER, '_') : masked;
  const separator = [usual, ...SEPARATORS].find(
    (each) => each !== undefined && (each === usual ? bare : bare.trim()).includes(each),
  );
  const ends = [...bare.matchAll(new RegExp(separator ?? '(?<=^\\s*\\S+)\\s', 'g'))].map(({ index }) => index);
  const written = [-1, ...ends].map((before, at) => text.slice(before + 1, ends[at]).trim());
  const isQuoted = (cell: string): boolean => /^".*"$/.test(cell);
  const unquoted = (cell: string): string => (isQuoted(cell) ? cell.slice(1, -1).replaceAll('""', '"').trim() : cell);
  const cells = written.map(unquoted);
  // The commas of `bob,1,000,000` are not all separators.
  const [first = '', ...rest] = cells.filter((cell) => cell !== '');
  const isGrouped =
    separator === ',' && rest.length > 1 && /^[0-9]{1,3}(?:,[0-9]{3})+(?:\.[0-9]+)?\s*[a-z]*$/i.test(rest.join());
  if (isGrouped)
    return { ...row, separator, isJoined: true, cells: [...cells.slice(0, cells.indexOf(first) + 1), rest.join()] };
  return { ...row, separator, cells, quoted: written.filter(isQuoted).map(unquoted) };
}

/** Returns the places of the cells that are not empty. */
export const filledOf = ({ cells }: Row): number[] => [...cells.keys()].filter((index) => cells[index] !== '');
