import { isDisabled } from '../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip } from '../../protocols/gossip/gossip-message.ts';
import type { FailureMessage } from '../../protocols/onion/failures.ts';
import type { Msat } from '../../protocols/units.ts';
import { relayedMsat } from './blinded-relay.ts';

/** Our fees and limits for forwarding over one channel, as advertised in `channel_update`. */
export interface ForwardingPolicy {
  readonly feeBaseMsat: number;
  readonly feeProportionalMillionths: number;
  readonly cltvExpiryDelta: number;
  readonly htlcMinimumMsat: Msat;
  readonly htlcMaximumMsat: Msat;
}

export type Fees = Pick<ForwardingPolicy, 'feeBaseMsat' | 'feeProportionalMillionths'>;

/** The current state of the outgoing channel of a forward. */
export interface OutgoingChannel {
  readonly channelIndex: number;
  readonly policy: ForwardingPolicy;
  /** Recently replaced fees. They are still accepted, since payers may not know the new fees yet. */
  readonly olderFees: readonly Fees[];
  /** Our `channel_update` marks the channel as disabled. */
  readonly isDisabled: boolean;
  /** The peer is connected, and the channel is in normal operation. */
  readonly isUsable: boolean;
  /**
   * Our `channel_update` for failure messages, with the short channel id that the onion used. Empty if no update may be
   * revealed.
   */
  readonly channelUpdate: Uint8Array;
}

/** The amount and expiry of an incoming or outgoing HTLC. */
export interface HtlcTerms {
  readonly amountMsat: Msat;
  readonly cltvExpiry: number;
}

/** An HTLC may lock funds for at most this many blocks (BOLT 4, "`max_htlc_cltv` Selection"). */
export const MAX_HTLC_CLTV = 2016;

/**
 * The minimum number of blocks until an outgoing HTLC expires. If the peer goes offline until after the expiry, we must
 * force close, although we do not lose the amount (BOLT 2, "`cltv_expiry_delta` Selection"). The minimum is low because
 * invoices may ask for only 9 blocks, and we may be 3 blocks ahead of the payer. The next node enforces its own
 * minimum.
 */
export const MIN_OUTGOING_BLOCKS = 6;

/**
 * This is `3R+2G+2S` of BOLT 2, "`cltv_expiry_delta` Selection". With fewer blocks between the two HTLCs of a forward,
 * this node can lose the amount in the worst case. R = 6 is the depth at which we fail the upstream HTLC after an
 * on-chain timeout; G = 2 blocks are the peer's grace period; S = 12 blocks may pass until a transaction confirms.
 */
export const SAFE_CLTV_EXPIRY_DELTA = 3 * 6 + 2 * 2 + 2 * 12;

/**
 * We fail an incoming HTLC this number of blocks before it expires, even if the outgoing HTLC is still unresolved on
 * chain. That leaves time to remove the incoming HTLC, and keeps its channel open. Waiting longer may not help: if the
 * outgoing HTLC is worth less than the fee to claim it, its output may never be spent.
 */
export const GIVE_UP_BLOCKS = 3;

/** Returns the fee for forwarding an amount (BOLT 7, "HTLC Fees"). */
export function forwardingFeeMsat(amountToForwardMsat: Msat, fees: Fees): Msat {
  return BigInt(fees.feeBaseMsat) + (amountToForwardMsat * BigInt(fees.feeProportionalMillionths)) / 1_000_000n;
}

/**
 * Returns whether the HTLC pays the current fee or a recently replaced one (BOLT 7, "HTLC Fees"). Blinded forwards use
 * their own formula, which rounds the outgoing amount up and can leave the fee 1 msat short.
 */
const paysFee = (incoming: HtlcTerms, outgoing: HtlcTerms, channel: OutgoingChannel, isBlinded: boolean): boolean =>
  [channel.policy, ...channel.olderFees].some((fees) =>
    isBlinded
      ? relayedMsat(incoming.amountMsat, fees) >= outgoing.amountMsat
      : incoming.amountMsat >= outgoing.amountMsat + forwardingFeeMsat(outgoing.amountMsat, fees),
  );

/**
 * Returns why an HTLC cannot be forwarded, or undefined. It checks what BOLT 4, "Failure Messages", asks of a
 * forwarding node, in the order of that list. The outgoing channel checks its own limits later, when it offers the
 * HTLC. Those include its balance and its HTLCs in flight.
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
 * Returns the failure for an outgoing channel that cannot accept an HTLC now (BOLT 4, "Failure Messages").
 *
 * If our `channel_update` marks the channel as disabled, we use `channel_disabled`, which affects only this payment.
 * Core Lightning would treat `temporary_channel_failure` as a lack of balance for an hour, even if the peer is only
 * briefly offline.
 *
 * Otherwise we must use `temporary_channel_failure`. If `channel_disabled` comes with an enabled update, LDK before
 * 0.0.124 permanently avoids the channel that leads to us. And lnd cannot parse any other failure with an empty update.
 */
export function channelFailure(channelUpdate: Uint8Array): FailureMessage {
  const gossip = channelUpdate.length === 0 ? undefined : decodeGossip(channelUpdate);
  const saysDisabled = gossip !== undefined && isGossip(gossip, 'channel_update') && isDisabled(gossip.message);
  return saysDisabled
    ? { type: 'channel_disabled', disabledFlags: 0, channelUpdate }
    : { type: 'temporary_channel_failure', channelUpdate };
}
