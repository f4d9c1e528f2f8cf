import type { HtlcLoss } from '../../../../machines/channel/resolution/lost-htlcs.ts';
import type { CircuitData, OutgoingHtlc } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { Fees, ForwardingPolicy } from '../../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import type { RouteHint } from '../../../../protocols/invoice/invoice.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';

/** The present state of one of our channels. */
export interface OwnChannel {
  readonly channelIndex: number;
  readonly peer: NodeId;
  /** Our fees and limits for forwarding over this channel. */
  readonly policy: ForwardingPolicy;
  /** Our recently replaced fees. Payers may not have received the new `channel_update` yet. */
  readonly olderFees: readonly Fees[];
  /** Our own `channel_update` disables the channel. */
  readonly isDisabled: boolean;
  /** The peer is connected, and the channel accepts HTLCs or is only briefly quiescent for a splice. */
  readonly isUsable: boolean;
  /** The peer is disconnected. `isUsable` can still be true if we expect it to reconnect shortly. */
  readonly isOffline?: boolean;
  /** Other nodes know the channel from gossip. */
  readonly isAnnounced: boolean;
  /** The peer's latest `channel_update` disables the channel, so payers that rely on gossip skip it. */
  readonly isDisabledByPeer?: boolean;
  /** The amount that we could receive over the channel. */
  readonly receivableMsat: Msat;
  /**
   * The peer's policy for forwarding to us, for use in route hints, with a short channel id that the peer recognizes.
   * Undefined until the peer has sent a `channel_update`.
   */
  readonly inbound: Omit<RouteHint, 'nodeId'> | undefined;
  /** The peer's HTLC size limits for forwarding to us. Undefined until the peer has sent a `channel_update`. */
  readonly inboundLimits: HtlcLimits | undefined;
}

type HtlcLimits = Pick<ForwardingPolicy, 'htlcMinimumMsat' | 'htlcMaximumMsat'>;

/** A channel with the forwarding policy of its source node, `from`. */
export interface InboundChannel extends ForwardingPolicy {
  readonly from: NodeId;
  readonly shortChannelId: bigint;
}

/** A read-only view of the node's channels and chain tip, for the payment code. */
export interface ChannelDirectory {
  /** Returns the height of the best block. */
  blockHeight(): number;
  /** Returns whether our chain tip is stale. If so, an HTLC that looks valid may already have expired. */
  isChainOld(): boolean;
  /** Returns the height on which to base new expiries. Throws `chain_old` if our chain tip is stale. */
  currentHeight(): number;
  /** Finds a channel by its real short channel id or by an alias that we issued. */
  byShortChannelId(shortChannelId: bigint): OwnChannel | undefined;
  /**
   * Among our channels to a peer, finds the channel with the most outbound liquidity. Also returns our short channel id
   * for that channel.
   */
  byPeer(peer: NodeId): { readonly shortChannelId: bigint; readonly channel: OwnChannel } | undefined;
  /** Returns the usable channels to a peer, highest outbound liquidity first. */
  toPeer(peer: NodeId): OwnChannel[];
  /** Returns whether a node has `option_route_blinding`: by its `init` if it is a peer, and otherwise by gossip. */
  hasRouteBlinding(nodeId: NodeId): boolean;
  /** Returns the announced channels over which payments can come to a node now. */
  channelsInto(nodeId: NodeId): InboundChannel[];
  channels(): Iterable<OwnChannel>;
  /** Returns the peer of a channel, unless the channel is closed. */
  peerOf(channelIndex: number): NodeId | undefined;
  /** Returns whether a channel is quiescent for a splice, or reconnecting after system sleep. HTLCs wait meanwhile. */
  isPaused(channelIndex: number): boolean;
  /**
   * Returns whether a forward over this channel stays within the limits on money at risk. `asked` returns the outgoing
   * HTLCs that other forwards have requested but that are not offered yet.
   */
  mayForward(channelIndex: number, forward: CircuitData, asked: () => readonly OutgoingHtlc[]): boolean;
  /** Returns how many HTLCs the channel's peer accepts at once. */
  slots(channelIndex: number): number;
  /** Returns what the channel could send now if it had a free slot. */
  freeMsat(channelIndex: number): Msat;
  /**
   * Returns the ids of usable channels that cannot add an HTLC until a slot is freed or quiescence ends. While our
   * chain tip is stale, it returns all usable channels.
   */
  fullChannels(): readonly bigint[];
  /**
   * Returns our latest `channel_update` of a channel, under the short channel id that the onion used (BOLT 4). The two
   * bytes of the message type may be missing. The result is empty if there is no update to be shown.
   */
  channelUpdate(channelIndex: number, shortChannelId: bigint): Uint8Array;
  /**
   * Returns whether this incoming payment must wait for other HTLCs to be resolved before our on-chain fee reserve can
   * cover it.
   */
  isCrowdedOut(channelIndex: number, htlc: HtlcDetails): boolean;
  /**
   * Returns whether an incoming HTLC must be failed regardless of its onion (BOLT 2). That is the case if:
   *
   * - its channel is shutting down or closed;
   * - it exceeds the dust exposure limit or a limit on money at risk;
   * - it leaves the peer below the channel reserve after a splice; or
   * - our chain tip is stale.
   *
   * For a forward, `asked` may be omitted, since `mayForward` is checked afterwards.
   */
  mustRejectHtlc(
    channelIndex: number,
    htlc: HtlcDetails,
    isForward: boolean,
    asked?: () => readonly OutgoingHtlc[],
  ): boolean;
  /** Returns whether a channel close has made an incoming HTLC unclaimable, even with the preimage. */
  lossOf(htlc: HtlcLocation): HtlcLoss | undefined;
  /** Returns the HTLCs that we offered and that are still in the channel, in any state. */
  offeredHtlcs(channelIndex: number): readonly HtlcDetails[];
}
