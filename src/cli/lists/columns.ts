/** Finds the heading of a list, and the payee and the amount in each row. */
import { InvalidArgumentError } from 'commander';
import { isCurrencyCode, looksLikeAmount, obstacleIn, onlyUnit, scaleIn, termIn, unitsIn } from './amount-cells.ts';
import type { ListKind } from './list-kind.ts';
import { filledOf, type Row } from './rows.ts';

const UNIT = /^(?:units?|currency)$/i;
export const TOTAL: RegExp = /^(?:(?:grand|sub)[ -]?)?(?:totals?|sum)(?: \(?\w+\)?)?:?$/i;

export interface Columns {
  readonly headings: readonly string[];
  readonly payee: number;
  readonly amount: number;
  readonly unit: string | undefined;
}

export const isData = (kind: ListKind, row: Row): boolean =>
  kind.id.test(row.text) || (filledOf(row).length > 1 && row.cells.some(looksLikeAmount));

/** Returns the index of the heading, or -1. The rows above it are titles. */
export function headingIndex(kind: ListKind, rows: readonly Row[]): number {
  const above = (isEnd: (row: Row) => boolean): readonly Row[] =>
    rows.slice(0, rows.some(isEnd) ? rows.findIndex(isEnd) : rows.length);
  const isHeading = (row: Row): boolean =>
    filledOf(row).length > 1 && row.cells.some((cell) => kind.amounts.test(cell));
  // A title such as `Channels 2027` looks like data, unless the table below it has a separator.
  const separated = above((row) => kind.id.test(row.text) || (row.separator !== undefined && isData(kind, row)));
  const index = separated.findLastIndex((row) => row.separator !== undefined && isHeading(row));
  if (index >= 0) return index;
  const isPlain = rows.find((row) => isData(kind, row))?.separator === undefined;
  return isPlain ? above((row) => isData(kind, row)).findLastIndex((row) => isHeading(row) && !isData(kind, row)) : -1;
}

/** Throws `InvalidArgumentError` for a heading that could change the amounts in a way that a list does not support. */
export function columnsOf(kind: ListKind, row: Row): Columns {
  const { cells: headings } = row;
  const filled = filledOf(row);
  const matches = filled.filter((index) => kind.amounts.test(headings[index] ?? ''));
  // A heading such as `btc node` or `BTC address` names the payees.
  const amounts = matches.filter(
    (index) => matches.length === 1 || !/(?:node|peer|address|wallet)s?$/i.test(headings[index] ?? ''),
  );
  const amount = amounts.find((index) => termIn(kind, headings[index] ?? '') === undefined) ?? amounts[0] ?? 0;
  const second = amounts.find((index) => index !== amount);
  const heading = headings[amount] ?? '';
  if (second !== undefined) throw unsupported(kind, headings[second] ?? '');
  // Under `address sat invoice`, the cells `600 104` would be one number with digit groups.
  if (kind.isStrict && row.separator === undefined && heading.split(/\s+/).some((word) => kind.notes.test(word)))
    throw new InvalidArgumentError('Spaces separate only two columns. Separate more by commas, semicolons or tabs.');
  const obstacle = obstacleIn(kind, heading);
  if (obstacle !== undefined)
    throw new InvalidArgumentError(
      `Expected amounts in sat, msat or BTC, but the heading "${heading}" says ${obstacle}.`,
    );
  const others = filled.filter((index) => index !== amount);
  const [payee = others.find((index) => !kind.notes.test(headings[index] ?? '')) ?? others[0] ?? 0] =
    kind.headings.flatMap((name) => others.filter((index) => name.test(headings[index] ?? '')));
  const term = others.find((index) => index !== payee && termIn(kind, headings[index] ?? '') !== undefined);
  if (term !== undefined) throw unsupported(kind, headings[term] ?? '');
  return { headings, payee, amount, unit: unitsIn(heading)[0] };
}

/** Returns the headings of the columns that are neither read nor remarks. One may say which rows are wanted. */
export const ignoredHeadings = (kind: ListKind, { headings, payee, amount }: Columns): string[] =>
  headings.filter(
    (heading, index) =>
      heading !== '' &&
      index !== payee &&
      index !== amount &&
      ![kind.notes, UNIT, ...kind.headings].some((known) => known.test(heading)),
  );

const unsupported = (kind: ListKind, heading: string): InvalidArgumentError =>
  new InvalidArgumentError(`${kind.gives}, so the column "${heading}" would be ignored. Remove it.`);

/** Without a heading, the payee comes first, unless it has an id elsewhere, or only the first cell looks like an amount. */
function guessedColumns(kind: ListKind, row: Row): Columns {
  const columns = { headings: [], unit: undefined };
  const payee = kind.hasOnlyIds ? row.cells.findIndex((cell) => kind.id.test(cell)) : -1;
  if (payee >= 0) {
    const amount = row.cells.findIndex(looksLikeAmount);
    return { ...columns, payee, amount: amount >= 0 ? amount : (filledOf(row).find((index) => index > payee) ?? -1) };
  }
  const [first = 0, second = first + 1] = filledOf(row);
  const isSwapped =
    looksLikeAmount(row.cells[first] ?? '') && /^[^0-9]|^0[23][0-9a-f]*[a-f]/i.test(row.cells[second] ?? '');
  return { ...columns, payee: isSwapped ? second : first, amount: isSwapped ? first : second };
}

/** Below a heading of two columns, a typed row may be aligned with more or fewer separators than the heading. */
function placed(kind: ListKind, columns: Columns, row: Row): Columns {
  const [first, second] = filledOf(row);
  const isPair = columns.headings.filter((heading) => heading !== '').length === 2;
  if (kind.isStrict && !isPair && row.isJoined)
    throw new InvalidArgumentError(
      `"${row.cells.at(-1)}" could be one amount or several columns. Write the amount without commas.`,
    );
  if (!isPair) return row.separator === undefined ? guessedColumns(kind, row) : columns;
  if (first === undefined || second === undefined) return columns;
  const [payee, amount] = columns.payee < columns.amount ? [first, second] : [second, first];
  return { ...columns, headings: [], payee, amount };
}

export interface Entry {
  readonly payee: string;
  /** Empty if the row has none. */
  readonly amount: string;
  /** The unit that the heading or another cell gives to the amount. */
  readonly unit: string | undefined;
}

/** Throws `InvalidArgumentError` if the payee is missing, or if a further cell could change what the row means. */
export function entryOf(kind: ListKind, row: Row, given: Columns | undefined): Entry {
  const columns = given === undefined ? guessedColumns(kind, row) : placed(kind, given, row);
  // The word `Total` often stands in the column of the names.
  const place = row.cells[columns.payee] ? columns.payee : row.cells.findIndex((cell) => TOTAL.test(cell));
  const [payee = '', amount = ''] = [row.cells[place], row.cells[columns.amount]];
  const { expected, example, noun } = kind.payee;
  if (payee === '')
    throw new InvalidArgumentError(`expected ${expected} and an amount, such as ${example}, got no ${noun}`);
  const units = new Set([given?.unit]);
  for (const index of filledOf(row).filter((each) => each !== place && each !== columns.amount)) {
    const [cell = '', heading = ''] = [row.cells[index], columns.headings[index]];
    const unit = onlyUnit(cell);
    const hasUnit = given?.unit !== undefined || unitsIn(amount).length > 0;
    if (unit !== undefined) units.add(unit);
    else if (UNIT.test(heading) || (kind.isStrict && !hasUnit && isCurrencyCode(cell)))
      throw new InvalidArgumentError(`Expected the unit sat, msat or BTC, got "${cell}".`);
    else if (kind.hasOnlyIds && kind.id.test(cell))
      throw new InvalidArgumentError(`Expected one ${noun} in a row, got another in column ${index + 1}.`);
    else {
      const maySplit = index === columns.amount + 1 && row.separator === ',' && mayBeOneNumber(amount, cell);
      checkNote(kind, cell, { index, isNote: kind.notes.test(heading), maySplit, hasUnit });
    }
  }
  const [unit, other] = [...units, ...(units.size > 1 ? unitsIn(amount) : [])].filter(
    (each, index, all) => each !== undefined && all.indexOf(each) === index,
  );
  if (other !== undefined) throw new InvalidArgumentError(`Expected one unit, got ${unit} and ${other}.`);
  return { payee, amount, unit };
}

/** A comma follows no decimals, as in `0.015,1042`, and no date follows a comma within a number. */
const mayBeOneNumber = (amount: string, next: string): boolean =>
  looksLikeAmount(next) &&
  !/\..*\./.test(next) &&
  (!amount.includes('.') || /^[1-9][0-9]*(?:\.[0-9]{3})+$/.test(amount));

interface Place {
  readonly index: number;
  /** The heading says that the column holds remarks. */
  readonly isNote: boolean;
  /** The cell may be the rest of the amount, as in `bob,250,000`, whatever its heading is. */
  readonly maySplit: boolean;
  /** The amount has a unit, which a remark does not change. */
  readonly hasUnit: boolean;
}

function checkNote(kind: ListKind, cell: string, { index, isNote, maySplit, hasUnit }: Place): void {
  const isNumber = isNote ? maySplit : /[0-9]/.test(cell);
  // The initial in `Ann M. Lee` is no million.
  const words = cell.replaceAll(/\b[KM]\.|(?<=\p{L} )[KM]\b/gu, '');
  const unit = isNote && hasUnit ? undefined : (scaleIn(words) ?? unitsIn(words)[0]);
  if (!isNumber && (termIn(kind, cell) ?? unit) === undefined) return;
  const advice = !isNote
    ? 'Remove it, or give a column of remarks the heading "note"'
    : isNumber
      ? 'Remove it, or move its column before the amounts'
      : 'Remove it';
  const what = kind.terms === undefined ? 'an amount or a unit' : 'an amount, a unit or a term such as a push amount';
  throw new InvalidArgumentError(`"${cell}" in column ${index + 1} could be ${what}, and would be ignored. ${advice}.`);
}
