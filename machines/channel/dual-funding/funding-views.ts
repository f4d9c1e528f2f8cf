/**
 * Until a dual-funded channel is ready, any of its signed RBF attempts may confirm. The main fields of `ChannelData`
 * nevertheless describe just one attempt, so that other code can assume a single funding transaction. If an attempt has
 * confirmed, the fields describe that attempt. Otherwise they describe the last attempt that we signed.
 */
import { maxOf, minOf, toMsat, type Sat } from '../../../protocols/units.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import { negotiated } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { minimumDepthFor, type ChannelPolicy } from '../policy.ts';
import { attemptsOf, hasSigned, isDualFundingPending } from '../splice/attempts.ts';
import { capacityAfter, feeOf, onSplice, reserveFor } from '../splice/funding-views.ts';
import type { Splice } from '../splice/splice-data.ts';

/**
 * Returns the channel data as it would be if `attempt` were the funding transaction. `attempt` is either a splice or a
 * dual-funding attempt.
 */
export const onAttempt = (data: ChannelData, attempt: Splice): NegotiatedChannel =>
  isDualFundingPending(data) ? { ...negotiated(data), ...fundedBy(data, attempt) } : onSplice(data, attempt);

/** Returns the changes to `data` that make the dual-funding `attempt` the channel's funding transaction. */
export function fundedBy(data: ChannelData, attempt: Splice) {
  const channel = negotiated(data);
  const { local, remote } = channel;
  const { funding, contribution, remoteContributionSat, localSignatures } = attempt;
  const fundingSatoshis = capacityAfter(data, attempt);
  // The channel reserve is at least 1% of the capacity and at least "the dust limit"
  // (BOLT 2, "The open_channel2 Message"). The specification does not say whose dust limit applies. For the reserve
  // that the peer must keep, we use the lower of the two dust limits. For the reserve that we must keep, we use the
  // higher limit.
  const demandedSat = maxOf(fundingSatoshis / 100n, minOf(local.dustLimitSatoshis, remote.dustLimitSatoshis));
  return {
    funding,
    fundingSatoshis,
    localSignatures,
    toLocalMsat: toMsat(contribution.amountSat),
    toRemoteMsat: toMsat(remoteContributionSat),
    local: { ...local, channelReserveSatoshis: demandedSat },
    remote: { ...remote, channelReserveSatoshis: reserveFor(fundingSatoshis, channel) },
    dualFunding: { localContributionSat: contribution.amountSat, localFeeSat: feeOf(contribution) },
  } satisfies Partial<ChannelData>;
}

/**
 * Returns how many confirmations we require for a dual-funded channel. We apply our policy's minimum even if we are the
 * opener, because the peer can invalidate the funding transaction by double-spending its own inputs.
 */
export const depthFor = ({ minimumDepth }: ChannelData, capacitySat: Sat, policy: ChannelPolicy): number =>
  Math.max(minimumDepth, minimumDepthFor(capacitySat, policy));

/**
 * Returns the dual-funding attempts that we have signed. These are the only attempts that can spend our inputs on
 * chain.
 */
export const signedOpenings = (data: ChannelData): Splice[] =>
  isDualFundingPending(data) ? attemptsOf(data).filter(hasSigned) : [];

/** Returns the script of the funding output, which is the same for all RBF attempts. */
export const fundingScriptOf = ({ local, remote }: Pick<NegotiatedChannel, 'local' | 'remote'>): Uint8Array =>
  fundingOutput(local.fundingPubkey, remote.fundingPubkey).scriptPubkey;

/**
 * Returns one copy of the channel data for each dual-funding attempt, including unsigned attempts. Each copy describes
 * the channel as if that attempt were the funding transaction.
 */
export const onEachOpening = (data: ChannelData): NegotiatedChannel[] =>
  (data.openingAttempts ?? []).map((attempt) => onAttempt(data, attempt));

/** Returns each side's contribution to the original funding transaction, ignoring `push_msat`. */
export function firstContributions(data: ChannelData): { readonly localSat: Sat; readonly remoteSat: Sat } {
  const capacitySat = data.formerFundings?.[0]?.fundingSatoshis ?? data.fundingSatoshis;
  const localSat = data.dualFunding?.localContributionSat ?? (data.isOpener ? capacitySat : 0n);
  return { localSat, remoteSat: capacitySat - localSat };
}

/** Returns whether we contributed funds to the channel's original funding transaction. */
export const hasOwnFunds = ({ isOpener, dualFunding }: Pick<ChannelData, 'isOpener' | 'dualFunding'>): boolean =>
  isOpener || (dualFunding?.localContributionSat ?? 0n) > 0n;
