/** `runnel audit report` has two forms. It shows audit files if it is given some, and otherwise the node's books. */
import { Argument, Option } from 'commander';
import { UsageError } from '../../../cli/exit.ts';
import type { LocalVerb } from '../../../cli/local/local-verbs.ts';
import { BOOKS_EXAMPLE, booksOptions } from '../../accounting/commands/options.ts';
import { chainOptions } from './chain-option.ts';
import { auditReportVerb as filesVerb } from './view.ts';

export const reportVerb: LocalVerb = {
  words: filesVerb.words,
  summary: 'Show the accounting report of a period, or write an exported channel as one page',
  description:
    'Without a file, the running node is asked for its accounts: the balances of wallet and channels at both ends of the ' +
    'period, payments, receipts, forwards, fees, on-chain costs, and sums by counterparty. --html writes them as a ' +
    'page, and --csv prints every entry. The exit status is 1 if the entries leave a remainder.\n\n' +
    `With a file, as in \`${filesVerb.example}\`, no node is needed. ${filesVerb.description}`,
  example: BOOKS_EXAMPLE,
  args: [new Argument('[file]', 'File written by `runnel audit export`'), ...filesVerb.args.slice(1)],
  options: [
    ...booksOptions,
    new Option('--html', 'Write one page of HTML, which is the default with a file'),
    new Option('--out <path>', 'Write to this file (default for a page: named after the period, or the first file)'),
    ...chainOptions,
  ],
  async run(call) {
    const [file] = call.args;
    const isGiven = (option: Option): boolean => call.options[option.attributeName()] !== undefined;
    const forFiles = chainOptions.find(isGiven);
    if (file === undefined && forFiles !== undefined)
      throw new UsageError(`${forFiles.long} needs an audit file`, `${filesVerb.example} --chain`);
    if (file === undefined) return (await import('../../accounting/commands/report.ts')).reportBooks(call);
    const stray = booksOptions.find(isGiven);
    if (stray === undefined) return filesVerb.run(call);
    throw new UsageError(
      `${stray.long} is for the accounting report of a node, but ${JSON.stringify(file)} would be an audit file: leave it out, ` +
        'put a date with a space in quotes, or name the file to write with --out',
      `${BOOKS_EXAMPLE} --csv --out books.csv`,
    );
  },
};
