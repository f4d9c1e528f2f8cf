import type { SlotKind } from '../../../../machines/channel/commitments/balances.ts';
import type { HtlcLoss } from '../../../../machines/channel/resolution/lost-htlcs.ts';
import type { CircuitData, OutgoingHtlc } from '../../../../machines/forwarding/circuit.ts';
import type { HtlcLocation } from '../../../../machines/forwarding/circuit.ts';
import type { Fees, ForwardingPolicy } from '../../../../machines/forwarding/rules.ts';
import type { HtlcDetails } from '../../../../machines/htlc/htlc.machine.ts';
import type { InboundFee } from '../../../../protocols/gossip/inbound-fee.ts';
import type { RouteHint } from '../../../../protocols/invoice/invoice.ts';
import type { Msat, NodeId } from '../../../../protocols/units.ts';
import type { HtlcUse } from './accepted-htlcs.ts';

/** The present state of one of our channels. */
export interface OwnChannel {
  readonly channelIndex: number;
  /** The id by which our router knows the channel: the real short channel id, or our alias. */
  readonly shortChannelId: bigint;
  readonly peer: NodeId;
  /** Our fees and limits for forwarding over this channel. */
  readonly policy: ForwardingPolicy;
  /**
   * Our previous fees, if we changed them recently. Payers may still use these fees until they receive our new
   * `channel_update`.
   */
  readonly olderFees: readonly Fees[];
  /** Whether the channel is not in normal operation, for example because it is closing. */
  readonly isDisabled: boolean;
  /** Whether the owner has switched forwarding off. Our own payments and incoming HTLCs still use the channel. */
  readonly isSwitchedOff?: boolean | undefined;
  /**
   * Whether payments may use the channel. Normally, this requires that the peer is connected and the channel accepts
   * HTLCs. A brief interruption, such as quiescence for a splice, does not make the channel unusable.
   */
  readonly isUsable: boolean;
  /** Whether the peer is disconnected. `isUsable` can still be true if we expect the peer to reconnect shortly. */
  readonly isOffline?: boolean;
  /** Whether the channel has been announced in gossip. */
  readonly isAnnounced: boolean;
  /**
   * Whether the peer's latest `channel_update` marks the channel as disabled. If so, payers will skip the channel when
   * they route from gossip.
   */
  readonly isDisabledByPeer?: boolean;
  /** The amount that we could receive over the channel. */
  readonly receivableMsat: Msat;
  /**
   * The data for a route hint: the peer's policy for forwarding to us, and a short channel id that the peer recognizes.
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
  /** The inbound fee of the node into which the channel leads. */
  readonly feeOnArrival?: InboundFee | undefined;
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
  /**
   * Returns whether a node supports `option_route_blinding`. For a peer, we check its `init` message. For any other
   * node, we check its `node_announcement`.
   */
  hasRouteBlinding(nodeId: NodeId): boolean;
  /** Returns the announced channels that can currently carry payments to the given node. */
  channelsInto(nodeId: NodeId): InboundChannel[];
  byIndex(channelIndex: number): OwnChannel | undefined;
  /** Returns the discounts that a forward may claim if it arrives over this channel: the present and recent ones. */
  inboundFees(channelIndex: number): readonly InboundFee[];
  /** Returns how many channels accept HTLCs now or will do so shortly. */
  numUsable(): number;
  channels(): Iterable<OwnChannel>;
  /**
   * Returns the few channels that are worth naming in an invoice: of each kind, those with the most inbound liquidity
   * that pass `fits`. If `amountMsat` takes more channels, the result has more. Disabled channels are left out.
   */
  inboundCandidates(fits: (channel: OwnChannel) => boolean, amountMsat?: Msat): OwnChannel[];
  /** Returns the peer of a channel, unless the channel is closed. */
  peerOf(channelIndex: number): NodeId | undefined;
  /**
   * Returns whether a channel is briefly unavailable, for example because it is quiescent for a splice or because we
   * are reconnecting after system sleep. HTLCs wait for such a channel instead of failing.
   */
  isPaused(channelIndex: number): boolean;
  /**
   * Returns whether a forward over this channel stays within the limits on money at risk. The `asked` callback lists
   * the outgoing HTLCs that we are about to offer for other forwards. Those HTLCs also count toward the limits. With
   * `mayWait`, the answer is `wait` if our on-chain fee reserve is likely to have room soon.
   */
  mayForward(
    channelIndex: number,
    forward: CircuitData,
    asked: () => readonly OutgoingHtlc[],
    mayWait?: boolean,
  ): boolean | 'wait';
  /** Returns the kind of slot that the channel's peer requires for an HTLC. */
  slotKind(channelIndex: number, amountMsat: Msat): SlotKind;
  /** Like `slotKind`, for our own payment. An output in our commitment also needs room in the fee reserve. */
  paymentSlot(shortChannelId: bigint, amountMsat: Msat): SlotKind;
  /** Returns how many HTLCs of this amount we accept at once in a channel. */
  acceptedSlots(channelIndex: number, amountMsat: Msat): number;
  /** Returns how many HTLCs of this kind the channel's peer accepts at once, and how many more we may offer now. */
  slots(channelIndex: number, kind: SlotKind): { readonly total: number; readonly free: number };
  /** Returns the amount that we could send over the channel now, ignoring the limit on HTLC slots. */
  freeMsat(channelIndex: number): Msat;
  /**
   * Returns the short channel ids of the channels that are usable but cannot add an HTLC right now. Such a channel is
   * waiting for a free slot of this kind, for room in the fee reserve, or for the end of quiescence. While our chain tip is stale, every usable channel
   * counts as full.
   */
  fullChannels(kind: SlotKind): readonly bigint[];
  /**
   * Returns our latest `channel_update` for a channel, to include in a failure message (BOLT 4). The update identifies
   * the channel by `shortChannelId`, which is the id that the onion used.
   *
   * The result may lack the two-byte message type. The result is empty if we have no update to disclose.
   */
  channelUpdate(channelIndex: number, shortChannelId: bigint): Uint8Array;
  /**
   * Returns true if this incoming HTLC must wait until some other pending HTLCs are resolved. That is the case if our
   * on-chain fee reserve has no room for this HTLC now, but is likely to have room soon.
   */
  isCrowdedOut(channelIndex: number, htlc: HtlcDetails, use: HtlcUse, asked: () => readonly OutgoingHtlc[]): boolean;
  /**
   * Returns whether an incoming HTLC must be failed regardless of its onion (BOLT 2). Any of these reasons is enough:
   *
   * - The channel is shutting down or closed.
   * - The HTLC exceeds the dust exposure limit or a limit on money at risk.
   * - The HTLC leaves the peer below the channel reserve after a splice.
   * - Our chain tip is stale.
   *
   * The `asked` callback lists the outgoing HTLCs that we are about to offer. If the incoming HTLC is a forward, the
   * caller may omit `asked`, since `mayForward` takes those outgoing HTLCs into account later.
   */
  mustRejectHtlc(channelIndex: number, htlc: HtlcDetails, use: HtlcUse, asked?: () => readonly OutgoingHtlc[]): boolean;
  /**
   * Checks whether we have lost an incoming HTLC in a channel close, so that even the preimage cannot claim the HTLC.
   * Returns undefined if the HTLC is not lost. Otherwise, the result says whether the close has confirmed.
   */
  lossOf(htlc: HtlcLocation): HtlcLoss | undefined;
  /** Returns the HTLCs that we offered and that are still in the channel, in any state. */
  offeredHtlcs(channelIndex: number): readonly HtlcDetails[];
}
