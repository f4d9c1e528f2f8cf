/** `runnel paywall import` moves a paywall's credit from its folder to PostgreSQL. */
import { Argument, Option } from 'commander';
import { formatMsat } from '../../common/amounts.ts';
import { json } from '../../common/text.ts';
import { UsageError } from '../exit.ts';
import type { LocalVerb } from './local-verbs.ts';

const example = 'runnel paywall import ./paywall --store postgres://shop@db.example/shop';

/** Other users of a machine can read a command line, so the URL may come from a variable. */
export const storeOption = (description: string): Option =>
  new Option('--store <url>', description).env('RUNNEL_PAYWALL_STORE');

export const paywallImportVerb: LocalVerb = {
  words: 'paywall import',
  summary: "Move a paywall's credit from its folder to PostgreSQL",
  description:
    'Stop the app or the proxy first, and start it with the database afterwards. Clients keep their credit, their stream ' +
    'channels and their credentials. No paywall opens the folder again. If the import is interrupted, run it again.',
  example,
  args: [new Argument('<folder>', 'The folder of the paywall')],
  options: [storeOption('URL of a PostgreSQL database in which no paywall has run yet')],
  async run({ args: [folder = ''], options: { store }, json: asJson, surroundings: { out } }) {
    if (typeof store !== 'string') throw new UsageError('expected --store, got none', example);
    const { importFolder } = await import('../../sdk/paywall/postgres/import-folder.ts');
    const imported = await importFolder({ folder, store });
    const { isNew, credits, leftMsat, streams } = imported;
    const text = [
      isNew ? 'The folder is imported.' : 'The folder was imported before, so nothing was copied now.',
      `It has credits: ${credits}, with ${formatMsat(leftMsat)} left, and stream channels: ${streams}.`,
    ].join('\n');
    out(`${asJson ? json(imported) : text}\n`);
  },
};
