/**
 * Until a dual-funded channel is ready, any of its signed RBF attempts may confirm. The main fields of `ChannelData`
 * describe the confirmed attempt, or else the last one that we signed. Other code can therefore assume a single funding
 * transaction.
 */
import { maxOf, minOf, toMsat, type Sat } from '../../../protocols/units.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import { negotiated } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { minimumDepthFor, type ChannelPolicy } from '../policy.ts';
import { attemptsOf, hasSigned, isDualFundingPending } from '../splice/attempts.ts';
import { capacityAfter, feeOf, onSplice, reserveFor } from '../splice/funding-views.ts';
import type { Splice } from '../splice/splice-data.ts';

/** Returns the channel as it would be if this splice or dual-funding attempt were its funding transaction. */
export const onAttempt = (data: ChannelData, attempt: Splice): NegotiatedChannel =>
  isDualFundingPending(data) ? { ...negotiated(data), ...fundedBy(data, attempt) } : onSplice(data, attempt);

/** Returns the data update that makes this dual-funding attempt the channel's funding transaction. */
export function fundedBy(data: ChannelData, attempt: Splice) {
  const channel = negotiated(data);
  const { local, remote } = channel;
  const { funding, contribution, remoteContributionSat, localSignatures } = attempt;
  const fundingSatoshis = capacityAfter(data, attempt);
  // The reserve is at least 1% of the capacity and at least "the dust limit" (BOLT 2, "The open_channel2 Message"). The
  // specification does not say whose dust limit, so we use the lower limit for the peer's reserve and the higher limit
  // for ours.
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
 * The peer can double-spend its inputs, so even as the opener we wait for the confirmations that our policy requires.
 */
export const depthFor = ({ minimumDepth }: ChannelData, capacitySat: Sat, policy: ChannelPolicy): number =>
  Math.max(minimumDepth, minimumDepthFor(capacitySat, policy));

/**
 * Returns the dual-funding attempts that we have signed. An attempt that spends our inputs cannot confirm without our
 * signatures.
 */
export const signedOpenings = (data: ChannelData): Splice[] =>
  isDualFundingPending(data) ? attemptsOf(data).filter(hasSigned) : [];

/** Returns the script of the funding output, which is the same for all RBF attempts. */
export const fundingScriptOf = ({ local, remote }: Pick<NegotiatedChannel, 'local' | 'remote'>): Uint8Array =>
  fundingOutput(local.fundingPubkey, remote.fundingPubkey).scriptPubkey;

/** Returns one view of the channel for each dual-funding attempt, signed or not. */
export const onEachOpening = (data: ChannelData): NegotiatedChannel[] =>
  (data.openingAttempts ?? []).map((attempt) => onAttempt(data, attempt));

/** Returns each side's contribution to the original funding transaction, ignoring `push_msat`. */
export function firstContributions(data: ChannelData): { readonly localSat: Sat; readonly remoteSat: Sat } {
  const capacitySat = data.formerFundings?.[0]?.fundingSatoshis ?? data.fundingSatoshis;
  const localSat = data.dualFunding?.localContributionSat ?? (data.isOpener ? capacitySat : 0n);
  return { localSat, remoteSat: capacitySat - localSat };
}

/** Returns whether this node has put money into the transaction that opens the channel. */
export const hasOwnFunds = ({ isOpener, dualFunding }: Pick<ChannelData, 'isOpener' | 'dualFunding'>): boolean =>
  isOpener || (dualFunding?.localContributionSat ?? 0n) > 0n;
