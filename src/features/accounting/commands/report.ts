/** `runnel audit report` without a file asks the node for its books, and shows them. */
import { z } from 'zod';
import { exitStatus, NotDoneError, UsageError } from '../../../cli/exit.ts';
import { writeNamedFile } from '../../../cli/files.ts';
import { createProgress, showing, type Progress } from '../../../cli/follow.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { warningOfSkippedRows } from '../../../cli/skipped-rows.ts';
import { formatMsat } from '../../../common/amounts.ts';
import { timeInZone } from '../../../common/local-time.ts';
import { harmless, json, list, paragraph, section, table } from '../../../common/text.ts';
import { createClient, type Client, type Input } from '../../../sdk/client/client.ts';
import { contract } from '../../all/contract.ts';
import { entriesCsv, sumsCsv } from './csv.ts';
import { BOOKS_EXAMPLE, type Grouping } from './options.ts';
import { booksPage, MOST_ENTRIES } from './page.ts';
import { readPeriod, type PeriodOptions, type ZonedPeriod } from './period.ts';
import {
  headOf,
  notesOf,
  tablesOf,
  verdictOf,
  type BookCell,
  type BookTable,
  type Entry,
  type Summary,
} from './tables.ts';

interface BooksOptions extends PeriodOptions {
  readonly html?: true;
  readonly csv?: true;
  readonly by?: Grouping;
  readonly out?: string;
}

/** Throws `NotDoneError` after the report is out if the books have a remainder. */
export const reportBooks: LocalVerb['run'] = async ({ options: given, json: asJson, findNode, surroundings }) => {
  const options = given as BooksOptions;
  const format = formatOf(options, asJson);
  const period = readPeriod(options, Date.now());
  const plain = createClient(await findNode());
  const client = asJson ? plain : warningOfSkippedRows(plain, (text) => surroundings.err(text));
  const progress = createProgress(asJson ? undefined : surroundings.terminal);
  const { since, until, zone } = period;
  const summary = await showing(progress, 'adding up …', () => client.books({ since, until }));
  if (since !== undefined && since > summary.madeAtMs) {
    const [begins, now] = [since, summary.madeAtMs].map((timeMs) => timeInZone(timeMs, zone));
    throw new UsageError(
      `the period begins at ${begins}, but the node's time is ${now}: check the date`,
      BOOKS_EXAMPLE,
    );
  }
  const pages = pagesOf(client, summary, period, progress);
  const save = (path: string, content: string | Uint8Array): void => {
    writeNamedFile(path, content);
    const words = `${verdictOf(summary)}\nThe report is in ${harmless(path)}`;
    surroundings.out(`${asJson ? json({ path, isBalanced: summary.isBalanced }) : words}\n`);
  };
  if (format === 'html')
    save(options.out ?? pageName(summary, period), booksPage(summary, period, await firstOf(pages)));
  else if (format === 'csv') {
    const parts =
      options.by === undefined ? entriesCsv(summary, period, pages) : [sumsCsv(summary, period, options.by)];
    const bytes: Buffer[] = [];
    for await (const part of parts) {
      if (options.out === undefined) surroundings.out(part);
      else bytes.push(Buffer.from(part));
    }
    if (options.out !== undefined) save(options.out, Buffer.concat(bytes));
  } else surroundings.out(`${asJson ? json(z.encode(contract.books.output, summary)) : booksText(summary, period)}\n`);
  if (summary.isBalanced) return;
  const hint = 'the notes name what the node cannot know; shorter periods show when the remainder arose';
  throw new NotDoneError(exitStatus.failed, 'books_unbalanced', 'the accounts have a remainder', hint);
};

/** The name of the file decides where no option does. */
function formatOf({ html, csv, by, out }: BooksOptions, asJson: boolean): 'html' | 'csv' | 'summary' {
  const isCsv = csv === true || by !== undefined || (html !== true && /\.csv$/i.test(out ?? ''));
  if (isCsv && (html === true || (asJson && out === undefined)))
    throw new UsageError(
      `${csv ? '--csv' : '--by'} and ${html ? '--html' : '--json'} are two formats: choose one`,
      `${BOOKS_EXAMPLE} --csv`,
    );
  if (isCsv) return 'csv';
  if (html === true || /\.html?$/i.test(out ?? '')) return 'html';
  if (out === undefined) return 'summary';
  throw new UsageError(
    `--out: ${JSON.stringify(out)} does not tell the format: end the name in .html or .csv, or add --html or --csv`,
    `${BOOKS_EXAMPLE} --out books.csv`,
  );
}

function pageName({ madeAtMs }: Summary, { since, until, zone }: ZonedPeriod): string {
  const day = (timeMs: number): string => timeInZone(timeMs, zone).slice(0, 'YYYY-MM-DD'.length);
  return `books-${since === undefined ? '' : `${day(since)}-`}to-${day(until ?? madeAtMs)}.html`;
}

async function* pagesOf(
  client: Client,
  summary: Summary,
  { since, until }: ZonedPeriod,
  progress: Progress,
): AsyncGenerator<readonly Entry[]> {
  const total = summary.sums.reduce((sum, { count }) => sum + count, 0);
  let done = 0;
  for (let cursor: string | undefined = summary.cursor; cursor !== undefined;) {
    const input: Input<'bookentries'> = { since, until, cursor };
    const { entries, next } = await showing(progress, `${done} of ${total} entries …`, () => client.bookentries(input));
    yield entries;
    for (const { numArchived = 1 } of entries) done += numArchived;
    cursor = next;
  }
}

async function firstOf(pages: AsyncIterable<readonly Entry[]>): Promise<Entry[]> {
  const first: Entry[] = [];
  for await (const entries of pages) {
    first.push(...entries);
    if (first.length >= MOST_ENTRIES) break;
  }
  return first.slice(0, MOST_ENTRIES);
}

// Shows the sums of the books in a terminal.

function booksText(summary: Summary, period: ZonedPeriod): string {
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
  return section(title, table(titles, lines, 'nothing'));
}
