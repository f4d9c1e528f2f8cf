/** Defines the fields that choose a part of a long list. */
import { z } from 'zod';
import { count, integer, since, until } from '../fields.ts';

export const paging = {
  limit: integer(1, 1_000)
    .optional()
    .meta({ description: 'Maximum number of entries to list, newest first (default: 100)' }),
  offset: count.optional().meta({ description: 'Number of newest entries to skip (default: 0)' }),
};

const cursor = z
  .string()
  .regex(/^[0-9]{1,15}(\.[0-9]{1,15}){2,3}$/, { error: 'expected the `next` of an earlier response' });

/** Chooses entries of a list by time, and reads the list page by page while it grows. */
export const history = {
  since: since.optional().meta({ description: 'Only entries created at this time or later' }),
  until: until.optional().meta({ description: 'Only entries created at this time or earlier' }),
  ...paging,
  cursor: cursor
    .optional()
    .meta({ description: 'Cursor for the next page: the `next` value of the previous response' }),
};

/** Chooses payments by the time at which they count in the ledger. */
export const paidWithin = {
  paidSince: since.optional().meta({ description: 'Only entries that were paid at this time or later' }),
  paidUntil: until.optional().meta({ description: 'Only entries that were paid at this time or earlier' }),
};

export const transfers = z
  .boolean()
  .optional()
  .meta({ description: 'List the transfers between our own channels, which are otherwise left out' });

export const MAX_SKIPPED_ROWS = 100;

/** A list or a total declares this field, and `withSkippedRows` fills it. */
export const skippedRows = {
  skippedRows: z
    .array(z.string())
    .optional()
    .meta({
      description: `Damaged database rows that this response lacks (at most ${MAX_SKIPPED_ROWS}); absent if there are none`,
    }),
};

/** The end of a page. */
export const pageEnd = {
  ...skippedRows,
  next: cursor.optional().meta({ description: '`cursor` of the next page; absent on the last page' }),
};

/** A day in the time zone in which the node runs. */
export const day = z.string().regex(/^[0-9]{4}-[0-9]{2}-[0-9]{2}$/);

/** Chooses some of a hub's many channels. */
export const channelFilters = {
  search: z
    .string()
    .max(4_000)
    .optional()
    .meta({
      description:
        "Only channels that match one of these comma-separated texts: part of the peer's alias, or the start of " +
        'a node id, channel id, short channel id or funding txid',
    }),
  attention: z.boolean().optional().meta({
    description: 'Only channels that have an alarm or are frozen, closing, unverified or offline, most urgent first',
  }),
  limit: integer(1, 1_000).optional().meta({ description: 'Maximum number of channels to list (default: all)' }),
  offset: count.optional().meta({ description: 'Number of channels to skip (default: 0)' }),
};
