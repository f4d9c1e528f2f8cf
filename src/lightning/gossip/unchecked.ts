/**
 * A light node cannot look up a funding output, so it takes the channels of others on their signatures alone. Anybody
 * can make up such channels at no cost. This file says which of them the node keeps, and that it passes on none.
 */
import { concat } from 'uint8arrays/concat';
import { sha256 } from '../../../protocols/crypto/hash.ts';
import { isGossip, type Gossip } from '../../../protocols/gossip/gossip-message.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { hexOf } from '../../../protocols/hex.ts';
import type { DisplayTxid, NodeId } from '../../../protocols/units.ts';
import type { FundingOutput } from './funding-check.ts';
import type { Evidence } from './known-channels.ts';
import type { GossipLimits } from './limits.ts';
import type { GossipReason } from './outcome.ts';
import type { GossipStore } from './store.ts';

/** Gossip needs these from a light node, in place of the chain's answers. */
export interface LightGossip {
  /** Returns the funding output of the node's own channel with this id. */
  readonly ownOutput: (shortChannelId: bigint) => Omit<FundingOutput, 'confirmations'> | undefined;
  /** Whether the node has a channel with the peer, or its owner chose the peer. */
  readonly isTrusted: (peer: NodeId) => boolean;
}

/**
 * Returns what stands for the unknown funding txid of an unchecked channel. A spend of the output shows the script, so
 * the channel's close is found by it.
 */
export const fundingKey = (scriptPubkey: Uint8Array, outputIndex: number): DisplayTxid =>
  hexOf(sha256(concat([scriptPubkey, Uint8Array.of(outputIndex >> 8, outputIndex)])));

/**
 * Makes room for an unchecked channel, or returns why it is ignored. A trusted peer's word replaces a stranger's, and
 * each kind has a limit of its own. So strangers can neither take the place of a real channel for good, nor fill the
 * graph. `takeShare` counts a stranger's channel against its sender, and returns false if the sender has added too many.
 */
export function admit(
  store: GossipStore,
  limits: GossipLimits,
  scid: bigint,
  { key, evidence }: { readonly key: DisplayTxid; readonly evidence: Exclude<Evidence, 'chain' | 'given'> },
  takeShare: () => boolean,
): GossipReason | undefined {
  const known = store.channel(scid);
  const isReplaceable = evidence === 'trusted_peer' && known?.evidence !== 'chain';
  if (known !== undefined && known.spentHeight === undefined && !isReplaceable) return 'contested';
  // One script has one channel, the latest. Otherwise a flood could put all of its channels into one list of the store.
  const twin = store.channelAt(key, scidToParts(scid).outputIndex);
  if (twin !== undefined && twin > scid && store.channel(twin)?.spentHeight === undefined) return 'stale';
  if (store.countOf(evidence) >= limits.maxUnchecked[evidence]) return 'graph_full';
  if (evidence === 'stranger' && !takeShare()) return 'graph_full';
  if (twin !== undefined) store.removeChannel(twin);
  store.removeChannel(scid);
  return undefined;
}

/**
 * Whether a message is about a channel that the chain has shown, or about a node with such a channel. Other nodes check
 * what they hear, and ban a peer that passes on channels that do not exist.
 */
export function isChecked(gossip: Gossip, store: GossipStore): boolean {
  const scids = isGossip(gossip, 'node_announcement')
    ? store.graph.channelsOf(hexOf(gossip.message.nodeId))
    : [gossip.message.shortChannelId];
  return scids.some((scid) => store.channel(scid)?.evidence === 'chain');
}
