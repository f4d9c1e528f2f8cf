/** The limit on history has a setting and alarms, but no method: its archive is read without the node. */
import { z } from 'zod';
import { integer, type Tables } from '../../api/setting-values.ts';

/** The budget of a token and the fees of the overview look back 30 days. Nothing else reads older records. */
const LEAST_DAYS = 31;

const history = z
  .strictObject({
    keepDays: integer(0, 36_500)
      .refine((days) => days === 0 || days >= LEAST_DAYS, {
        error: `expected at least ${LEAST_DAYS}, or 0 to keep all`,
      })
      .default(0)
      .describe(
        'Days after which completed payments, invoices and forwards move to the `archive` folder; at least ' +
          `${LEAST_DAYS}, or 0 to keep all`,
      ),
  })
  .describe('History retention');

export const settings = { history };

export const optionsOf = (tables: Tables<typeof settings>): { readonly keepHistoryDays: number } => ({
  keepHistoryDays: tables.history.keepDays,
});

export const methods = {};

export const alarms = {
  /** The node could not move old history to its archive. See [limiting history](../operating/history.md). */
  archive_failed:
    'nothing is lost, and the node tries again every ten minutes: free some space on the disk, or make the folder `archive` in the data folder writable; if the message names PostgreSQL, repair that server',
  /** A file of the archive was damaged, and the node has rebuilt it. See [a damaged file](../operating/history.md#a-damaged-file). */
  archive_repaired:
    'after a crash or a power failure nothing is lost; otherwise lines of the damaged part may be missing or altered: compare with a backup, and run `runnel doctor --data`',
};
