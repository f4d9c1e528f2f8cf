/** Reads a list of payees and amounts, as people type it and as spreadsheets save it. */
import { InvalidArgumentError } from 'commander';
import type { Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { harmless } from '../../common/text.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { satFromText } from '../verbs.ts';
import { amountText, currencyIn, scaleIn, unitsIn } from './amount-cells.ts';
import { columnsOf, entryOf, headingIndex, ignoredHeadings, isData, TOTAL, type Columns } from './columns.ts';
import type { ListKind } from './list-kind.ts';
import { filledOf, recordsOf, rowOf, type Row } from './rows.ts';

export interface Item {
  /** Messages call the item by this. */
  readonly where: string;
  readonly payee: string;
  readonly amountSat: Sat;
  /** False if the amount is a bare number. */
  readonly hasUnit: boolean;
}

export type Warn = (warning: string) => void;

/** No list comes near this, with all its titles and empty rows. */
const MAX_LINES = 20_000;

const hasCells = (row: Row): boolean => filledOf(row).length > 0;

/** Reads words such as `<payee>=<amount>`. Throws `NotDoneError` that names the wrong word. */
export const itemsOfWords = (kind: ListKind, words: readonly string[]): Item[] =>
  words
    .map((word) => rowOf(kind, word, word.trim()))
    .filter(hasCells)
    .map((row) => itemOf(kind, row, undefined));

/** Reads a text that may be CSV with titles, a heading, notes and a total. Throws `NotDoneError` that names the wrong line. */
export function itemsOfText(kind: ListKind, text: string, file: string, warn: Warn): Item[] {
  const records = recordsOf(text);
  const numIds = records.filter((record) => kind.id.test(record.text) && !/^\s*#/.test(record.text)).length;
  if (numIds > (kind.maxRows ?? Infinity))
    throw wrong(`${file}: expected at most ${kind.maxRows} rows in one transaction, got ${numIds}. Split the list.`);
  if (records.length > MAX_LINES) throw wrong(`${file}: expected at most ${MAX_LINES} lines, got ${records.length}`);
  const rowsWith = (separator?: string): Row[] =>
    records.map((record) => rowOf(kind, record.text, `${file}, line ${record.line}`, separator));
  const all = rowsWith();
  const index = headingIndex(kind, all);
  const heading = all[index];
  const columns = heading && at(heading, () => columnsOf(kind, heading));
  const start =
    heading === undefined
      ? Math.max(
          0,
          all.findIndex((row) => !isTitle(kind, row)),
        )
      : index + 1;
  const titles = all.slice(0, heading === undefined ? start : index);
  const rows = rowsWith(heading?.separator).slice(start).filter(hasCells);
  if (rows.length === 0) throw wrong(`${file}: expected ${kind.payee.expected} and an amount on each line, got none`);
  if (heading === undefined)
    for (const title of titles.filter(hasCells))
      warn(`${title.where}: "${harmless(title.text)}" is read as a title, and ${kind.doesNothing}`);
  for (const ignored of columns === undefined ? [] : ignoredHeadings(kind, columns))
    warn(`${file}: the column "${harmless(ignored)}" is ignored, so every row ${kind.does}`);
  // Such a row may only be numbered, as in `#1,<address>,5000`.
  if (kind.hasOnlyIds)
    for (const { where } of all.filter((row) => !hasCells(row) && kind.id.test(row.text)))
      warn(`${where}: a line that begins with # is a comment, and ${kind.doesNothing}`);

  const items: Item[] = [];
  let sumSat = 0n;
  for (const row of rows) {
    const item = itemOf(kind, row, columns);
    if (TOTAL.test(item.payee)) checkTotal(kind, item, sumSat);
    else {
      items.push(item);
      sumSat += item.amountSat;
    }
  }
  const hasUnits = items.every(({ hasUnit }) => hasUnit);
  for (const title of titles) at(title, () => checkTitle(kind, title, hasUnits));
  return items;
}

/** Tells whether a row at the top of a list without a heading is no item. One word is a payee that lacks its amount. */
const isTitle = (kind: ListKind, row: Row): boolean =>
  !hasCells(row) ||
  (!isData(kind, row) && /\S\s+\S/.test(row.text) && (row.separator === undefined || filledOf(row).length === 1));

const itemOf = (kind: ListKind, row: Row, columns: Columns | undefined): Item =>
  at(row, () => {
    const { payee, amount, unit } = entryOf(kind, row, columns);
    // A spreadsheet that separates its cells by commas writes decimals with a point.
    const hasThousands = row.separator === ',' && row.quoted.includes(amount);
    const form = {
      unit: unit ?? '',
      hasThousands,
      hasDecimalComma: kind.isStrict === true && row.separator === ';',
      isRound: kind.isStrict !== true,
    };
    const writtenSat = amount === '' ? undefined : BigInt(String(satFromText(amountText(amount, form))));
    const hasUnit = unit !== undefined || amount === '' || unitsIn(amount).length > 0;
    return { where: row.where, payee, amountSat: agreedSat(kind, payee, writtenSat), hasUnit };
  });

/** Returns the amount that is written beside a payee, or that the payee names. Throws `InvalidArgumentError`. */
export function agreedSat(kind: ListKind, payee: string, writtenSat: Sat | undefined): Sat {
  const ownSat = kind.amountOf?.(payee, writtenSat === undefined);
  const amountSat = writtenSat ?? ownSat;
  if (amountSat === undefined)
    throw new InvalidArgumentError(
      `expected ${kind.payee.expected} and an amount, such as ${kind.payee.example}, got no amount`,
    );
  if (ownSat === undefined || ownSat === amountSat) return amountSat;
  throw new InvalidArgumentError(
    `The link asks for ${formatSat(ownSat)}, but the amount is ${formatSat(amountSat)}. Remove one of them.`,
  );
}

/** A title may name a unit only if each amount has its own. */
function checkTitle(kind: ListKind, title: Row, hasUnit: boolean): void {
  const scale = scaleIn(title.text) ?? (kind.isStrict && !hasUnit ? currencyIn(title.text) : undefined);
  const units = unitsIn(title.text).filter((unit) => unit !== 'sat');
  // BTC alone may name the subject. Amounts in BTC that are read as sat are below the dust limit anyway.
  const unit = hasUnit
    ? undefined
    : units.find((each) => each !== 'btc' || /\bin (?:btc|bitcoin)|\(btc/i.test(title.text));
  const isScaled =
    scale !== undefined && (hasCells(title) || scale.length > 1) && !units.includes(scale.replace(/s$/, ''));
  const word = isScaled ? scale : unit;
  if (word === undefined) return;
  throw new InvalidArgumentError(
    `This title says ${word}, which could change the amounts. Remove the word, and name the unit in a heading, such as "${kind.payee.noun},amount (BTC)".`,
  );
}

function checkTotal(kind: ListKind, { where, amountSat }: Item, sumSat: Sat): void {
  if (amountSat === sumSat) return;
  throw wrong(
    `${where}: this total is ${formatSat(amountSat)}, but the rows above add up to ${formatSat(sumSat)}. Correct or remove it.${kind.hasOnlyIds ? '' : ` If it is a ${kind.payee.noun}, give its id.`}`,
  );
}

/** Names the place in the `InvalidArgumentError` of `read`, and throws it as `NotDoneError`. */
export function at<Value>({ where }: Pick<Row, 'where'>, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw error instanceof InvalidArgumentError ? wrong(`${where}: ${error.message}`) : error;
  }
}

export const wrong = (message: string): NotDoneError => new NotDoneError(exitStatus.usage, 'usage', message);
