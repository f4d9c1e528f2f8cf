/** Prints whole lists as CSV, for bookkeeping. */
import type { Client, Input } from '../../sdk/client/client.ts';
import type { Progress } from '../follow.ts';
import { CSV_START, csvLine } from './csv.ts';
import { tables, type CsvVerb, type Table } from './tables.ts';

/** One request asks for this many entries. */
const PAGE = 1_000;

/**
 * Prints one line for each entry that the input chooses, newest first. Reads the list page by page, so that its length
 * does not matter.
 */
export async function exportCsv<Verb extends CsvVerb>(
  client: Client,
  verb: Verb,
  input: Input<Verb>,
  progress: Progress,
  write: (text: string) => void,
): Promise<void> {
  const table: Table<Input<Verb>> = tables[verb](input);
  write(`${CSV_START}${csvLine(table.titles)}`);
  const { limit = Infinity } = input;
  let done = 0;
  let query: Input<Verb> = { ...input, limit: Math.min(PAGE, limit) };
  for (;;) {
    const { total, next, lines } = await table.read(client, query);
    write(lines.map(csvLine).join(''));
    done += lines.length;
    if (next === undefined || done >= limit) break;
    progress.show(`${done} of ${Math.min(total, limit)} …`);
    query = { ...input, limit: Math.min(PAGE, limit - done), cursor: next, offset: 0 };
  }
  progress.clear();
}
