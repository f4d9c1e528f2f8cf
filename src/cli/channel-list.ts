/** Reads the channels that `runnel open --many` is to open. */
import { InvalidArgumentError } from 'commander';
import type { Given } from './command.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import { readNamedFile } from './files.ts';
import { satFromText } from './verbs.ts';

/** A comment follows an amount. A `#` before it belongs to the alias. */
const COMMENT = /(?<=[\s=,;]"?[0-9][^#]{0,64})\s#.*$/;
/** Here the comma is part of the amount, as in `bob 100,000` and `bob 0,01 btc`. */
const COMMA_IN_AMOUNT = /^([^=,;"]+?)\s+([0-9]+(?:,[0-9]{1,3})+(?:\.[0-9]+)?\s*[a-z]*|[0-9]+,[0-9]+\s*btc)$/i;
/** RFC 4180: a cell in quotes may hold separators, and has its own quotes twice. */
const QUOTED = /"(?:[^"]|"")*"/g;
/** Somebody who gives only this has forgotten the amount, and means no file. */
const NODE_ID = /^0[23][0-9a-f]{64}$/i;
const HEADING = /^[^0-9]*(?:amount|capacity|size|value|sat|btc)[^0-9]*$/i;

export const withChannels = (given: Given): Given => ({
  ...given,
  channels: readChannels(given.channels as string[], satFromText),
});

/**
 * Returns the channels that the words `<node id>=<amount>` name, or the lines `<node id> <amount>` of a file, which may
 * be CSV with a heading. Empty rows and comments after `#` are left out. Throws `NotDoneError` that names the wrong one.
 */
export function readChannels(
  words: readonly string[],
  readSat: (text: string) => unknown,
): { readonly nodeId: string; readonly amountSat: unknown }[] {
  const [file = ''] = words;
  const isFile = words.length === 1 && !file.includes('=') && !NODE_ID.test(file);
  const rows = (isFile ? readNamedFile(file).split(/\r\n?|\n/) : words)
    .map((line, index) => ({ cells: cellsOf(line), where: isFile ? `${file}, line ${index + 1}` : line.trim() }))
    .filter(({ cells }) => cells.length > 0);
  const [, heading = '', ...more] = rows[0]?.cells ?? [];
  const hasHeading = isFile && more.length === 0 && HEADING.test(heading);
  const unit = hasHeading ? (/msat|[mµu]?btc/i.exec(heading)?.[0].toLowerCase() ?? '') : '';
  if (rows.length === Number(hasHeading))
    throw wrong(`${file}: expected a node id and an amount on each line, got none`);
  return rows.slice(Number(hasHeading)).map(({ cells: [nodeId, amount, ...others], where }) => {
    if (nodeId === undefined || amount === undefined || others.length > 0) {
      const got = others.length > 0 ? `, got ${others.length + 2} columns` : '';
      throw wrong(`${where}: expected a node id and an amount, such as 02ab…=100000${got}`);
    }
    try {
      return { nodeId, amountSat: readSat(/[a-z]{2}$/i.test(amount) ? amount : amount + unit) };
    } catch (error) {
      if (!(error instanceof InvalidArgumentError)) throw error;
      const advice = isFile && !/[0-9]/.test(amount) ? ' The node comes first, and a title begins with #.' : '';
      throw wrong(`${where}: ${error.message}${advice}`);
    }
  });
}

/** Returns the cells of a line that are not empty. */
function cellsOf(line: string): string[] {
  const text = line.trim().replace(COMMENT, '').trim();
  // Excel takes the separator from a line such as `sep=;`.
  if (text.startsWith('#') || /^sep=.?$/i.test(text)) return [];
  const [, name, amount] = COMMA_IN_AMOUNT.exec(text) ?? [];
  if (name !== undefined && amount !== undefined) return [name, amount];
  const bare = text.replaceAll(QUOTED, (quoted) => '"'.repeat(quoted.length));
  const separator = [/;/g, /=/g, /,/g, /\t/g, /(?<=^\S+)\s/g].find((each) => bare.search(each) !== -1) ?? /$/g;
  const ends = [...bare.matchAll(separator)].map(({ index }) => index);
  const cells = [-1, ...ends]
    .map((before, at) => text.slice(before + 1, ends[at]).trim())
    .map((cell) => (/^".*"$/.test(cell) ? cell.slice(1, -1).replaceAll('""', '"').trim() : cell))
    .filter((cell) => cell !== '');
  // The commas of `bob,1,000,000` are not all separators.
  const [first = '', ...rest] = cells;
  const isGrouped = separator.source === ',' && /^[0-9]{1,3}(?:,[0-9]{3})+(?:\.[0-9]+)?\s*[a-z]*$/i.test(rest.join());
  return isGrouped ? [first, rest.join()] : cells;
}

const wrong = (message: string): NotDoneError => new NotDoneError(exitStatus.usage, 'usage', message);
