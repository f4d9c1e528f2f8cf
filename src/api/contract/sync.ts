/** Describes how far a daemon has come that lacks blocks, or the graph. */
import { z } from 'zod';
import { blockHeight, count } from '../fields.ts';

export const sync = z
  .object({
    text: z.string().meta({
      description: 'What the daemon does, such as `reads the chain: block 700 of 2016 (34%, about 2 min left)`',
    }),
    height: blockHeight
      .optional()
      .meta({ description: 'Block at which this step is; absent while the daemon only waits' }),
    targetHeight: blockHeight.optional().meta({ description: 'Block at which this step ends' }),
    percent: count.optional().meta({ description: 'Share of the blocks of this step that is done' }),
    secondsLeft: count
      .optional()
      .meta({ description: 'Time that this step still takes, at the pace of the last minute' }),
  })
  .meta({
    id: 'Sync',
    description: 'Progress of a daemon that starts, catches up with the chain, or scans it for a restore',
  });

export type Sync = z.output<typeof sync>;

export const graphSync = z
  .object({
    text: z.string().meta({ description: 'What the node does, such as `loads the graph: 500 of 2000 channels (25%)`' }),
    percent: count.optional().meta({ description: 'Share of the missing or outdated channels that has arrived' }),
  })
  .meta({ id: 'GraphSync', description: 'Progress of a node that loads the graph from its peers; absent otherwise' });

export type GraphSync = z.output<typeof graphSync>;
