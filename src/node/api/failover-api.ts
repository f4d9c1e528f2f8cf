import { channelIdOf } from '../../../machines/channel/context.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeApi } from '../../api/contract.ts';
import { ApiError } from '../../api/errors.ts';
import type { Doubts } from '../channels/doubts.ts';

export function failoverApi(node: { readonly doubts: Doubts }): Pick<NodeApi, 'handover' | 'confirmstate'> {
  return {
    // The daemon of a node with a log answers this itself.
    handover: async () => {
      const hint = '`runnel move-to-postgres` moves it to PostgreSQL, where a standby can follow it';
      throw new ApiError('refused', 'no_standby', 'this node runs on SQLite alone, so it has no standby', { hint });
    },
    confirmstate: async () => ({ channelIds: node.doubts.confirm().map(({ data }) => hexOf(channelIdOf(data))) }),
  };
}
