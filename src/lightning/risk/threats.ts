/** Classifies the ways in which a peer could steal the funds in a channel. */
import { htlcSums } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { dependsOnPeer } from '../../../machines/channel/lifecycle.ts';
import { minimumDepthFor, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import { maxOf, type Msat } from '../../../protocols/units.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { awaitsSplice } from '../channels/splicing/splice-exposure.ts';
import { dustLimitMsat, dustSide } from './dust.ts';

/**
 * The categories of money at risk. An amount that fits several categories belongs to the first.
 *
 * - `fundings`: funds that depend on a funding transaction that may confirm too late or never.
 * - `dust`: trimmed HTLCs, which a force close pays to miners.
 * - `splices`: HTLCs in a channel where a pinned splice could keep the commitment from confirming.
 * - `unverified`: HTLCs in a channel that we may not force close, since its stored state may be stale.
 * - `unbacked`: HTLCs that the wallet could not afford to enforce against a dishonest peer, or whose commitment the
 *   backend cannot relay.
 * - `purchases`: fees paid for channels that have not confirmed.
 * - `htlcs`: all other HTLCs. They can be lost only to pinning, replacement cycling or a fee spike, and count towards
 *   no limit.
 */
export const RISK_PARTS = ['fundings', 'dust', 'splices', 'unverified', 'unbacked', 'purchases', 'htlcs'] as const;
export type RiskPart = (typeof RISK_PARTS)[number];

/** The threats to a channel depend on these facts about the whole node. */
export interface Conditions {
  readonly height: number;
  readonly policy: ChannelPolicy;
  /** Returns whether the wallet could not afford to enforce a channel's HTLCs in the worst case. See `enforcement`. */
  readonly isUnbacked: (channelIndex: number) => boolean;
  /** See `UnverifiedChannels.isWaiting` (default: false). */
  readonly isUnverified?: ((channelIndex: number) => boolean) | undefined;
  /** See `canRelayCommitment` (default: true). */
  readonly canRelay?: ((data: ChannelData) => boolean) | undefined;
  /** Overrides whether one channel is being spliced, to compute the risk that a splice would add. */
  readonly assumed?: { readonly channelIndex: number; readonly isSplicing: boolean };
}

/**
 * Returns whether a channel is in use although its funding transaction is unconfirmed or replaced. A zero-conf channel
 * stays unsafe until it reaches our usual `minimum_depth`.
 */
function isFundingUnsafe(data: ChannelData, { height, policy }: Conditions): boolean {
  const { confirmation } = data;
  if (confirmation === undefined || dependsOnPeer(data)) return data.localReady && !data.isRecovered;
  if (data.isZeroConf !== true || data.formerFundings !== undefined) return false;
  return height - confirmation.blockHeight + 1 < minimumDepthFor(data.fundingSatoshis, policy);
}

/**
 * Returns whether the peer could void our balance by double-spending the funding transaction. That is impossible if all
 * inputs are ours.
 */
export const isBalanceAtRisk = (data: ChannelData, conditions: Conditions): boolean =>
  isFundingUnsafe(data, conditions) && (!data.isOpener || (data.dualFunding ?? data.formerFundings) !== undefined);

/**
 * Returns whether the owner accepted the risk of this unsafe funding transaction, by opening or selling the channel or
 * by allowing the peer. Just-in-time channels do not qualify, since any LSP can open them.
 */
export const isChosenFunding = (data: ChannelData, conditions: Conditions): boolean =>
  isFundingUnsafe(data, conditions) && data.isJit !== true;

/** Returns the risk category of the channel's non-dust HTLCs. */
function outputsPart(data: ChannelData, conditions: Conditions): RiskPart {
  if (isFundingUnsafe(data, conditions)) return 'fundings';
  const { assumed } = conditions;
  const isSplicing = assumed?.channelIndex === data.channelIndex ? assumed.isSplicing : awaitsSplice(data);
  if (isSplicing && data.fundingSpend === undefined) return 'splices';
  if (conditions.isUnverified?.(data.channelIndex) === true) return 'unverified';
  const isStranded = data.fundingSpend === undefined && conditions.canRelay?.(data) === false;
  return isStranded || conditions.isUnbacked(data.channelIndex) ? 'unbacked' : 'htlcs';
}

export function partOfHtlc(data: ChannelData, amountMsat: Msat, conditions: Conditions): RiskPart {
  const part = outputsPart(data, conditions);
  return part !== 'fundings' && amountMsat < dustLimitMsat(data) ? 'dust' : part;
}

/**
 * Returns a cheap upper bound on how much a channel counts towards the risk limits. Unbacked HTLCs are excluded. The
 * bound overestimates, since it includes HTLCs that we reject and counts a forward in both of its channels.
 */
export function limitedBoundMsat({ data, htlcs }: LiveChannel, conditions: Conditions): Msat {
  let boundMsat = isBalanceAtRisk(data, conditions) ? maxOf(data.toLocalMsat, 0n) : 0n;
  if (htlcs.size === 0) return boundMsat;
  const part = outputsPart(data, conditions);
  const isDustOnly = part === 'htlcs' || part === 'unbacked';
  for (const sums of htlcSums(data, htlcs, dustSide(data))) boundMsat += isDustOnly ? sums.dustMsat : sums.amountMsat;
  return boundMsat;
}
