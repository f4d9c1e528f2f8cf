/**
 * Exports and checks Runnel's own channel backup, which lnd cannot read. There is no backup of a single channel: a node
 * is restored only once, so restoring from one would lose the other channels.
 */
import type { MessageInitShape as Init } from '@bufbuild/protobuf';
import * as pb from 'lightning/generated/lightning_pb.js';
import { fromString, toString } from 'uint8arrays';
import { RunnelError } from '../../../../protocols/errors.ts';
import type { Node } from '../../../node/node.ts';
import { stream, unary, type Served } from '../method.ts';
import { failure } from '../status.ts';
import { outpointOf } from './channels-changes.ts';
import { channelPointOf, pointTextOf } from './channels-views.ts';

const snapshotOf = ({ backups }: Node): Init<typeof pb.ChanBackupSnapshotSchema> => ({
  singleChanBackups: {},
  multiChanBackup: {
    multiChanBackup: fromString(backups.current().text),
    chanPoints: backups.content().channels.map(channelPointOf),
  },
});

export const backupCalls: readonly Served[] = [
  unary(pb.Lightning.method.exportAllChannelBackups, 'GET /v1/channels/backup', 'offchain:read', {
    run: async (_, { node }) => snapshotOf(node),
  }),
  stream(pb.Lightning.method.subscribeChannelBackups, 'GET /v1/channels/backup/subscribe', 'offchain:read', {
    async *run(_, call) {
      let hasChanged = false;
      for await (const _ of call.changes(['backup'])) {
        if (hasChanged) yield snapshotOf(call.node);
        hasChanged = true;
      }
    },
  }),
  unary(
    pb.Lightning.method.exportChannelBackup,
    'GET /v1/channels/backup/{chan_point.funding_txid_str}/{chan_point.output_index}',
    'offchain:read',
    {
      fields: ['chanPoint'],
      async run({ chanPoint }, { node: { backups } }) {
        const wanted = chanPoint && outpointOf(chanPoint);
        if (!backups.content().channels.some((channel) => pointTextOf(channel) === wanted))
          throw failure('unable to find target channel');
        return { chanPoint, chanBackup: fromString(backups.current().text) };
      },
    },
  ),
  unary(pb.Lightning.method.verifyChanBackup, 'POST /v1/channels/backup/verify', 'offchain:read', {
    fields: ['singleChanBackups', 'multiChanBackup'],
    async run({ singleChanBackups: singles, multiChanBackup: multi }, { ask }) {
      if ((singles === undefined) === (multi === undefined))
        throw failure(`either a Single or Multi channel backup must be specified${multi ? ', but not both' : ''}`);
      if (singles !== undefined && singles.chanBackups.length !== 1)
        throw failure('only one Single is accepted at a time');
      try {
        const backup = toString(multi?.multiChanBackup ?? singles?.chanBackups[0]?.chanBackup ?? new Uint8Array());
        const { channels } = await ask('verifybackup', { backup });
        return { chanPoints: channels.map(({ fundingOutpoint }) => fundingOutpoint) };
      } catch (error) {
        if (!(error instanceof RunnelError) || !/^(backup_|invalid_request)/.test(error.code)) throw error;
        throw failure(`invalid ${multi ? 'multi' : 'single'} channel backup: ${error.message}`);
      }
    },
  }),
];
