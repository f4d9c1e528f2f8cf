import type { NodeId } from '../../../protocols/units.ts';
import type { NodeApi } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { aliasOf } from './channels/shown-channel.ts';

const seconds = (timeMs: number): number => Math.floor(timeMs / 1_000);

/** The API's method for the backup's copies at peers. */
export function peerBackupsApi(node: ApiNode): Pick<NodeApi, 'peerbackups'> {
  const peer = (nodeId: NodeId) => {
    const alias = aliasOf(node, nodeId);
    return { nodeId, ...(alias !== undefined && { alias }) };
  };
  return {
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
        awaitsCopy: node.backups.isPastUnknown && restores.length === 0,
        blockHeight: node.height,
        numHeld: held.count,
      };
    },
  };
}
