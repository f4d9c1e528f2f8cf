/** Shows the copies of the channel backup that peers store, and the restores from them. */
import { z } from 'zod';
import { blockHeight, count, nodeId, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { BOB } from './examples.ts';

const peer = { nodeId, alias: z.string().optional() };

const copy = z
  .object({
    ...peer,
    state: z.enum(['current', 'outdated', 'none', 'unsupported']).meta({
      description: 'Whether the copy has the present channels; `unsupported` if the peer does not offer storage',
    }),
    numChannels: count.optional().meta({ description: 'Number of channels in the copy, stream channels included' }),
    numLeftOut: count.meta({ description: 'Number of channels that do not fit into this copy' }),
    ...withIso({
      createdAt: unixSeconds.optional(),
      returnedAt: unixSeconds.optional().meta({
        description: 'When the peer last showed this copy; absent if it has not connected again since it got it',
      }),
    }),
  })
  .meta({ id: 'BackupCopy' });

const restore = z
  .object({
    ...peer,
    state: z.enum(['waiting', 'scanning', 'failed', 'done']),
    numChannels: count.meta({ description: 'Number of channels in the copy that this node lacked' }),
    ...withIso({ foundAt: unixSeconds }),
    scannedHeight: blockHeight.optional().meta({ description: 'Last block that was read, while scanning' }),
    error: z.string().optional(),
  })
  .meta({ id: 'BackupRestore' });

export const peerBackupsMethods = {
  peerbackups: method({
    summary: 'Show which peers store the static channel backup, and how far a restore from one has come',
    description:
      'Each peer that has a channel with this node and offers storage gets an encrypted copy, and returns it on ' +
      'each connection. After a loss, start with `runneld --restore-seed <file>` and `runnel connect` to one of ' +
      'them: the node restores the channels by itself.',
    http: { method: 'GET', path: '/v1/backup/peers' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({
      copies: z.array(copy),
      restores: z.array(restore),
      awaitsCopy: z.boolean().meta({ description: 'Whether the node began with an old seed and knows no channel yet' }),
      blockHeight,
      numHeld: count.meta({ description: 'Number of peers whose own backup this node stores' }),
    }),
    cli: { verb: 'backup peers', args: [], example: 'runnel backup peers' },
    example: {
      input: {},
      output: {
        copies: [
          { nodeId: BOB, alias: 'bob', state: 'current', numChannels: 2, numLeftOut: 0, createdAt: 1_795_000_000 },
        ],
        restores: [],
        awaitsCopy: false,
        blockHeight: 120,
        numHeld: 1,
      },
    },
  }),
};
