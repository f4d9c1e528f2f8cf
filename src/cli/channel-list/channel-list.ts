/** Reads the channels that `runnel open --many` is to open. */
import { InvalidArgumentError } from 'commander';
import { sumOf, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import { harmless } from '../../common/text.ts';
import type { Given } from '../command.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import { readNamedFile } from '../files.ts';
import { satFromText } from '../verbs.ts';
import { amountText, scaleIn, unitsIn } from './amount-cells.ts';
import { columnsOf, entryOf, headingIndex, ignoredHeadings, isData, type Columns } from './columns.ts';
import { filledOf, rowOf, type Row } from './rows.ts';

/** Somebody who gives only this has forgotten the amount, and means no file. */
const NODE_ID = /^0[23][0-9a-f]{64}$/i;
const TOTAL = /^(?:(?:grand|sub)[ -]?)?(?:totals?|sum)(?: \(?\w+\)?)?:?$/i;

interface Channel {
  readonly nodeId: string;
  readonly amountSat: string;
}

type Warn = (warning: string) => void;

/**
 * Reads the words `<node id>=<amount>`, or the rows of a file, which may be CSV with titles, a heading, notes and a
 * total. Throws `NotDoneError` that names the wrong word or line.
 */
export function withChannels(given: Given, { warn }: { readonly warn: Warn }): Given {
  const words = given.channels as string[];
  const [file = ''] = words;
  const isFile = words.length === 1 && !file.includes('=') && !NODE_ID.test(file);
  const rows = words.map((word) => rowOf(word, word.trim())).filter(hasCells);
  return { ...given, channels: isFile ? channelsOfFile(file, warn) : rows.map((row) => channelOf(row, undefined, [])) };
}

const hasCells = (row: Row): boolean => filledOf(row).length > 0;

function channelsOfFile(file: string, warn: Warn): Channel[] {
  const lines = readNamedFile(file).split(/\r\n?|\n/);
  const rowsWith = (separator?: string): Row[] =>
    lines.map((line, index) => rowOf(line, `${file}, line ${index + 1}`, separator));
  const all = rowsWith();
  const index = headingIndex(all);
  const heading = all[index];
  const columns = heading && at(heading, () => columnsOf(heading));
  const start =
    heading === undefined
      ? Math.max(
          0,
          all.findIndex((row) => !isTitle(row)),
        )
      : index + 1;
  const titles = all.slice(0, heading === undefined ? start : index);
  const rows = rowsWith(heading?.separator).slice(start).filter(hasCells);
  if (rows.length === 0) throw wrong(`${file}: expected a node id and an amount on each line, got none`);
  if (heading === undefined)
    for (const { where, text } of titles.filter(hasCells))
      warn(`${where}: "${harmless(text)}" is read as a title, and opens no channel`);
  for (const ignored of columns === undefined ? [] : ignoredHeadings(columns))
    warn(`${file}: the column "${harmless(ignored)}" is ignored, so every row opens a channel`);

  const channels: Channel[] = [];
  for (const row of rows) {
    const channel = channelOf(row, columns, titles);
    if (!TOTAL.test(channel.nodeId)) channels.push(channel);
    else checkTotal(row, BigInt(channel.amountSat), channels);
  }
  return channels;
}

/** Tells whether a row at the top of a list without a heading is no channel. One word is a node that lacks its amount. */
const isTitle = (row: Row): boolean =>
  !hasCells(row) ||
  (!isData(row) && /\S\s+\S/.test(row.text) && (row.separator === undefined || filledOf(row).length === 1));

function channelOf(row: Row, columns: Columns | undefined, titles: readonly Row[]): Channel {
  const { node, amount, unit } = at(row, () => entryOf(row, columns));
  const hasUnit = unit !== undefined || unitsIn(amount).length > 0;
  for (const title of titles) at(title, () => checkTitle(title, hasUnit));
  // A spreadsheet that separates its cells by commas writes decimals with a point.
  const hasThousands = row.separator === ',' && row.quoted.includes(amount);
  return { nodeId: node, amountSat: at(row, () => String(satFromText(amountText(amount, unit ?? '', hasThousands)))) };
}

/** A title may name a unit only if each amount has its own. */
function checkTitle(title: Row, hasUnit: boolean): void {
  const scale = scaleIn(title.text);
  const units = unitsIn(title.text).filter((unit) => unit !== 'sat');
  // BTC alone may name the subject. Amounts in BTC that are read as sat are too small for a channel anyway.
  const unit = hasUnit
    ? undefined
    : units.find((each) => each !== 'btc' || /\bin (?:btc|bitcoin)|\(btc/i.test(title.text));
  const isScaled =
    scale !== undefined && (hasCells(title) || scale.length > 1) && !units.includes(scale.replace(/s$/, ''));
  const word = isScaled ? scale : unit;
  if (word === undefined) return;
  throw new InvalidArgumentError(
    `This title says ${word}, which could change the amounts. Remove the word, and name the unit in a heading, such as "node,amount (BTC)".`,
  );
}

function checkTotal({ where }: Row, totalSat: Sat, channels: readonly Channel[]): void {
  const sumSat = sumOf(channels.map(({ amountSat }) => BigInt(amountSat)));
  if (totalSat === sumSat) return;
  throw wrong(
    `${where}: this total is ${formatSat(totalSat)}, but the rows above add up to ${formatSat(sumSat)}. Correct or remove it. If it is a node, give its id.`,
  );
}

function at<Value>({ where }: Row, read: () => Value): Value {
  try {
    return read();
  } catch (error) {
    throw error instanceof InvalidArgumentError ? wrong(`${where}: ${error.message}`) : error;
  }
}

const wrong = (message: string): NotDoneError => new NotDoneError(exitStatus.usage, 'usage', message);
