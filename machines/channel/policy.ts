import { FLOOR_FEERATE_PER_KW } from '../../protocols/feerate.ts';
import type { Msat, Sat } from '../../protocols/units.ts';
import type { Depths } from '../onchain/output.ts';

/**
 * The operator's channel settings: the parameters that we send, and the limits on what we accept from peers. Each
 * channel's state machine receives them when it starts. Feerates are in sat per 1,000 weight units.
 */
export interface ChannelPolicy extends Depths {
  /**
   * The version of Runnel's rules for the choices that the BOLTs leave open. A journal records the policy under which
   * it was written, so that a replay makes the same decisions. A missing value means edition 1.
   */
  readonly edition?: number;
  readonly dustLimitSatoshis: Sat;
  readonly htlcMinimumMsat: Msat;
  /** The maximum that the peer may have in flight to us, in millionths of the capacity. */
  readonly maxHtlcValueInFlightPpm: bigint;
  /** The reserve that the peer must keep, in millionths of the capacity. */
  readonly reservePpm: bigint;
  readonly maxAcceptedHtlcs: number;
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
  /** The hard limit on the commitment feerate, however high our fee estimate is (see fee-exposure.ts). */
  readonly maxFeeratePerKw: number;
  readonly maxDustHtlcExposureMsat: Msat;
}

/** The rule edition that running channels use, and that new journal entries record. */
const CURRENT_EDITION = 5;

/**
 * A channel of this size or more is large, and needs option_support_large_channel (BOLT 2, "The open_channel Message").
 */
export const LARGE_CHANNEL_SATOSHIS: Sat = 2n ** 24n;
/**
 * A large channel waits for more confirmations, since an attacker gains more by undoing it in a reorg. lnd requires the
 * same number.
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
 * Returns whether the policy's rule edition is older than `later`, which happens only when an old journal is replayed.
 */
export const isBeforeEdition = (later: number, { edition = 1 }: Pick<ChannelPolicy, 'edition'>): boolean =>
  edition < later;

/** Returns whether the policy has rule edition 1, which happens only when an old journal is replayed. */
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

/** Returns the confirmations that we ask of a channel that the peer opens. */
export const minimumDepthFor = (fundingSatoshis: Sat, { minimumDepth }: ChannelPolicy): number =>
  fundingSatoshis < LARGE_CHANNEL_SATOSHIS ? minimumDepth : Math.max(minimumDepth, LARGE_CHANNEL_DEPTH);
