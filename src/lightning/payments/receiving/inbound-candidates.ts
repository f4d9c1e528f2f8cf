import type { NodeId } from '../../../../protocols/units.ts';
import type { ChannelManager } from '../../channels/channel-manager.ts';
import { ChannelRanking } from '../../channels/channel-ranking.ts';
import type { LiveChannel } from '../../channels/live-channel.ts';
import type { ChannelGraph } from '../../routing/graph/channel-graph.ts';
import { directionOf } from '../../routing/graph/channel.ts';
import type { ChannelDirectory, OwnChannel } from '../switch/directory.ts';

/** No invoice has more route hints or blinded paths than this. */
const PER_KIND = 6;

/**
 * Implements `ChannelDirectory.inboundCandidates`. Channels are of one kind if route hints and blinded paths would
 * choose among them by their inbound liquidity alone.
 */
export function inboundCandidates(
  channels: Pick<ChannelManager, 'get' | 'watch' | 'ofPeer' | 'withId'>,
  graph: ChannelGraph,
  viewOf: (channel: LiveChannel) => OwnChannel | undefined,
): ChannelDirectory['inboundCandidates'] {
  const isReachedByOthers = (peer: NodeId): boolean =>
    graph.channelsOf(peer).some((id) => {
      const channel = channels.withId(id).length > 0 ? undefined : graph.channel(id);
      if (channel?.usable !== true) return false;
      const from = channel.nodeId1 === peer ? channel.nodeId2 : channel.nodeId1;
      return graph.policy(id, directionOf(from, peer))?.disabled === false;
    });
  const ranking = new ChannelRanking(channels, (channel) => {
    const own = viewOf(channel);
    if (own === undefined || own.isDisabled) return undefined;
    const gossip = !own.isAnnounced ? 'private' : own.isDisabledByPeer === true ? 'disabled' : 'public';
    return { groups: [`${gossip} ${channel.takesPayments} ${isReachedByOthers(own.peer)}`], score: own.receivableMsat };
  });
  graph.listen({
    edgeChanged(edge) {
      const { ends } = graph.arrays();
      for (const node of [ends[edge] ?? 0, ends[edge ^ 1] ?? 0])
        for (const { index } of channels.ofPeer(graph.nodeId(node))) ranking.invalidate(index);
    },
  });
  return (fits, amountMsat = 0n) => {
    const found: OwnChannel[] = [];
    for (const kind of ranking.groups()) {
      let [count, sumMsat] = [0, 0n];
      for (const channel of ranking.of(kind)) {
        const own = viewOf(channel);
        if (own === undefined || !fits(own)) continue;
        found.push(own);
        sumMsat += own.receivableMsat;
        if (++count >= PER_KIND && (sumMsat >= amountMsat || own.receivableMsat === 0n)) break;
      }
    }
    return found.sort((a, b) => a.channelIndex - b.channelIndex);
  };
}
