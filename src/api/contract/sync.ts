/** Describes how far a daemon has come that lacks blocks, or the graph. */
import { z } from 'zod';
import { blockHeight, count } from '../fields.ts';

export const sync = z
  .object({
    text: z.string().meta({
      description: 'Current sync step, such as `reads the chain: block 700 of 2016 (34%, about 2 min left)`',
    }),
    height: blockHeight
      .optional()
      .meta({ description: 'Block height that this step has reached; absent while the daemon is only waiting' }),
    targetHeight: blockHeight.optional().meta({ description: 'Block at which this step ends' }),
    percent: count.optional().meta({ description: 'Progress of this step, in percent' }),
    secondsLeft: count.optional().meta({ description: 'Estimated time left for this step, based on the last minute' }),
  })
  .meta({
    id: 'Sync',
    description: 'Progress of a daemon that is starting, syncing the chain, or rescanning it for a restore',
  });

export type Sync = z.output<typeof sync>;

export const graphSync = z
  .object({
    text: z.string().meta({ description: 'Current sync step, such as `loads the graph: 500 of 2000 channels (25%)`' }),
    percent: count
      .optional()
      .meta({ description: 'Percentage of the missing or outdated channels that have been fetched' }),
  })
  .meta({ id: 'GraphSync', description: 'Progress of the graph sync; absent when no sync is running' });

export type GraphSync = z.output<typeof graphSync>;
