/** Declares the options with which `runnel audit report` shows the books of a node. */
import { Option } from 'commander';

export const BOOKS_EXAMPLE = 'runnel audit report --from 2026-01-01 --to 2026-03-31';

export const DATE_FORMS = '2026-03-31, "2026-03-31 14:30", 2026-03, 2026-Q1, 2026 or yesterday';

/** `--by` chooses one of these tables of sums. */
export const groupings = ['account', 'counterparty', 'kind'] as const;
export type Grouping = (typeof groupings)[number];

export const booksOptions: readonly Option[] = [
  new Option('--from <date>', `First day of the report: ${DATE_FORMS} (default: the node's beginning)`),
  new Option('--to <date>', 'Last day of the report, which it includes (default: now)'),
  new Option('--period <date>', 'One day, month, quarter or year, in place of --from and --to'),
  new Option('--zone <name>', "Time zone of all dates, such as Europe/Berlin or UTC (default: this machine's)"),
  new Option('--csv', 'Print every entry as CSV, between the balances'),
  new Option('--by <sums>', 'Print sums as CSV instead of entries').choices(groupings),
];
