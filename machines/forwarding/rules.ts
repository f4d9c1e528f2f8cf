import { isDisabled } from '../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip } from '../../protocols/gossip/gossip-message.ts';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { Msat } from '../../protocols/units.ts';
import { relayedMsat } from './blinded-relay.ts';

/** This node asks this of payments that it forwards over one of its channels, and says so in its `channel_update`. */
export interface ForwardingPolicy {
  readonly feeBaseMsat: number;
  readonly feeProportionalMillionths: number;
  readonly cltvExpiryDelta: number;
  readonly htlcMinimumMsat: Msat;
  readonly htlcMaximumMsat: Msat;
}

export type Fees = Pick<ForwardingPolicy, 'feeBaseMsat' | 'feeProportionalMillionths'>;

/** This describes the channel over which an HTLC is to leave, as it is now. */
export interface OutgoingChannel {
  readonly channelIndex: number;
  readonly policy: ForwardingPolicy;
  /**
   * The policy replaced these fees a short while ago. They are still accepted, since payers may not know the new ones
   * yet.
   */
  readonly olderFees: readonly Fees[];
  /** The `channel_update` says that nothing is forwarded over the channel. */
  readonly isDisabled: boolean;
  /** The peer is connected, and the channel is in normal operation. */
  readonly isUsable: boolean;
  /**
   * This is our `channel_update` of the channel that the onion names, under the id that the onion used. It is empty
   * where none may be shown.
   */
  readonly channelUpdate: Uint8Array;
}

/** Both HTLCs of a circuit have these terms. */
export interface HtlcTerms {
  readonly amountMsat: Msat;
  readonly cltvExpiry: number;
}

/** An HTLC may lock funds for at most this many blocks (BOLT 4, "`max_htlc_cltv` Selection"). */
export const MAX_HTLC_CLTV = 2016;

/**
 * An HTLC that we offer needs this many blocks to its expiry: if the peer goes away with it and is not back by then,
 * that costs a channel, though not the amount (BOLT 2, "`cltv_expiry_delta` Selection"). The next node decides how many
 * blocks it needs itself. Invoices may ask for as few as 9, and this node may be 3 blocks ahead of the payer.
 */
export const MIN_OUTGOING_BLOCKS = 6;

/**
 * This is `3R+2G+2S` of BOLT 2, "`cltv_expiry_delta` Selection". With fewer blocks between the two HTLCs of a forward,
 * this node can lose the amount in the worst case. R = 6 is the depth at which it fails upstream what the chain gave
 * back; G = 2 blocks are the grace for a peer; S = 12 blocks may pass until a transaction confirms.
 */
export const SAFE_CLTV_EXPIRY_DELTA = 3 * 6 + 2 * 2 + 2 * 12;

/**
 * This many blocks before the incoming HTLC expires, the node gives up an outgoing one that still waits on chain. Both
 * ends then have time to remove the incoming HTLC, and its channel stays open. By then the outgoing one has had its
 * `cltv_expiry_delta`; if it is worth no fee, nobody may ever take it.
 */
export const GIVE_UP_BLOCKS = 3;

/** Returns the fee for forwarding an amount (BOLT 7, "HTLC Fees"). */
export function forwardingFeeMsat(amountToForwardMsat: Msat, fees: Fees): Msat {
  return BigInt(fees.feeBaseMsat) + (amountToForwardMsat * BigInt(fees.feeProportionalMillionths)) / 1_000_000n;
}

/**
 * An older fee is enough for some time after the `channel_update` that replaced it (BOLT 7, "HTLC Fees"). A blinded path
 * rounds the outgoing amount up, which may take a millisatoshi from a fee that is exactly the channel's.
 */
const paysFee = (incoming: HtlcTerms, outgoing: HtlcTerms, channel: OutgoingChannel, isBlinded: boolean): boolean =>
  [channel.policy, ...channel.olderFees].some((fees) =>
    isBlinded
      ? relayedMsat(incoming.amountMsat, fees) >= outgoing.amountMsat
      : incoming.amountMsat >= outgoing.amountMsat + forwardingFeeMsat(outgoing.amountMsat, fees),
  );

/**
 * Returns why an HTLC cannot be forwarded, or undefined. It checks what BOLT 4, "Failure Messages", asks of a
 * forwarding node, in the order of that list. The outgoing channel's own limits, its balance and HTLCs in flight, are
 * checked last, when the HTLC is offered.
 */
export function forwardingFailure(
  incoming: HtlcTerms,
  outgoing: HtlcTerms,
  channel: OutgoingChannel | undefined,
  blockHeight: number,
  isBlinded = false,
): FailureMessage | undefined {
  if (channel === undefined) return { type: 'unknown_next_peer' };
  const { policy, channelUpdate } = channel;
  if (outgoing.amountMsat < policy.htlcMinimumMsat) {
    return { type: 'amount_below_minimum', htlcMsat: outgoing.amountMsat, channelUpdate };
  }
  if (!paysFee(incoming, outgoing, channel, isBlinded)) {
    return { type: 'fee_insufficient', htlcMsat: incoming.amountMsat, channelUpdate };
  }
  // The outgoing channel sets the delta (BOLT 2, "Forwarding HTLCs").
  if (incoming.cltvExpiry < outgoing.cltvExpiry + policy.cltvExpiryDelta) {
    return { type: 'incorrect_cltv_expiry', cltvExpiry: outgoing.cltvExpiry, channelUpdate };
  }
  if (outgoing.cltvExpiry < blockHeight + MIN_OUTGOING_BLOCKS) return { type: 'expiry_too_soon', channelUpdate };
  if (channel.isDisabled || !channel.isUsable) return channelFailure(channelUpdate);
  if (incoming.cltvExpiry > blockHeight + MAX_HTLC_CLTV) return { type: 'expiry_too_far' };
  if (outgoing.amountMsat > policy.htlcMaximumMsat) return channelFailure(channelUpdate);
  return undefined;
}

/**
 * Returns the failure for an outgoing channel that does not take an HTLC now (BOLT 4, "Failure Messages"). It agrees
 * with the `channel_update` that goes with it.
 *
 * `channel_disabled` keeps payers off the channel for this payment only. Core Lightning reads
 * `temporary_channel_failure` as a lack of balance and remembers that for an hour, which is wrong for a peer that is
 * away for a moment. Yet an update that does not say "disabled" needs `temporary_channel_failure`: LDK before 0.0.124
 * takes the contradiction for a fault of the channel that leads to us, and never uses that channel again. An empty
 * update needs it too, since lnd cannot read any other failure without an update.
 */
export function channelFailure(channelUpdate: Uint8Array): FailureMessage {
  const gossip = channelUpdate.length === 0 ? undefined : decodeGossip(channelUpdate);
  const saysDisabled = gossip !== undefined && isGossip(gossip, 'channel_update') && isDisabled(gossip.message);
  return saysDisabled
    ? { type: 'channel_disabled', disabledFlags: 0, channelUpdate }
    : { type: 'temporary_channel_failure', channelUpdate };
}
