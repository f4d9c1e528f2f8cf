import type { NodeId } from '../../../protocols/units.ts';
import { ChannelGraph } from '../../../src/lightning/routing/graph/channel-graph.ts';
import { directionOf, type EdgePolicy } from '../../../src/lightning/routing/graph/channel.ts';
import type { LocalChannel } from '../../../src/lightning/routing/route-request.ts';

/** Returns a node id that sorts and reads like its name. */
export function nodeNamed(name: string): NodeId {
  const hex = [...name].map((letter) => letter.charCodeAt(0).toString(16)).join('');
  return `02${hex.padEnd(64, '0')}`;
}

/** The policy asks for nothing and takes any amount, unless `changes` says otherwise. */
export function policy(changes: Partial<EdgePolicy> = {}): EdgePolicy {
  return {
    timestamp: 1,
    disabled: false,
    cltvExpiryDelta: 40,
    htlcMinimumMsat: 0n,
    htlcMaximumMsat: 1_000_000_000n,
    feeBaseMsat: 0,
    feeProportionalMillionths: 0,
    ...changes,
  };
}

/**
 * Adds a channel between two named nodes, with the policies of `from` (towards `to`) and of `to` (towards `from`). An
 * undefined policy means that no update is known. The capacity is 1,000,000 sat by default.
 */
export function connect(
  graph: ChannelGraph,
  shortChannelId: bigint,
  from: string,
  to: string,
  there?: EdgePolicy,
  back?: EdgePolicy,
  capacityMsat = 1_000_000_000n,
): void {
  const [nodeId1, nodeId2] = [nodeNamed(from), nodeNamed(to)].sort() as [NodeId, NodeId];
  graph.addChannel({ shortChannelId, nodeId1, nodeId2, capacityMsat, usable: true });
  const direction = directionOf(nodeNamed(from), nodeNamed(to));
  if (there !== undefined) graph.applyUpdate(shortChannelId, direction, there);
  if (back !== undefined) graph.applyUpdate(shortChannelId, direction === 0 ? 1 : 0, back);
}

/** Returns one of our own channels, online and with all money on our side. */
export function localChannel(shortChannelId: bigint, peer: string, changes: Partial<LocalChannel> = {}): LocalChannel {
  return {
    shortChannelId,
    peer: nodeNamed(peer),
    spendableMsat: 1_000_000_000n,
    htlcMinimumMsat: 0n,
    htlcMaximumMsat: 1_000_000_000n,
    online: true,
    ...changes,
  };
}
