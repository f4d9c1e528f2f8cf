import { FLOOR_FEERATE_PER_KW } from '../../protocols/feerate.ts';
import type { Msat, Sat } from '../../protocols/units.ts';
import type { Depths } from '../onchain/output.ts';

/**
 * The policy says what this node asks of a channel and what it accepts. Its operator chooses it, and each channel's
 * machine gets it at its start. Amounts carry their unit; feerates are sat per 1,000 weight units.
 */
export interface ChannelPolicy extends Depths {
  /**
   * The BOLTs leave some choices to a node, and each edition of the rules decides them in its own way. A journal
   * carries the policy under which it was written, so that a replay decides as the node did then. A journal without
   * this field is of the first edition.
   */
  readonly edition?: number;
  readonly dustLimitSatoshis: Sat;
  readonly htlcMinimumMsat: Msat;
  /** The peer may have this much in flight to us, in millionths of the capacity. */
  readonly maxHtlcValueInFlightPpm: bigint;
  /** The peer must keep this much, in millionths of the capacity. */
  readonly reservePpm: bigint;
  readonly maxAcceptedHtlcs: number;
  /** The peer's own outputs must have this delay, in blocks. */
  readonly toSelfDelay: number;
  readonly minimumDepth: number;
  /** The following values limit what a peer may ask of us. */
  readonly maxDustLimitSatoshis: Sat;
  readonly maxToSelfDelay: number;
  readonly maxMinimumDepth: number;
  readonly minFundingSatoshis: Sat;
  readonly maxFundingSatoshis: Sat;
  readonly minFeeratePerKw: number;
  /** No estimate lifts the feerate of a commitment above this (see fee-exposure.ts). */
  readonly maxFeeratePerKw: number;
  readonly maxDustHtlcExposureMsat: Msat;
}

/** Channels live under this edition of the rules, and new journal entries are written under it. */
const CURRENT_EDITION = 5;

/**
 * A channel of this size or more is large, and needs option_support_large_channel (BOLT 2, "The open_channel Message").
 */
export const LARGE_CHANNEL_SATOSHIS: Sat = 2n ** 24n;
/** A reorg that undoes a large channel gains more, so such a channel waits for more blocks. lnd asks for the same. */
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

/** Tells whether a replay must decide by rules that are older than this edition. */
export const isBeforeEdition = (later: number, { edition = 1 }: Pick<ChannelPolicy, 'edition'>): boolean =>
  edition < later;

/** Tells whether a replay must decide by the first edition of the rules. */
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
