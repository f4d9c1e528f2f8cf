/** Finds the heading of a channel list, and the node and the amount in each row. */
import { InvalidArgumentError } from 'commander';
import { looksLikeAmount, obstacleIn, onlyUnit, scaleIn, termIn, unitsIn } from './amount-cells.ts';
import { filledOf, type Row } from './rows.ts';

const AMOUNT = /amount|capacity|size|value|sat|btc/i;
/** The first that matches names the column of the nodes. An id is safer than an alias. */
const NODE = [/pub.?key|public.key|(?:node|peer).?id/i, /^(?:node|peer)s?$/i, /node|peer/i, /alias|name/i];
const NOTE = /note|comment|remark|memo|description|label|reason|alias|name|date|contact|^(?:#|no\.?|nr\.?|id|row)$/i;
const UNIT = /^(?:units?|currency)$/i;
const NODE_ID = /0[23][0-9a-f]{64}/i;

export interface Columns {
  readonly headings: readonly string[];
  readonly node: number;
  readonly amount: number;
  readonly unit: string | undefined;
}

export const isData = (row: Row): boolean =>
  NODE_ID.test(row.text) || (filledOf(row).length > 1 && row.cells.some(looksLikeAmount));

/** Returns the index of the heading, or -1. The rows above it are titles. */
export function headingIndex(rows: readonly Row[]): number {
  const above = (isEnd: (row: Row) => boolean): readonly Row[] =>
    rows.slice(0, rows.some(isEnd) ? rows.findIndex(isEnd) : rows.length);
  const isHeading = (row: Row): boolean => filledOf(row).length > 1 && row.cells.some((cell) => AMOUNT.test(cell));
  // A title such as `Channels 2027` looks like a channel, unless the table below it has a separator.
  const separated = above((row) => NODE_ID.test(row.text) || (row.separator !== undefined && isData(row)));
  const index = separated.findLastIndex((row) => row.separator !== undefined && isHeading(row));
  if (index >= 0) return index;
  const isPlain = rows.find(isData)?.separator === undefined;
  return isPlain ? above(isData).findLastIndex((row) => isHeading(row) && !isData(row)) : -1;
}

/** Throws `InvalidArgumentError` for a heading that could change the amounts in a way that a list does not support. */
export function columnsOf(row: Row): Columns {
  const { cells: headings } = row;
  const filled = filledOf(row);
  const matches = filled.filter((index) => AMOUNT.test(headings[index] ?? ''));
  // A heading such as `btc node` names the nodes.
  const amounts = matches.filter((index) => matches.length === 1 || !/(?:node|peer)s?$/i.test(headings[index] ?? ''));
  const amount = amounts.find((index) => termIn(headings[index] ?? '') === undefined) ?? amounts[0] ?? 0;
  const second = amounts.find((index) => index !== amount);
  const heading = headings[amount] ?? '';
  if (second !== undefined) throw unsupported(headings[second] ?? '');
  const obstacle = obstacleIn(heading);
  if (obstacle !== undefined)
    throw new InvalidArgumentError(
      `Expected capacities in sat, msat or BTC, but the heading "${heading}" says ${obstacle}.`,
    );
  const others = filled.filter((index) => index !== amount);
  const [node = others.find((index) => !NOTE.test(headings[index] ?? '')) ?? others[0] ?? 0] = NODE.flatMap((name) =>
    others.filter((index) => name.test(headings[index] ?? '')),
  );
  const term = others.find((index) => index !== node && termIn(headings[index] ?? '') !== undefined);
  if (term !== undefined) throw unsupported(headings[term] ?? '');
  return { headings, node, amount, unit: unitsIn(heading)[0] };
}

/** Returns the headings of the columns that open no channel and are no remarks. One may say which rows are wanted. */
export const ignoredHeadings = ({ headings, node, amount }: Columns): string[] =>
  headings.filter(
    (heading, index) =>
      heading !== '' &&
      index !== node &&
      index !== amount &&
      ![NOTE, UNIT, ...NODE].some((known) => known.test(heading)),
  );

const unsupported = (heading: string): InvalidArgumentError =>
  new InvalidArgumentError(
    `A list gives only each channel's node and capacity, so the column "${heading}" would be ignored. Remove it.`,
  );

/** Without a heading, the node comes first, unless only the first cell looks like an amount. */
function guessedColumns(row: Row): Columns {
  const [first = 0, second = first + 1] = filledOf(row);
  const isSwapped =
    looksLikeAmount(row.cells[first] ?? '') && /^[^0-9]|^0[23][0-9a-f]*[a-f]/i.test(row.cells[second] ?? '');
  return { headings: [], node: isSwapped ? second : first, amount: isSwapped ? first : second, unit: undefined };
}

/** Below a heading of two columns, a typed row may be aligned with more or fewer separators than the heading. */
function placed(columns: Columns, row: Row): Columns {
  const [first, second] = filledOf(row);
  const isPair = columns.headings.filter((heading) => heading !== '').length === 2;
  if (!isPair) return row.separator === undefined ? guessedColumns(row) : columns;
  if (first === undefined || second === undefined) return columns;
  const [node, amount] = columns.node < columns.amount ? [first, second] : [second, first];
  return { ...columns, headings: [], node, amount };
}

export interface Entry {
  readonly node: string;
  readonly amount: string;
  /** The unit that the heading or another cell gives to the amount. */
  readonly unit: string | undefined;
}

/** Throws `InvalidArgumentError` if a cell is missing, or if a further cell could change the channel. */
export function entryOf(row: Row, given: Columns | undefined): Entry {
  const columns = given === undefined ? guessedColumns(row) : placed(given, row);
  const [node = '', amount = ''] = [row.cells[columns.node], row.cells[columns.amount]];
  if (node === '' || amount === '')
    throw new InvalidArgumentError(
      `expected a node id and an amount, such as 02ab…=100000, got no ${node === '' ? 'node' : 'amount'}`,
    );
  const units = new Set([given?.unit]);
  for (const index of filledOf(row).filter((each) => each !== columns.node && each !== columns.amount)) {
    const [cell = '', heading = ''] = [row.cells[index], columns.headings[index]];
    const unit = onlyUnit(cell);
    if (unit !== undefined) units.add(unit);
    else if (UNIT.test(heading)) throw new InvalidArgumentError(`Expected the unit sat, msat or BTC, got "${cell}".`);
    else checkNote(cell, index, NOTE.test(heading), index === columns.amount + 1);
  }
  const [unit, other] = [...units, ...(units.size > 1 ? unitsIn(amount) : [])].filter(
    (each, index, all) => each !== undefined && all.indexOf(each) === index,
  );
  if (other !== undefined) throw new InvalidArgumentError(`Expected one unit, got ${unit} and ${other}.`);
  return { node, amount, unit };
}

/** A number right after the amount may be the rest of the amount, as in `bob,250,000`, whatever its heading is. */
function checkNote(cell: string, index: number, isNote: boolean, followsAmount: boolean): void {
  const isNumber = isNote ? followsAmount && looksLikeAmount(cell) : /[0-9]/.test(cell);
  if (!isNumber && (termIn(cell) ?? scaleIn(cell) ?? unitsIn(cell)[0]) === undefined) return;
  const advice = isNote ? 'Remove it' : 'Remove it, or give a column of remarks the heading "note"';
  throw new InvalidArgumentError(
    `"${cell}" in column ${index + 1} could be an amount, a unit or a term such as a push amount, and would be ignored. ${advice}.`,
  );
}
