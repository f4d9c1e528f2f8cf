/**
 * Until a dual-funded channel is ready, any of its signed attempts may confirm. The row describes one of them: the one
 * that a block holds, or else the last that this node has signed. So all else works as it does with one funding.
 */
import { maxOf, minOf, toMsat, type Sat } from '../../../protocols/units.ts';
import { fundingOutput } from '../../commitment/funding.ts';
import { negotiated } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { minimumDepthFor, type ChannelPolicy } from '../policy.ts';
import { attemptsOf, hasSigned, isOpeningTogether } from '../splice/attempts.ts';
import { capacityAfter, feeOf, onSplice, reserveFor } from '../splice/fundings.ts';
import type { Splice } from '../splice/splice-data.ts';

/** Returns the channel as it would be on a splice, or on one of the transactions that may open it. */
export const onAttempt = (data: ChannelData, attempt: Splice): NegotiatedChannel =>
  isOpeningTogether(data) ? { ...negotiated(data), ...fundedBy(data, attempt) } : onSplice(data, attempt);

/** Returns the change of a row that describes this attempt to open the channel. */
export function fundedBy(data: ChannelData, attempt: Splice) {
  const channel = negotiated(data);
  const { local, remote } = channel;
  const { funding, contribution, remoteContributionSat, localSignatures } = attempt;
  const fundingSatoshis = capacityAfter(data, attempt);
  // The reserve is 1% of the capacity or "the dust limit" (BOLT 2, "The open_channel2 Message"), which does not say
  // whose. So this node demands the lower one, and keeps the higher.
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

/** The peer can spend its coins otherwise, so the opener too waits for as many blocks as its own policy asks. */
export const depthFor = ({ minimumDepth }: ChannelData, capacitySat: Sat, policy: ChannelPolicy): number =>
  Math.max(minimumDepth, minimumDepthFor(capacitySat, policy));

/** Returns the transactions that may open the channel. Without our signatures, none that has coins of ours can. */
export const signedOpenings = (data: ChannelData): Splice[] =>
  isOpeningTogether(data) ? attemptsOf(data).filter(hasSigned) : [];

/** All attempts to open a channel pay to this script. */
export const fundingScriptOf = ({ local, remote }: Pick<NegotiatedChannel, 'local' | 'remote'>): Uint8Array =>
  fundingOutput(local.fundingPubkey, remote.fundingPubkey).scriptPubkey;

/** Returns the channel on each transaction that may open it, signed or not. */
export const onEachOpening = (data: ChannelData): NegotiatedChannel[] =>
  (data.openingAttempts ?? []).map((attempt) => onAttempt(data, attempt));

/** Returns what each side has put into the transaction that opened the channel. A push does not count. */
export function firstContributions(data: ChannelData): { readonly localSat: Sat; readonly remoteSat: Sat } {
  const capacitySat = data.formerFundings?.[0]?.fundingSatoshis ?? data.fundingSatoshis;
  const localSat = data.dualFunding?.localContributionSat ?? (data.isOpener ? capacitySat : 0n);
  return { localSat, remoteSat: capacitySat - localSat };
}

/** Tells whether this node has put money into the transaction that opens the channel. */
export const hasOwnFunds = ({ isOpener, dualFunding }: Pick<ChannelData, 'isOpener' | 'dualFunding'>): boolean =>
  isOpener || (dualFunding?.localContributionSat ?? 0n) > 0n;
