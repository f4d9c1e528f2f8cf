/** Renders backups for people. */

import { formatSat } from '../../common/amounts.ts';
import { harmless, list, table, time } from '../../common/text.ts';
import type { Output } from '../../features/all/contract.ts';

export function renderBackup({ createdAt, nodeId, network, scanFromHeight, channels }: Output<'verifybackup'>): string {
  const about = list({ 'node id': nodeId, network, 'made at': time(createdAt), 'scan from block': scanFromHeight });
  const rows = channels.map((channel) => [
    channel.shortChannelId ?? channel.channelId.slice(0, 16),
    channel.nodeId,
    formatSat(channel.capacitySat),
    channel.known,
    channel.addresses.join(' '),
  ]);
  return `The backup is valid.\n\n${about}\n\n${table(
    ['CHANNEL', 'PEER', 'CAPACITY', 'KNOWN HERE', 'ADDRESSES'],
    rows,
    'It has no channels.',
  )}`;
}

type PeerBackups = Output<'peerbackups'>;

const nameOf = ({ alias, nodeId }: { readonly alias?: string | undefined; readonly nodeId: string }): string =>
  alias === undefined ? nodeId.slice(0, 12) : harmless(alias);

export function renderPeerBackups({ copies, restores, awaitsCopy, blockHeight, numHeld }: PeerBackups): string {
  const rows = copies.map((copy) => [
    nameOf(copy),
    copy.state,
    copy.numChannels,
    copy.numLeftOut,
    time(copy.createdAt),
    copy.createdAt === undefined ? undefined : (time(copy.returnedAt) ?? 'not yet'),
  ]);
  const none = awaitsCopy
    ? 'This seed is not new, and no peer has returned a backup yet. If it had channels, `runnel connect` to their peers.'
    : 'No peer stores a backup. Peer storage needs a channel with the peer.';
  return [
    ...restores.map((restore) => renderRestore(restore, blockHeight)),
    table(['PEER', 'BACKUP', 'CHANNELS', 'LEFT OUT', 'MADE AT', 'RETURNED BY PEER'], rows, none),
    `This node stores the backups of ${numHeld === 1 ? '1 peer' : `${numHeld} peers`}.`,
  ].join('\n\n');
}

function renderRestore(restore: PeerBackups['restores'][number], blockHeight: number): string {
  const { state, numChannels, foundAt, scannedHeight, error = '' } = restore;
  const outcomes = {
    waiting: 'The restore is queued.',
    scanning: `The node is rescanning the chain, and is at block ${scannedHeight} of ${blockHeight}.`,
    failed: `The restore failed: ${harmless(error)}. A restart tries again.`,
    done: 'The restore is done: `runnel pending` shows the funds that are not recovered yet.',
  };
  const channels = numChannels === 1 ? '1 lost channel' : `${numChannels} lost channels`;
  return `${nameOf(restore)} returned a backup with ${channels} at ${time(foundAt)}.\n${outcomes[state]}`;
}
