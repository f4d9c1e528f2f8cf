import { channelIdOf } from '../../../machines/channel/context.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { NodeApi } from '../contract.ts';
import type { ApiNode } from '../core-parts.ts';
import { ApiError } from '../errors.ts';
import { findLiveChannel } from './refs/find-channel.ts';

export function failoverApi(node: ApiNode): Pick<NodeApi, 'handover' | 'confirmstate'> {
  return {
    // The daemon of a node with a log answers this itself.
    handover: async () => {
      const hint = '`runnel move-to-postgres` moves the node to PostgreSQL, which lets you run a standby';
      throw new ApiError('refused', 'no_standby', 'this node runs on SQLite alone, so it has no standby', { hint });
    },
    async confirmstate({ channel }) {
      const confirmed = node.unverifiedChannels.end(
        'ownerConfirms',
        channel === undefined ? undefined : [findLiveChannel(node, channel)],
      );
      return { channelIds: confirmed.map(({ data }) => hexOf(channelIdOf(data))) };
    },
  };
}
