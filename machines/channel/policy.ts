import { FLOOR_FEERATE_PER_KW } from '../../protocols/feerate.ts';
import type { Msat, Sat } from '../../protocols/units.ts';
import type { Depths } from '../onchain/output.ts';

/**
 * The operator's channel settings. They include the parameters that we send to peers, and our limits on the peers'
 * parameters. Each channel's state machine receives these settings at startup. Feerates are in sat per 1,000 weight
 * units.
 */
export interface ChannelPolicy extends Depths {
  /**
   * The version of Runnel's own channel rules, which apply wherever the BOLTs leave us a choice. Each journal records
   * the policy, including the edition, so that replaying an old journal reproduces the original decisions. A missing
   * value means edition 1.
   */
  readonly edition?: number;
  readonly dustLimitSatoshis: Sat;
  readonly htlcMinimumMsat: Msat;
  /** The maximum total value of the peer's in-flight HTLCs to us, in millionths of the capacity. */
  readonly maxHtlcValueInFlightPpm: bigint;
  /** The reserve that the peer must keep, in millionths of the capacity. */
  readonly reservePpm: bigint;
  readonly maxAcceptedHtlcs: number;
  /** See `SideParameters`. It may be set only if the peer has offered `option_htlc_output_limit`. */
  readonly maxHtlcOutputs?: number;
  /** If set, a new channel offers no more HTLCs at once than this, even if the peer would accept more. */
  readonly maxOfferedHtlcs?: number;
  /** The `to_self_delay` that we impose on the peer, in blocks. */
  readonly toSelfDelay: number;
  readonly minimumDepth: number;
  /** The following values limit what a peer may ask of us. */
  readonly maxDustLimitSatoshis: Sat;
  readonly maxToSelfDelay: number;
  readonly maxMinimumDepth: number;
  readonly minFundingSatoshis: Sat;
  readonly maxFundingSatoshis: Sat;
  readonly minFeeratePerKw: number;
  /** The hard limit on the commitment feerate. It applies even if our fee estimate is higher (see fee-exposure.ts). */
  readonly maxFeeratePerKw: number;
  readonly maxDustHtlcExposureMsat: Msat;
}

/** The current version of Runnel's channel rules. Running channels use it, and new journal entries record it. */
const CURRENT_EDITION = 6;

/** A channel of this size or more requires option_support_large_channel (BOLT 2, "The open_channel Message"). */
export const LARGE_CHANNEL_SATOSHIS: Sat = 2n ** 24n;
/**
 * The minimum number of confirmations for a large channel, the same as in lnd. We wait longer for a large channel
 * because an attacker gains more from a reorg that undoes the funding transaction.
 */
const LARGE_CHANNEL_DEPTH = 6;

export const defaultPolicy: ChannelPolicy = {
  edition: CURRENT_EDITION,
  dustLimitSatoshis: 354n,
  htlcMinimumMsat: 1n,
  maxHtlcValueInFlightPpm: 1_000_000n,
  reservePpm: 10_000n,
  maxAcceptedHtlcs: 483,
  toSelfDelay: 144,
  minimumDepth: 3,
  maxDustLimitSatoshis: 1_000n,
  maxToSelfDelay: 2_016,
  maxMinimumDepth: 144,
  minFundingSatoshis: 20_000n,
  maxFundingSatoshis: LARGE_CHANNEL_SATOSHIS - 1n,
  minFeeratePerKw: FLOOR_FEERATE_PER_KW,
  maxFeeratePerKw: 250_000,
  maxDustHtlcExposureMsat: 50_000_000n,
  reasonableDepth: 6,
  irrevocableDepth: 100,
};

/**
 * Returns whether the policy's `edition`, the version of Runnel's channel rules, is lower than `later`. This can be
 * true only while an old journal is replayed.
 */
export const isBeforeEdition = (later: number, { edition = 1 }: Pick<ChannelPolicy, 'edition'>): boolean =>
  edition < later;

/**
 * Returns whether the policy uses the first version of Runnel's channel rules. This can be true only while an old
 * journal is replayed.
 */
export const isFirstEdition = ({ edition = 1 }: Pick<ChannelPolicy, 'edition'>): boolean => edition === 1;

/**
 * Returns the reserve that we ask of the peer. BOLT 2 suggests 1% of the channel. The reserve must not be below either
 * side's dust limit.
 */
export function channelReserve(fundingSatoshis: Sat, policy: ChannelPolicy): Sat {
  const suggested = (fundingSatoshis * policy.reservePpm) / 1_000_000n;
  const floor =
    policy.maxDustLimitSatoshis > policy.dustLimitSatoshis ? policy.maxDustLimitSatoshis : policy.dustLimitSatoshis;
  return suggested > floor ? suggested : floor;
}

/** Returns the `minimum_depth` that we require when a peer opens a channel of this size. */
export const minimumDepthFor = (fundingSatoshis: Sat, { minimumDepth }: ChannelPolicy): number =>
  fundingSatoshis < LARGE_CHANNEL_SATOSHIS ? minimumDepth : Math.max(minimumDepth, LARGE_CHANNEL_DEPTH);
