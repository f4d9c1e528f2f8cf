/** Lays out tables and lists for a terminal. Control characters in texts of other nodes are made harmless. */
import { harmless } from '../../protocols/harmless-text.ts';
import { localTime } from './local-time.ts';

export { harmless };

/** The content of a table's cell. Numbers are aligned to the right. */
export type Cell = string | number | bigint | boolean | undefined;

function show(cell: Cell): string {
  if (cell === undefined) return '-';
  if (typeof cell === 'boolean') return cell ? 'yes' : 'no';
  return harmless(cell.toString());
}

const NUMBER = /^-?[0-9]+(\.[0-9]+)?$/;
const WITH_UNIT = /^[+-]?[0-9\u202f]+(\.[0-9]+)? (m?sat|sat\/vB)$/;
/** These cells stand in for a number. */
const PLACEHOLDER = /^(-|any|no limit)$/;

const isNumeric = (cell: string): boolean => NUMBER.test(cell) || WITH_UNIT.test(cell);

/**
 * Renders columns below their titles, two spaces apart. A column of numbers or amounts is aligned to the right. Numbers
 * without a unit are aligned on their decimal points.
 */
export function table(titles: readonly string[], rows: readonly (readonly Cell[])[], none: string): string {
  if (rows.length === 0) return none;
  const columns = titles.map((title, index) => {
    const cells = rows.map((row) => show(row[index]));
    const right = cells.some(isNumeric) && cells.every((cell) => PLACEHOLDER.test(cell) || isNumeric(cell));
    const aligned = right && !cells.some((cell) => WITH_UNIT.test(cell)) ? withPointsAligned(cells) : cells;
    return { cells: aligned, right, width: Math.max(title.length, ...aligned.map((cell) => cell.length)) };
  });
  const line = (cells: readonly string[]): string =>
    columns
      .map(({ width, right }, index) => {
        const cell = cells[index] ?? '';
        return right ? cell.padStart(width) : cell.padEnd(width);
      })
      .join('  ')
      .trimEnd();
  return [line(titles), ...rows.map((_, row) => line(columns.map(({ cells }) => cells[row] ?? '')))].join('\n');
}

function withPointsAligned(cells: readonly string[]): readonly string[] {
  const decimals = (cell: string): number => (cell.includes('.') ? cell.length - cell.indexOf('.') : 0);
  const most = Math.max(...cells.map(decimals));
  return cells.map((cell) => cell + ' '.repeat(most - decimals(cell)));
}

/** Lists names with their values, each value on its own line. Names without a value are left out. */
export function list(pairs: Readonly<Record<string, Cell | readonly string[]>>): string {
  const shown = Object.entries(pairs).flatMap(([name, value]) => {
    const cells: readonly Cell[] = typeof value === 'object' ? value : [value];
    return cells
      .filter((cell) => cell !== undefined && cell !== '')
      .map((cell, index) => [index === 0 ? name : '', show(cell)] as const);
  });
  const width = Math.max(0, ...shown.map(([name]) => name.length));
  return shown.map(([name, value]) => `${name.padEnd(width)}  ${value}`).join('\n');
}

/** Wraps longer text so that it fits an indented part of an answer. An amount is never split. */
export function paragraph(text: string): string {
  return text
    .split('\n')
    .map((line) =>
      harmless(line)
        .replace(/(?=\S)(.{1,90})(?:[^\S\u202f]+(?!m?sat\b)|$)/g, '$1\n')
        .trimEnd(),
    )
    .join('\n');
}

/** Returns a part of a longer answer with its title. */
export function section(title: string, body: string): string {
  return `${harmless(title)}\n${body.replace(/^(?=.)/gm, '  ')}`;
}

/** The API writes amounts as decimal strings too, since many readers of JSON round numbers above 2^53. */
const bigintAsText = (_key: string, value: unknown): unknown => (typeof value === 'bigint' ? String(value) : value);

/** Returns JSON for scripts. Characters that could control a terminal are escaped. */
export function json(value: unknown): string {
  return JSON.stringify(value, bigintAsText, 2).replace(
    /[\u007f-\u009f\u200b-\u200f\u2028-\u202e\u2066-\u2069\ufeff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** Returns a number with its noun, as in `1 channel` and `2 channels`. */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** Returns at most so many characters of a text, the last of them `…` if the text is longer. */
export function cut(text: string, width: number): string {
  const characters = Array.from(text);
  return characters.length <= width ? text : `${characters.slice(0, width - 1).join('')}…`;
}

/** Returns the local time with its offset. */
export const time = (unixSeconds: number | undefined): string | undefined =>
  unixSeconds === undefined ? undefined : localTime(unixSeconds * 1_000);
