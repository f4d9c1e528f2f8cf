/** Writes CSV (RFC 4180) that spreadsheets open as it is. */
import { harmless } from '../../common/text.ts';

/** An absent value gives an empty cell. */
export type CsvCell = string | number | bigint | undefined;

/** Excel reads UTF-8 only in a file that begins with this mark. */
export const CSV_START = '\ufeff';

/**
 * Spreadsheets run a cell that begins with one of these characters as a formula. In a country that writes decimals with
 * a comma, they also begin a new cell after each semicolon or tab, and drop the quotes at its start.
 */
const BEFORE_FORMULA = /^(?=[=+\-@\t\r＝＋－＠])|(?<=[;\t\r\n])(?="*[=+\-@\t\r＝＋－＠])/g;

/** Returns one line. Texts stay texts: an apostrophe stands before what would be a formula. Numbers are unchanged. */
export const csvLine = (cells: readonly CsvCell[]): string => `${cells.map(written).join(',')}\r\n`;

function written(cell: CsvCell): string {
  if (typeof cell !== 'string') return cell?.toString() ?? '';
  // CSV may go to a terminal too. Tabs and line ends do no harm there.
  const text = cell.replace(/[^\t\r\n]+/g, harmless).replace(BEFORE_FORMULA, "'");
  return /[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
