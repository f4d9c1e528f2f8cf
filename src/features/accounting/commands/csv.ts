/** Writes the books as CSV. Each file is one table without totals, so that a spreadsheet can add up its columns. */
import type { Msat } from '../../../../protocols/units.ts';
import { CSV_START, csvLine, type CsvCell } from '../../../cli/csv/csv.ts';
import { ungrouped } from '../../../common/amounts.ts';
import { timeInZone } from '../../../common/local-time.ts';
import type { Grouping } from './options.ts';
import type { ZonedPeriod } from './period.ts';
import { accountName, tablesOf, type Account, type Entry, type PartyColumns, type Summary } from './tables.ts';

const COLUMNS = [
  'time',
  'zone',
  'account',
  'kind',
  'amount_msat',
  'balance_msat',
  'counterparty',
  'alias',
  'reference',
  'block',
  'label',
  'description',
  'price',
  'currency',
  'rate',
  'rate_source',
  'rate_time',
] as const;

type Line = Partial<Record<(typeof COLUMNS)[number], CsvCell>>;

const timeCell = (timeMs: number | undefined, zone: string): CsvCell =>
  timeMs === undefined ? undefined : timeInZone(timeMs, zone).replace(' ', 'T');

/** Returns the time of the closing balances. A period that is not over yet ends when the report is made. */
const closingMs = ({ madeAtMs }: Summary, until: number | undefined): number => Math.min(until ?? Infinity, madeAtMs);

/** Yields the opening balances, the entries with the balance after each, the remainders, and the closing balances. */
export async function* entriesCsv(
  summary: Summary,
  { since, until, zone }: ZonedPeriod,
  pages: AsyncIterable<readonly Entry[]>,
): AsyncGenerator<string> {
  const written = (timeMs: number | undefined, line: Line): string => {
    const all: Line = { time: timeCell(timeMs, zone), zone, ...line };
    return csvLine(COLUMNS.map((column) => all[column]));
  };
  const ofAccount = (timeMs: number | undefined, account: Account, line: Line): string =>
    written(timeMs, {
      account: accountName(account),
      counterparty: account.counterparty,
      alias: account.alias,
      ...line,
    });
  const { accounts } = summary;
  const endMs = closingMs(summary, until);
  const names = new Map(accounts.map((each) => [each.account, accountName(each)]));
  const balances = new Map<string, Msat>(accounts.map(({ account, openingMsat }) => [account, openingMsat]));
  yield CSV_START + csvLine(COLUMNS);
  for (const each of accounts) yield ofAccount(since, each, { kind: 'openingBalance', balance_msat: each.openingMsat });
  for await (const entries of pages) {
    const lines = entries.map(({ timeMs, account, amountMsat, blockHeight, price, exchangeRate, ...rest }) => {
      const balanceMsat = (balances.get(account) ?? 0n) + amountMsat;
      balances.set(account, balanceMsat);
      const name = names.get(account) ?? account;
      return written(timeMs, {
        account: name,
        amount_msat: amountMsat,
        balance_msat: balanceMsat,
        block: blockHeight,
        price: price?.amount,
        currency: exchangeRate?.currency,
        rate: exchangeRate?.rate,
        rate_source: exchangeRate?.source,
        rate_time: timeCell(exchangeRate && exchangeRate.ratedAt * 1_000, zone),
        ...rest,
      });
    });
    yield lines.join('');
  }
  for (const each of accounts) {
    // The remainder is that of the lines above, so the file adds up whatever the node has done since the summary.
    const remainderMsat = each.closingMsat - (balances.get(each.account) ?? 0n);
    const closing = { balance_msat: each.closingMsat, description: ungrouped(each.notes.join(' ')) };
    if (remainderMsat !== 0n)
      yield ofAccount(endMs, each, { kind: 'remainder', amount_msat: remainderMsat, ...closing });
    yield ofAccount(endMs, each, { kind: 'closingBalance', ...closing });
  }
}

const WHOLE_PARTY: PartyColumns = {
  columns: ['Counterparty', 'Alias'],
  cells: ({ counterparty, alias }) => [counterparty, alias],
};
const WITHOUT_UNIT = new Set(['Kind', 'Entries', 'Account', 'Counterparty', 'Alias', 'Check']);

/** Returns a table of sums. Each line names the period, so that the files of several periods can be joined. */
export function sumsCsv(summary: Summary, { since, until, zone }: ZonedPeriod, by: Grouping): string {
  const { columns, rows, total = [] } = tablesOf(summary, WHOLE_PARTY)[by];
  const titles = columns.map(
    (title) => `${title.toLowerCase().replace(/\W/g, '_')}${WITHOUT_UNIT.has(title) ? '' : '_msat'}`,
  );
  const period = [since, closingMs(summary, until)].map((timeMs) => timeCell(timeMs, zone));
  // The last line of the table by kind is no total of the others: it is the closing balance, which they must explain.
  const lines = (by === 'kind' ? [...rows, total] : rows).map((row) => [...period, zone, ...row]);
  return CSV_START + [['from', 'to', 'zone', ...titles], ...lines].map(csvLine).join('');
}
