import { directionOf } from '../routing/graph/channel.ts';
import type { NodeParts } from '../../node/node-parts.ts';

/**
 * Updates the fees that follow balances before any peer hears of them. Fees that an earlier run announced stay valid
 * for a while.
 */
export async function takeUpFees({
  nodeId,
  channels,
  dispatcher,
  balanceFees,
  graph,
  policies,
}: NodeParts): Promise<void> {
  const restored = [...channels.all()];
  await dispatcher.inTurn(() => {
    for (const channel of restored) {
      const {
        index,
        data: { shortChannelId },
        nodeId: peer,
      } = channel;
      balanceFees.follow(channel);
      const told = shortChannelId === undefined ? undefined : graph.policy(shortChannelId, directionOf(nodeId, peer));
      if (told !== undefined) policies.noteOlder(index, told);
    }
  });
}
