import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import { channelIdIn } from '../../lightning/backup/backup-writer.ts';
import type { NodeApi } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { sliced } from '../long-lists.ts';
import { aliasOf } from './channels/shown-channel.ts';

/** The API's methods for the channel backup, and for its copies at peers. */
export function backupApi(node: ApiNode): Pick<NodeApi, 'exportbackup' | 'verifybackup' | 'peerbackups'> {
  const { backups, options } = node;
  const peer = (nodeId: NodeId) => {
    const alias = aliasOf(node, nodeId);
    return { nodeId, ...(alias !== undefined && { alias }) };
  };
  return {
    exportbackup: async () => {
      const { text, numChannels } = backups.current();
      return { backup: text, numChannels };
    },
    verifybackup: async ({ backup }) => {
      const { content, plan } = await sliced(backups.verifying(backup));
      const refused = new Set(plan.refused);
      return {
        createdAt: Math.floor(content.createdAtMs / 1_000),
        nodeId: hexOf(content.nodeId),
        network: options.chainName,
        scanFromHeight: content.scanFromHeight,
        numRestorable: plan.restored.length,
        channels: content.channels.map((channel) => {
          const { funding, shortChannelId } = channel;
          return {
            channelId: channelIdIn(channel),
            ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
            nodeId: hexOf(channel.remoteNodeId),
            addresses: [...channel.addresses],
            fundingOutpoint: `${displayTxid(funding.txid)}:${funding.outputIndex}`,
            capacitySat: channel.fundingSatoshis,
            opener: channel.isOpener ? 'local' : 'remote',
            openedAtHeight: channel.openedAtHeight,
            known: refused.has(channel),
          };
        }),
      };
    },
    peerbackups: async () => {
      const { copies, restorer, held } = node.peerStorage;
      const restores = restorer.progress();
      return {
        copies: copies.status().map(({ nodeId, state, record, numLeftOut }) => ({
          ...peer(nodeId),
          state,
          numLeftOut,
          ...(record && { numChannels: record.numChannels, createdAt: seconds(record.madeAtMs) }),
          ...(record?.returnedAtMs !== undefined && { returnedAt: seconds(record.returnedAtMs) }),
        })),
        restores: restores.map(({ nodeId, foundAtMs, height, ...rest }) => ({
          ...peer(nodeId),
          ...rest,
          foundAt: seconds(foundAtMs),
          ...(height !== undefined && { scannedHeight: height }),
        })),
        awaitsCopy: backups.isPastUnknown && restores.length === 0,
        blockHeight: node.height,
        numHeld: held.count,
      };
    },
  };
}

const seconds = (timeMs: number): number => Math.floor(timeMs / 1_000);
