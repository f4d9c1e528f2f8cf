/** Writes the books as one page of HTML, which has no script and loads nothing. */
import { formatMsat, grouped } from '../../../common/amounts.ts';
import { formatPrice } from '../../../common/currencies.ts';
import { timeInZone } from '../../../common/local-time.ts';
import { escapeMarkup } from '../../../common/markup.ts';
import { cut, harmless } from '../../../common/text.ts';
import type { ZonedPeriod } from './period.ts';
import {
  accountName,
  headOf,
  kinds,
  notesOf,
  partyName,
  tablesOf,
  verdictOf,
  type BookCell,
  type BookTable,
  type Entry,
  type Summary,
} from './tables.ts';

/** The style of the books' page. On a phone each line of a table becomes a card, since its columns do not fit. */
const PAGE_STYLE = `
:root { color-scheme: light dark; --ink: #1b1f24; --soft: #565f6a; --line: #d5dae0; --paper: #fff; --good: #14632e; --bad: #a4161a; --doubt: #7a4b00; }
@media screen and (prefers-color-scheme: dark) {
  :root { --ink: #e6e9ed; --soft: #a5aeb8; --line: #39414b; --paper: #14171b; --good: #6fd08c; --bad: #ff8f8f; --doubt: #f0c060; }
}
body { margin: 0; font: 15px/1.45 system-ui, sans-serif; color: var(--ink); background: var(--paper); }
main { max-width: 78rem; margin: 0 auto; padding: 1.5rem 1rem 3rem; }
h1 { margin: 0 0 0.75rem; font-size: 1.6em; overflow-wrap: anywhere; }
h2 { margin: 2em 0 0.4em; font-size: 1.15em; break-after: avoid; }
dt, thead th, .soft { color: var(--soft); font-weight: normal; }
dl { display: grid; grid-template-columns: max-content 1fr; gap: 0.1em 1em; margin: 0; }
dd { margin: 0; overflow-wrap: anywhere; }
.verdict { margin: 1em 0; padding: 0.5em 0.8em; border: 1px solid; border-left-width: 6px; font-weight: 600; }
.good { color: var(--good); } .bad { color: var(--bad); } .doubt { color: var(--doubt); }
table { width: 100%; border-collapse: collapse; font-size: 0.93em; font-variant-numeric: tabular-nums; }
th, td { padding: 0.3em 0.5em; border-bottom: 1px solid var(--line); text-align: left; vertical-align: top; font-weight: normal; }
tr { break-inside: avoid; }
.total > * { border-top: 2px solid var(--ink); font-weight: 600; }
.number { text-align: right; white-space: nowrap; }
.long { overflow-wrap: anywhere; min-width: 9em; max-width: 16em; }
#entries tbody th { white-space: nowrap; }
@media screen and (max-width: 62rem) {
  table, tbody, tr, tbody th { display: block; }
  thead, td:empty { display: none; }
  tr { padding: 0.5em 0; border-bottom: 1px solid var(--line); }
  tbody th, td, .total > * { padding: 0.05em 0; border: 0; }
  tbody th { font-weight: 600; }
  td { display: flex; justify-content: space-between; gap: 1em; text-align: right; }
  td::before { content: attr(data-title); color: var(--soft); font-weight: normal; white-space: nowrap; }
  .long { max-width: none; }
}
@page { size: landscape; margin: 14mm; }
@media print { body { font-size: 9pt; } main { max-width: none; padding: 0; } }
`;

/** Browsers take long over more lines, and nobody prints them. */
export const MOST_ENTRIES = 5_000;

const DESCRIPTION_LENGTH = 200;
const REFERENCE_LENGTH = 17;
/** A longer word may be broken, so that it cannot push a table off the page. */
const LONG_WORD = /\S{24}/;

/** `bdi` keeps a name that is written from right to left from moving the text beside it. */
const text = (raw: string): string => `<bdi>${escapeMarkup(harmless(raw))}</bdi>`;

/** `entries` are the first of the period. */
export function booksPage(summary: Summary, period: ZonedPeriod, entries: readonly Entry[]): string {
  const title = escapeMarkup(harmless(`Accounts of ${summary.alias ?? summary.nodeId.slice(0, 12)}`));
  const isChecked = summary.accounts.every((account) => account.isChecked);
  const tone = summary.isBalanced ? (isChecked ? 'good' : 'doubt') : 'bad';
  const head = Object.entries(headOf(summary, period)).map(([name, fact]) => `<dt>${name}</dt><dd>${text(fact)}</dd>`);
  const notes = notesOf(summary).map((note) => `<li>${text(note)}</li>`);
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title>
<style>${PAGE_STYLE}</style>
</head>
<body>
<main>
<h1>${title}</h1>
<dl>${head.join('')}</dl>
<p class="verdict ${tone}">${verdictOf(summary)}</p>
<p class="soft">The balances come from the channels' journals and the wallet's UTXOs, the entries from payments and
transactions. A remainder is what the entries do not explain.</p>
${notes.length === 0 ? '' : `<h2>Notes</h2><ul>${notes.join('')}</ul>`}
${Object.entries(tablesOf(summary))
  .map(([id, table]) => tableMarkup(id, table))
  .join('\n')}
${entriesMarkup(summary, period, entries)}
</main>
</body>
</html>
`;
}

function entriesMarkup({ accounts, sums }: Summary, { zone }: ZonedPeriod, entries: readonly Entry[]): string {
  if (entries.length === 0) return '<h2>Entries</h2><p>The period has no entries.</p>';
  const names = new Map(accounts.map((each) => [each.account, accountName(each)]));
  const count = sums.reduce((total, sum) => total + sum.count, 0);
  const rows = entries.map((entry) => [
    timeInZone(entry.timeMs, zone),
    names.get(entry.account),
    kinds[entry.kind][0],
    entry.amountMsat,
    partyName(entry),
    cut(entry.reference, REFERENCE_LENGTH),
    cut([entry.label, entry.description].filter(Boolean).join(': '), DESCRIPTION_LENGTH) + priceNote(entry),
  ]);
  const isCut = count > entries.length;
  const title = isCut ? `The first ${grouped(String(entries.length))} of ${grouped(String(count))} entries` : 'Entries';
  const columns = ['Time', 'Account', 'Kind', 'Amount', 'Counterparty', 'Hash or txid', 'Note'];
  const more = isCut ? '<p>The sums count all entries. <code>runnel audit report --csv</code> lists all.</p>' : '';
  return tableMarkup('entries', { title, columns, rows }) + more;
}

function tableMarkup(id: string, { title, columns, rows, total }: BookTable): string {
  const isNumber = columns.map((_, index) =>
    [...rows, total ?? []].some((row) => typeof row[index] === 'bigint' || typeof row[index] === 'number'),
  );
  const titles = columns.map(
    (name, index) => `<th scope="col"${isNumber[index] ? ' class="number"' : ''}>${name}</th>`,
  );
  const cells = (row: readonly BookCell[]): string =>
    row.map((cell, index) => cellMarkup(cell, index === 0 ? undefined : columns[index])).join('');
  return `<h2 id="${id}-title">${title}</h2>
<table id="${id}" aria-labelledby="${id}-title">
<thead><tr>${titles.join('')}</tr></thead>
<tbody>
${rows.map((row) => `<tr>${cells(row)}</tr>`).join('\n')}
${total === undefined ? '' : `<tr class="total">${cells(total)}</tr>`}
</tbody>
</table>`;
}

/** A cell without a column's title is the head of its line. */
function cellMarkup(cell: BookCell, column: string | undefined): string {
  const style = typeof cell !== 'string' ? ' class="number"' : LONG_WORD.test(cell) ? ' class="long"' : '';
  const content =
    typeof cell === 'bigint'
      ? formatMsat(cell)
      : typeof cell === 'number'
        ? grouped(String(cell))
        : cell
          ? text(cell)
          : '';
  return column === undefined
    ? `<th scope="row"${style}>${content}</th>`
    : `<td data-title="${column}"${style}>${content}</td>`;
}

const priceNote = ({ price, exchangeRate }: Entry): string =>
  price && exchangeRate
    ? ` (${formatPrice(price)} at ${formatPrice({ amount: exchangeRate.rate, currency: price.currency })}, ${exchangeRate.source})`
    : '';
