/** Says how a peer could take the money that is in one of its channels. */
import { htlcSums } from '../../../machines/channel/commitments/balances.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { dependsOnPeer } from '../../../machines/channel/lifecycle.ts';
import { minimumDepthFor, type ChannelPolicy } from '../../../machines/channel/policy.ts';
import { maxOf, type Msat } from '../../../protocols/units.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { awaitsSplice } from '../channels/splicing/splice-exposure.ts';
import { dustLimitMsat, dustSide } from './dust.ts';

/**
 * The parts of the money at risk. An amount that fits several belongs to the first.
 * - `fundings` depends on a funding that may never confirm, or too late.
 * - `dust` is in HTLCs without an output, which a force close gives to the miners.
 * - `splices` is in HTLCs of a channel whose commitment a pinned splice can keep out of the blocks.
 * - `unverified` is in HTLCs of a channel whose commitment the node may withhold, since its stored state may be stale.
 * - `unbacked` is in HTLCs that the wallet could not enforce against a dishonest peer, or whose commitment the backend cannot relay.
 * - `purchases` was paid for channels that have not confirmed.
 * - `htlcs` is in all other HTLCs. Only pinning, replacement cycling or a fee spike takes these, and no limit counts them.
 */
export const RISK_PARTS = ['fundings', 'dust', 'splices', 'unverified', 'unbacked', 'purchases', 'htlcs'] as const;
export type RiskPart = (typeof RISK_PARTS)[number];

/** The threats to a channel depend on these facts about the whole node. */
export interface Conditions {
  readonly height: number;
  readonly policy: ChannelPolicy;
  /** Tells whether the wallet could not enforce a channel's HTLCs after the peer's worst move: see `enforcement`. */
  readonly isUnbacked: (channelIndex: number) => boolean;
  /** See `Doubts.isWaiting` (default: no channel is). */
  readonly isUnverified?: ((channelIndex: number) => boolean) | undefined;
  /** See `canRelayCommitment` (default: it can). */
  readonly canRelay?: ((data: ChannelData) => boolean) | undefined;
  /** The channel with this index counts as being spliced, or as not, whatever its row says. */
  readonly assumed?: { readonly channelIndex: number; readonly isSplicing: boolean };
}

/**
 * Tells whether a channel has been used, and its funding is unconfirmed or replaced. The funding of a zero-conf channel
 * must also have the depth that this node asks of any other.
 */
function isFundingUnsafe(data: ChannelData, { height, policy }: Conditions): boolean {
  const { confirmation } = data;
  if (confirmation === undefined || dependsOnPeer(data)) return data.localReady && !data.isRecovered;
  if (data.isZeroConf !== true || data.formerFundings !== undefined) return false;
  return height - confirmation.blockHeight + 1 < minimumDepthFor(data.fundingSatoshis, policy);
}

/** Tells whether the peer could undo the funding, and with it our balance. It cannot undo a funding of our wallet alone. */
export const isBalanceAtRisk = (data: ChannelData, conditions: Conditions): boolean =>
  isFundingUnsafe(data, conditions) && (!data.isOpener || (data.dualFunding ?? data.formerFundings) !== undefined);

/** The owner opens or sells zero-conf channels and names the peers that may. Any provider opens one just in time. */
export const isChosenFunding = (data: ChannelData, conditions: Conditions): boolean =>
  isFundingUnsafe(data, conditions) && data.isJit !== true;

/** Returns the part for the channel's HTLCs above dust. */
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
 * Returns an upper bound of what the limits count in a channel beside unbacked HTLCs, without a look at single HTLCs. It
 * includes the HTLCs that this node refuses, and a forward is in the bounds of both its channels.
 */
export function limitedBoundMsat({ data, htlcs }: LiveChannel, conditions: Conditions): Msat {
  let boundMsat = isBalanceAtRisk(data, conditions) ? maxOf(data.toLocalMsat, 0n) : 0n;
  if (htlcs.size === 0) return boundMsat;
  const part = outputsPart(data, conditions);
  const isDustOnly = part === 'htlcs' || part === 'unbacked';
  for (const sums of htlcSums(data, htlcs, dustSide(data))) boundMsat += isDustOnly ? sums.dustMsat : sums.amountMsat;
  return boundMsat;
}
