import type { HtlcLoss } from '../../../machines/channel/ending/lost-htlcs.ts';
import type { CircuitData, OutgoingHtlc } from '../../../machines/forwarding/circuit.ts';
import type { HtlcLocation } from '../../../machines/forwarding/circuit.ts';
import type { Fees, ForwardingPolicy } from '../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../machines/htlc/htlc.machine.ts';
import type { RouteHint } from '../../../protocols/invoice/invoice.ts';
import type { Msat, NodeId } from '../../../protocols/units.ts';

/** The present state of one of our channels. */
export interface OwnChannel {
  readonly channelIndex: number;
  readonly peer: NodeId;
  /** The fees and limits that we ask of payments that are forwarded over the channel to the peer. */
  readonly policy: ForwardingPolicy;
  /** The fees that the policy has replaced a short while ago. Payers may not have heard of the new ones yet. */
  readonly olderFees: readonly Fees[];
  /** Our own `channel_update` says that the channel forwards nothing. */
  readonly isDisabled: boolean;
  /** The peer is connected, and the channel takes HTLCs now or after the pause for a splice. */
  readonly isUsable: boolean;
  /** The channel is offline. It still counts as usable while its peer is expected back in a moment. */
  readonly isOffline?: boolean;
  /** Other nodes know the channel from gossip. */
  readonly isAnnounced: boolean;
  /** The peer's latest `channel_update` disables the channel, so payers who go by gossip leave it out. */
  readonly isDisabledByPeer?: boolean;
  /** The amount that we could receive over the channel. */
  readonly receivableMsat: Msat;
  /**
   * The terms on which the peer forwards to us, for the route hints of invoices: payers cannot know them otherwise. The
   * short channel id is one that the peer knows. Undefined while the peer has not sent its terms.
   */
  readonly inbound: Omit<RouteHint, 'nodeId'> | undefined;
  /** The peer forwards HTLCs of these sizes to us. Undefined while it has not sent its terms. */
  readonly inboundLimits: HtlcLimits | undefined;
}

type HtlcLimits = Pick<ForwardingPolicy, 'htlcMinimumMsat' | 'htlcMaximumMsat'>;

/** The node `from` forwards over a channel on these terms. */
export interface InboundChannel extends ForwardingPolicy {
  readonly from: NodeId;
  readonly shortChannelId: bigint;
}

/**
 * Payments read this about the node's channels and its chain. The node implements it, and no call changes anything.
 */
export interface ChannelDirectory {
  /** Returns the height of the best block. */
  blockHeight(): number;
  /**
   * Tells whether the chain must have later blocks than the one at `blockHeight`. An HTLC that seems valid may have
   * expired then.
   */
  isChainOld(): boolean;
  /** Returns the height from which something new counts its blocks. Throws `chain_old` while the chain is old. */
  currentHeight(): number;
  /** Finds a channel by its real short channel id or by an alias that we gave away. */
  byShortChannelId(shortChannelId: bigint): OwnChannel | undefined;
  /** Finds the channel to a peer that can send most now, and the short channel id by which this node knows it. */
  byPeer(peer: NodeId): { readonly shortChannelId: bigint; readonly channel: OwnChannel } | undefined;
  /** Returns the usable channels to a peer. Those that can send most come first. */
  toPeer(peer: NodeId): OwnChannel[];
  /** Tells whether a node has `option_route_blinding`: by its `init` if it is a peer, and otherwise by gossip. */
  hasRouteBlinding(nodeId: NodeId): boolean;
  /** Returns the announced channels over which payments can come to a node now. */
  channelsInto(nodeId: NodeId): InboundChannel[];
  channels(): Iterable<OwnChannel>;
  /** Returns the peer of a channel, unless the channel is over. */
  peerOf(channelIndex: number): NodeId | undefined;
  /** Tells whether a channel is paused for a splice, or waits for its peer after a sleep. HTLCs wait for that to end. */
  isPaused(channelIndex: number): boolean;
  /**
   * Tells whether a forward over this channel stays within the limits on money at risk. `asked` returns the other
   * forwards that are on their way to a channel.
   */
  mayForward(channelIndex: number, forward: CircuitData, asked: () => readonly OutgoingHtlc[]): boolean;
  /** Returns how many HTLCs the channel's peer accepts at once. */
  slots(channelIndex: number): number;
  /** Returns what the channel could send now if it had a free slot. */
  freeMsat(channelIndex: number): Msat;
  /**
   * Returns the ids of the usable channels that take no HTLC of ours until another one, or a pause, has ended. While the
   * chain is old, these are all of them.
   */
  fullChannels(): readonly bigint[];
  /**
   * Returns our latest `channel_update` of a channel, under the short channel id that the onion used (BOLT 4). The two
   * bytes of the message type may be missing. The result is empty if there is no update to be shown.
   */
  channelUpdate(channelIndex: number, shortChannelId: bigint): Uint8Array;
  /** Tells whether the fee reserve allows a payment to us only once other HTLCs have ended. */
  isCrowdedOut(channelIndex: number, htlc: HtlcDetails): boolean;
  /**
   * BOLT 2: whether a received HTLC must be neither forwarded nor accepted, whatever its onion says. That is so if its
   * channel shuts down or has ended, or holds too much in HTLCs that are too small for an output. It is so for an
   * HTLC beyond the limits on money at risk, for one that takes the peer below its reserve after a splice, and for every
   * HTLC while the chain stands still. A forward may leave out `asked`, since `mayForward` follows.
   */
  isUnwelcome(
    channelIndex: number,
    htlc: HtlcDetails,
    isForward: boolean,
    asked?: () => readonly OutgoingHtlc[],
  ): boolean;
  /** Tells whether the end of its channel has taken the amount of a received HTLC from this node, preimage or not. */
  lossOf(htlc: HtlcLocation): HtlcLoss | undefined;
  /** Returns the HTLCs that we offered and that are still in the channel, in any state. */
  offeredHtlcs(channelIndex: number): readonly HtlcDetails[];
}
