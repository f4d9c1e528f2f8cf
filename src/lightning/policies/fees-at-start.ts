import type { NodeId } from '../../../protocols/units.ts';
import type { Dispatcher } from '../../common/runtime/dispatcher.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { ChannelGraph } from '../routing/graph/channel-graph.ts';
import { directionOf } from '../routing/graph/channel.ts';
import type { BalanceFees } from './balance-fees.ts';
import type { ForwardingPolicies } from './forwarding-policies.ts';

interface Parts {
  readonly nodeId: NodeId;
  readonly channels: ChannelManager;
  readonly dispatcher: Dispatcher;
  readonly balanceFees: BalanceFees;
  readonly graph: ChannelGraph;
  readonly policies: ForwardingPolicies;
}

/**
 * Updates the fees that follow balances before any peer hears of them. Fees that an earlier run announced stay valid
 * for a while.
 */
export async function takeUpFees({ nodeId, channels, dispatcher, balanceFees, graph, policies }: Parts): Promise<void> {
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
