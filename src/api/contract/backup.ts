/**
 * Exports and verifies the backup of the channels, and shows the copies that peers store and the restores from them.
 * `runneld --restore-backup` restores a backup.
 */
import { z } from 'zod';
import { blockHeight, channelId, count, nodeId, outpoint, sat, shortChannelId, unixSeconds } from '../fields.ts';
import { withIso } from '../iso-times.ts';
import { method } from '../method.ts';
import { ALICE, BOB, CHANNEL, OUTPOINT, SCID } from './examples.ts';

/** A request's body may have at most this many bytes. That is enough for far more channels than a node has. */
const MAX_BACKUP_BYTES = 32 * 1024 * 1024;
const EXAMPLE = 'runnel-channel-backup v1 regtest 5f0e2d91c3ab7764 AAECAwQFBgcICQoLDA0ODw==';

const backup = z
  .string()
  .max(MAX_BACKUP_BYTES)
  .meta({ description: 'Static channel backup: the content of the file channel.backup' });

const backupChannel = z
  .object({
    channelId,
    shortChannelId: shortChannelId
      .optional()
      .meta({ description: 'Absent if the funding transaction was not confirmed yet' }),
    nodeId,
    addresses: z.array(z.string()).meta({ description: 'Addresses where the peer may be reached' }),
    fundingOutpoint: outpoint,
    capacitySat: sat,
    opener: z.enum(['local', 'remote']),
    openedAtHeight: blockHeight,
    known: z
      .boolean()
      .meta({ description: 'Whether this node already has the channel; a restore skips such channels' }),
  })
  .meta({ id: 'BackupChannel' });

const peer = { nodeId, alias: z.string().optional() };

const copy = z
  .object({
    ...peer,
    state: z.enum(['current', 'outdated', 'none', 'unsupported']).meta({
      description:
        'Whether the peer storage backup contains the current channels; `unsupported` if the peer does not offer ' +
        'peer storage',
    }),
    numChannels: count.optional().meta({ description: 'Number of channels in the backup, stream channels included' }),
    numLeftOut: count.meta({ description: 'Number of channels that do not fit into this backup' }),
    ...withIso({
      createdAt: unixSeconds.optional(),
      returnedAt: unixSeconds.optional().meta({
        description:
          'When the peer last returned this backup; absent if the peer has not reconnected since receiving it',
      }),
    }),
  })
  .meta({ id: 'BackupCopy' });

const restore = z
  .object({
    ...peer,
    state: z.enum(['waiting', 'scanning', 'failed', 'done']),
    numChannels: count.meta({ description: 'Number of channels in the backup that this node lacked' }),
    ...withIso({ foundAt: unixSeconds }),
    scannedHeight: blockHeight.optional().meta({ description: 'Last block scanned; present during the scan' }),
    error: z.string().optional(),
  })
  .meta({ id: 'BackupRestore' });

export const backupMethods = {
  exportbackup: method({
    summary: 'Export the static channel backup, to keep it on another machine',
    description:
      'The backup is identical to the file channel.backup in the data folder. It is encrypted with a key derived ' +
      'from the seed. Without --out, the backup is printed.\n\n' +
      'The backup changes when a channel opens, confirms or closes, and the event `backup` reports each change. To ' +
      'recover channel funds after data loss, start an empty node with `runneld --restore-seed <file> ' +
      '--restore-backup <file>`. The node then asks its peers to force close the channels.',
    http: { method: 'GET', path: '/v1/backup' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({ backup, numChannels: count }),
    cli: {
      verb: 'backup export',
      args: [],
      writesFile: 'backup',
      example: 'runnel backup export',
    },
    example: { input: {}, output: { backup: EXAMPLE, numChannels: 2 } },
  }),
  verifybackup: method({
    summary: 'Check a static channel backup, and list the channels in it',
    description: 'Changes nothing. Fails if the backup is damaged, or belongs to another seed, network or version.',
    http: {
      method: 'POST',
      path: '/v1/backup/verify',
      bodyLimitBytes: MAX_BACKUP_BYTES + 65_536,
      onlyReads: true,
      needsChain: true,
    },
    needs: ['read'],
    input: z.strictObject({ backup }),
    output: z.object({
      ...withIso({ createdAt: unixSeconds }),
      nodeId,
      network: z.string(),
      scanFromHeight: blockHeight.meta({ description: 'Block height from which a restore rescans the chain' }),
      numRestorable: count.meta({ description: 'Number of channels that a restore would recover on this node' }),
      channels: z.array(backupChannel),
    }),
    cli: {
      verb: 'backup verify',
      args: ['backup'],
      readsFile: 'backup',
      example: 'runnel backup verify channel.backup',
    },
    example: {
      input: { backup: EXAMPLE },
      output: {
        createdAt: 1_795_000_000,
        nodeId: ALICE,
        network: 'regtest',
        scanFromHeight: 100,
        numRestorable: 0,
        channels: [
          {
            channelId: CHANNEL,
            shortChannelId: SCID,
            nodeId: BOB,
            addresses: ['/ip4/127.0.0.1/tcp/9736'],
            fundingOutpoint: OUTPOINT,
            capacitySat: '100000',
            opener: 'local',
            openedAtHeight: 102,
            known: true,
          },
        ],
      },
    },
  }),
  peerbackups: method({
    summary: 'Show which peers store the channel backup, and the progress of any restore',
    description:
      'Each channel peer that offers peer storage receives an encrypted backup, and returns it on every connection. ' +
      'After data loss, start with `runneld --restore-seed <file>` and `runnel connect` to one of these peers. The ' +
      'node then recovers the channels automatically.',
    http: { method: 'GET', path: '/v1/backup/peers' },
    needs: ['read'],
    input: z.strictObject({}),
    output: z.object({
      copies: z.array(copy),
      restores: z.array(restore),
      awaitsCopy: z
        .boolean()
        .meta({ description: 'Whether the node was restored from a seed and has not found any channel yet' }),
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
