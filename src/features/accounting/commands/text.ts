/** Shows the sums of the books in a terminal. */
import { formatMsat } from '../../../common/amounts.ts';
import { list, paragraph, section, table } from '../../../common/text.ts';
import type { ZonedPeriod } from './period.ts';
import { headOf, notesOf, tablesOf, verdictOf, type BookCell, type BookTable, type Summary } from './tables.ts';

export function booksText(summary: Summary, period: ZonedPeriod): string {
  const notes = notesOf(summary);
  return [
    list(headOf(summary, period)),
    ...Object.values(tablesOf(summary)).map(tableText),
    ...(notes.length === 0 ? [] : [section('Notes', notes.map(paragraph).join('\n'))]),
    verdictOf(summary),
  ].join('\n\n');
}

function tableText({ title, columns, rows, total }: BookTable): string {
  const shown = (cell: BookCell) => (typeof cell === 'bigint' ? formatMsat(cell) : cell);
  const lines = [...rows, ...(total === undefined ? [] : [total])].map((row) => row.map(shown));
  const titles = columns.map((column) => column.toUpperCase());
  return section(`${title}, in sat`, table(titles, lines, 'nothing'));
}
