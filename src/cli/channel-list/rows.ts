/** Splits the lines of a channel list into cells. */

/** A comment follows an amount. A `#` before it belongs to the alias. */
const COMMENT = /(?<=[\s=,;]"?[0-9][^#]{0,64})\s#.*$/;
/** Here the comma is part of the amount, as in `bob 100,000` and `bob 0,01 btc`. */
const COMMA_IN_AMOUNT = /^([^=,;"\t]+?)\s+([0-9]+(?:,[0-9]{1,3})+(?:\.[0-9]+)?\s*[a-z]*|[0-9]+,[0-9]+\s*btc)$/i;
/** RFC 4180: a cell in quotes may hold separators, and has its own quotes twice. */
const QUOTED = /"(?:[^"]|"")*"/g;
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
}

/** `usual` is the separator of the heading. It counts first, since a note may contain another one. */
export function rowOf(line: string, where: string, usual?: string): Row {
  const text = line.replace(COMMENT, '').replace(/^ +/, '').trimEnd();
  const row = { where, text: text.trim(), separator: undefined, quoted: [] };
  // Excel takes the separator from a line such as `sep=;`. A list that is copied from a chat has a code fence.
  if (row.text.startsWith('#') || /^(?:sep=.?|```[a-z]*)$/i.test(text)) return { ...row, cells: [] };
  const [, name, amount] = COMMA_IN_AMOUNT.exec(row.text) ?? [];
  if (name !== undefined && amount !== undefined) return { ...row, cells: [name, amount] };
  const bare = text.replaceAll(QUOTED, (quoted) => '"'.repeat(quoted.length));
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
  if (isGrouped) return { ...row, separator, cells: [...cells.slice(0, cells.indexOf(first) + 1), rest.join()] };
  return { ...row, separator, cells, quoted: written.filter(isQuoted).map(unquoted) };
}

/** Returns the places of the cells that are not empty. */
export const filledOf = ({ cells }: Row): number[] => [...cells.keys()].filter((index) => cells[index] !== '');
