/** Classifies the ways in which a peer could steal the funds in a channel. */
import { htlcSums } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { dependsOnPeer } from '../../../machines/channel/lifecycle.ts';
import { defaultPolicy, minimumDepthFor, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import { maxOf, type Msat } from '../../../protocols/units.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { awaitsSplice } from '../channels/splicing/splice-exposure.ts';
import { dustLimitMsat, dustSide } from './dust.ts';

/**
 * The categories of money at risk. If an amount fits several categories, the first matching category applies.
 *
 * - `fundings`: funds in a channel whose funding transaction may confirm too late or never.
 * - `dust`: trimmed HTLCs. In a force close, their value goes to miners.
 * - `splices`: HTLCs in a channel with a pending splice. Pinning the splice could keep the commitment from confirming.
 * - `unverified`: HTLCs in a channel whose stored state may be stale. We must not force close such a channel.
 * - `unbacked`: HTLCs that we could not enforce against a dishonest peer. Either our wallet cannot afford the fees, or
 *   our chain backend cannot relay the commitment.
 * - `purchases`: fees that we have paid for channels that are still unconfirmed.
 * - `htlcs`: all other HTLCs. We can lose them only to pinning, replacement cycling or a fee spike. They do not count
 *   towards any limit.
 */
export const RISK_PARTS = ['fundings', 'dust', 'splices', 'unverified', 'unbacked', 'purchases', 'htlcs'] as const;
export type RiskPart = (typeof RISK_PARTS)[number];

/** The node-wide state that we need to classify the risks in a channel. */
export interface Conditions {
  readonly height: number;
  readonly policy: ChannelPolicy;
  /**
   * Returns true if, in the worst case, our wallet could not pay the on-chain fees to enforce this channel's HTLCs. See
   * `enforcement`.
   */
  readonly isUnbacked: (channelIndex: number) => boolean;
  /**
   * Returns true if a channel's stored state may be stale and the peer has not verified that state yet (see
   * `UnverifiedChannels.isWaiting`). If this callback is omitted, all channels count as verified.
   */
  readonly isUnverified?: ((channelIndex: number) => boolean) | undefined;
  /**
   * Returns whether our chain backend can relay a channel's commitment (see `canRelayCommitment`). If this callback is
   * omitted, we assume that every commitment can be relayed.
   */
  readonly canRelay?: ((data: ChannelData) => boolean) | undefined;
  /**
   * Overrides whether the channel `channelIndex` counts as having a pending splice. We use the override to compute how
   * much risk a splice would add.
   */
  readonly assumed?: { readonly channelIndex: number; readonly isSplicing: boolean };
}

/**
 * Returns true if the channel is in use while its funding transaction is unsafe. The funding transaction is unsafe if
 * it is unconfirmed or was replaced in a reorg. For a zero-conf channel, the transaction remains unsafe until it
 * reaches our usual `minimum_depth`.
 */
function isFundingUnsafe(data: ChannelData, { height, policy }: Conditions): boolean {
  const { confirmation } = data;
  if (confirmation === undefined || dependsOnPeer(data)) return data.localReady && !data.isRecovered;
  if (data.isZeroConf !== true || data.formerFundings !== undefined) return false;
  return height - confirmation.blockHeight + 1 < minimumDepthFor(data.fundingSatoshis, policy);
}

/**
 * Returns whether the peer could wipe out our balance by double-spending an input of the funding transaction. The peer
 * cannot do so if all inputs are ours.
 */
export const isBalanceAtRisk = (data: ChannelData, conditions: Conditions): boolean =>
  isFundingUnsafe(data, conditions) && (!data.isOpener || (data.dualFunding ?? data.formerFundings) !== undefined);

/** Returns false if the channel has no money at risk, whatever the conditions. Most of a hub's channels have none. */
export const mayBeAtRisk = ({ data, htlcs }: LiveChannel): boolean =>
  htlcs.size > 0 || isBalanceAtRisk(data, { height: -Infinity, policy: defaultPolicy, isUnbacked: () => false });

/**
 * Returns true if the channel's funding transaction is unsafe (see `isFundingUnsafe`) and the node's owner has accepted
 * that risk. The owner accepts the risk by opening or selling the channel, or by allowing zero-conf channels from the
 * peer. The risk of a just-in-time channel never counts as accepted, since any LSP can open such a channel to us.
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
 * Returns an upper bound on the channel's amount at risk, for comparison with the risk limits. Unbacked HTLCs, which we
 * could not enforce on chain, are excluded. The bound is cheap to compute, but may be too high for two reasons:
 * - It includes HTLCs that we reject.
 * - A forwarded payment is counted twice: in the incoming channel and in the outgoing channel.
 */
export function limitedBoundMsat({ data, htlcs }: LiveChannel, conditions: Conditions): Msat {
  let boundMsat = isBalanceAtRisk(data, conditions) ? maxOf(data.toLocalMsat, 0n) : 0n;
  if (htlcs.size === 0) return boundMsat;
  const part = outputsPart(data, conditions);
  const isDustOnly = part === 'htlcs' || part === 'unbacked';
  for (const sums of htlcSums(data, htlcs, dustSide(data))) boundMsat += isDustOnly ? sums.dustMsat : sums.amountMsat;
  return boundMsat;
}
