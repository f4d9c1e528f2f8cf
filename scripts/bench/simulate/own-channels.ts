/** What a simulated payer knows of the hidden balances: those of its own channels. */
import type { NodeId } from '../../../protocols/units.ts';
import type { HiddenBalances } from '../../../src/devnet/stand-ins/hidden-balances.ts';
import type { LocalChannel } from '../../../src/lightning/routing/route-request.ts';
import { localChannelsOf } from '../routing/graph-pairs.ts';

export const edgeOf = ({ graph }: HiddenBalances, shortChannelId: bigint, from: NodeId): number =>
  2 * (graph.channelIndex(shortChannelId) as number) + (graph.channel(shortChannelId)?.nodeId1 === from ? 0 : 1);

/** Gives the whole capacity of a node's own channels to that node, as if it had just opened them. */
export function fill(balances: HiddenBalances, nodeId: NodeId): void {
  for (const shortChannelId of balances.graph.channelsOf(nodeId)) {
    const incoming = edgeOf(balances, shortChannelId, nodeId) ^ 1;
    const amountMsat = balances.at(incoming);
    balances.offer(incoming, amountMsat);
    balances.resolve(incoming, amountMsat, true);
  }
}

export const ownChannels = (balances: HiddenBalances, nodeId: NodeId): LocalChannel[] =>
  localChannelsOf(balances.graph, nodeId).map((channel) => ({
    ...channel,
    spendableMsat: balances.at(edgeOf(balances, channel.shortChannelId, nodeId)),
  }));
