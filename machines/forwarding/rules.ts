import { isDisabled } from '../../protocols/gossip/channel-update.ts';
import { decodeGossip, isGossip } from '../../protocols/gossip/gossip-message.ts';
import { NO_INBOUND_FEE, totalFeeMsat, type InboundFee } from '../../protocols/gossip/inbound-fee.ts';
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
  /** Fees that we advertised until recently. We still accept them, since payers may not know the new fees yet. */
  readonly olderFees: readonly Fees[];
  /** The discounts that the forward may claim: the present and the recent ones of its incoming channel. */
  readonly inboundFees?: readonly InboundFee[] | undefined;
  /** The channel is not in normal operation, so our `channel_update` marks it as disabled. */
  readonly isDisabled: boolean;
  /** The owner has switched forwarding off. */
  readonly isSwitchedOff?: boolean | undefined;
  /** The peer is connected, and the channel is in normal operation. */
  readonly isUsable: boolean;
  /**
   * The `channel_update` to include in failure messages. The update uses the same short channel id as the onion. The
   * array is empty if we must not reveal an update.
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
 * We forward an HTLC only if the outgoing HTLC has at least this many blocks left until it expires. A short expiry does
 * not put the amount at risk. It does risk a force close, because we must go on chain if the peer stays offline past
 * the expiry (BOLT 2, "`cltv_expiry_delta` Selection").
 *
 * The minimum is low because an invoice may ask for a final CLTV delta of only 9 blocks, and our chain tip may be 3
 * blocks ahead of the payer's. The next node enforces its own minimum.
 */
export const MIN_OUTGOING_BLOCKS = 6;

/**
 * The smallest safe CLTV delta: `3R+2G+2S` from BOLT 2, "`cltv_expiry_delta` Selection". With a smaller delta, we can
 * lose the forwarded amount in the worst case.
 * - R = 6: how many confirmations an on-chain timeout needs before we fail the upstream HTLC.
 * - G = 2: the peer's grace period, in blocks.
 * - S = 12: the number of blocks that a transaction may take to confirm.
 */
export const SAFE_CLTV_EXPIRY_DELTA = 3 * 6 + 2 * 2 + 2 * 12;

/**
 * We fail an incoming HTLC this many blocks before it expires, even if the outgoing HTLC is still unresolved on chain.
 * This margin leaves enough time to remove the incoming HTLC without a force close. Waiting longer may be futile: if
 * the outgoing HTLC's output is not worth sweeping, it may never be spent.
 */
export const GIVE_UP_BLOCKS = 3;

/** Returns the fee for forwarding an amount (BOLT 7, "HTLC Fees"). */
export function forwardingFeeMsat(amountToForwardMsat: Msat, fees: Fees): Msat {
  return BigInt(fees.feeBaseMsat) + (amountToForwardMsat * BigInt(fees.feeProportionalMillionths)) / 1_000_000n;
}

/**
 * Returns true if the HTLC pays our current fee, or a fee that we advertised until recently (BOLT 7, "HTLC Fees").
 * Blinded forwards need a separate check. Their outgoing amount is rounded up, so their fee can be 1 msat lower than
 * the usual formula requires. No discount lets more go out than came in, since `totalFeeMsat` is never negative.
 */
const paysFee = (incoming: HtlcTerms, outgoing: HtlcTerms, channel: OutgoingChannel, isBlinded: boolean): boolean =>
  [channel.policy, ...channel.olderFees].some((fees) => {
    if (isBlinded && relayedMsat(incoming.amountMsat, fees) >= outgoing.amountMsat) return true;
    const { amountMsat } = outgoing;
    const outboundMsat = forwardingFeeMsat(amountMsat, fees);
    return [NO_INBOUND_FEE, ...(channel.inboundFees ?? [])].some(
      (inbound) => incoming.amountMsat >= amountMsat + totalFeeMsat(amountMsat, outboundMsat, inbound),
    );
  });

/**
 * Returns why an HTLC cannot be forwarded, or undefined. Runs the checks for a forwarding node from
 * BOLT 4, "Failure Messages", in the order listed there. The outgoing channel checks its balance, in-flight limits and
 * other limits later, when it offers the HTLC.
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
  // The `cltv_expiry_delta` of the outgoing channel applies (BOLT 2, "Forwarding HTLCs").
  if (incoming.cltvExpiry < outgoing.cltvExpiry + policy.cltvExpiryDelta) {
    return { type: 'incorrect_cltv_expiry', cltvExpiry: outgoing.cltvExpiry, channelUpdate };
  }
  if (outgoing.cltvExpiry < blockHeight + MIN_OUTGOING_BLOCKS) return { type: 'expiry_too_soon', channelUpdate };
  if (channel.isDisabled || channel.isSwitchedOff === true || !channel.isUsable) return channelFailure(channelUpdate);
  if (incoming.cltvExpiry > blockHeight + MAX_HTLC_CLTV) return { type: 'expiry_too_far' };
  if (outgoing.amountMsat > policy.htlcMaximumMsat) return channelFailure(channelUpdate);
  return undefined;
}

/**
 * Returns the failure for an outgoing channel that cannot accept an HTLC now (BOLT 4, "Failure Messages"). The failure
 * depends on our `channelUpdate`:
 * - If the update marks the channel as disabled, we return `channel_disabled`, which affects only the current payment.
 *   With `temporary_channel_failure`, a Core Lightning payer would assume for an hour that the channel lacks balance,
 *   even if our peer is only briefly offline.
 * - If the update marks the channel as enabled, we must return `temporary_channel_failure`. If we sent such an update
 *   in `channel_disabled`, LDK before 0.0.124 would permanently avoid the incoming channel.
 * - If the update is empty, we must also return `temporary_channel_failure`. lnd cannot parse an empty update in any
 *   other failure.
 */
export function channelFailure(channelUpdate: Uint8Array): FailureMessage {
  const gossip = channelUpdate.length === 0 ? undefined : decodeGossip(channelUpdate);
  const saysDisabled = gossip !== undefined && isGossip(gossip, 'channel_update') && isDisabled(gossip.message);
  return saysDisabled
    ? { type: 'channel_disabled', disabledFlags: 0, channelUpdate }
    : { type: 'temporary_channel_failure', channelUpdate };
}
