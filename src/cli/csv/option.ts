import type { Input } from '../../sdk/client/client.ts';
import type { OwnOption } from '../command.ts';
import { UsageError } from '../exit.ts';
import type { CsvVerb } from './tables.ts';

export const csv: OwnOption<Input<CsvVerb>> = {
  help: 'Print all entries as CSV, for spreadsheets and bookkeeping',
  async run({ name, input, json, qr, client, progress, surroundings }) {
    if (json || qr !== undefined)
      throw new UsageError(`--csv and --${json ? 'json' : 'qr'} are two formats: choose one`, `runnel ${name} --csv`);
    const { exportCsv } = await import('./export.ts');
    await exportCsv(client, name as CsvVerb, input, progress, surroundings.out);
  },
};
