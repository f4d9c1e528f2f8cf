/**
 * While a splice is pending, a channel has several funding outputs, any of which may become final. A *view* is a copy
 * of the channel's data, adjusted as if one of those outputs were the only funding output (see `onSplice`). Views let
 * us validate updates, sign commitments and classify spends without special cases for splices.
 */
import { equals } from 'uint8arrays/equals';
import { scidFromParts } from '../../../protocols/gossip/short-channel-id.ts';
import { maxOf, minOf, toMsat, type Sat, type Txid } from '../../../protocols/units.ts';
import { totalSat } from '../../interactive/construction.ts';
import { fundingOf, negotiated } from '../context.ts';
import type { ChannelData, NegotiatedChannel } from '../data.ts';
import { hasNegotiated } from '../features.ts';
import type { Verdict } from '../violation.ts';
import { attemptWithTxid, capacityBefore, isDualFundingPending } from './attempts.ts';
import type { Contribution, FormerFunding, Splice } from './splice-data.ts';

export const splicesOf = ({ splices = [] }: Pick<ChannelData, 'splices'>): readonly Splice[] => splices;

export const spliceNamed = (data: ChannelData, txid: Txid): Splice | undefined =>
  data.splices?.find(({ funding }) => equals(funding.txid, txid));

export const confirmedSplice = (data: ChannelData): Splice | undefined =>
  data.splices?.find(({ confirmation }) => confirmation !== undefined);

/**
 * Returns whether the outcome of a splice or dual-funding attempt is still open. All of these must hold:
 * - The attempt is still pending.
 * - None of the channel's attempts has confirmed.
 * - The funding output is unspent.
 */
export const isUndecided = (data: ChannelData, { funding }: Splice): boolean =>
  attemptWithTxid(data, funding.txid) !== undefined &&
  (isDualFundingPending(data) ? data.confirmation : confirmedSplice(data)) === undefined &&
  data.fundingSpend === undefined;

/** Returns the splice that both sides have locked (BOLT 2, "The splice_locked Message"). */
export const lockedSplice = (data: ChannelData): Splice | undefined =>
  data.splices?.find(({ isLockedLocally, isLockedRemotely }) => isLockedLocally && isLockedRemotely);

/**
 * Returns whether we are deferring the peer's splice_locked because a reorg has undone the splice's confirmations. In
 * this situation the peer has already discarded the old funding output, but we still need commitments for that output.
 * The commitments therefore cannot be updated until the splice has enough confirmations again.
 */
export const hasDeferredLock = ({ splices }: ChannelData): boolean =>
  splices?.some(({ isLockDeferred }) => isLockDeferred) === true;

/**
 * Returns whether the peer supports splicing. An earlier splice of this channel proves support, even if the peer's last
 * `init` lacks the feature.
 */
export const knowsSplicing = (data: ChannelData): boolean =>
  hasNegotiated(data, 'option_splice') || data.splices !== undefined || data.formerFundings !== undefined;

export const feeOf = ({ amountSat, inputs, outputs }: Contribution): Sat =>
  totalSat(inputs) - totalSat(outputs) - amountSat;

export const capacityAfter = (data: ChannelData, { contribution, remoteContributionSat }: Splice): Sat =>
  capacityBefore(data) + contribution.amountSat + remoteContributionSat;

/**
 * Returns the channel reserve for `capacitySat`. The reserve is 1% of the capacity, but never below either side's dust
 * limit.
 */
export const reserveFor = (capacitySat: Sat, { local, remote }: NegotiatedChannel): Sat =>
  maxOf(capacitySat / 100n, maxOf(local.dustLimitSatoshis, remote.dustLimitSatoshis));

/** Returns the channel as it would be if the splice were locked. */
export function onSplice(data: ChannelData, splice: Splice): NegotiatedChannel {
  const channel = negotiated(data);
  const { funding, confirmation, contribution, remoteContributionSat } = splice;
  const former = asFormer(channel, splice);
  const first = data.formerFundings?.[0] ?? former;
  const fundingSatoshis = capacityAfter(data, splice);
  const reserveSat = reserveFor(fundingSatoshis, channel);
  return {
    ...channel,
    funding,
    fundingSatoshis,
    confirmation,
    shortChannelId: shortChannelIdOf(splice) ?? data.shortChannelId,
    toLocalMsat: data.toLocalMsat + toMsat(contribution.amountSat),
    toRemoteMsat: data.toRemoteMsat + toMsat(remoteContributionSat),
    // After a splice, eclair and LDK recompute both channel reserves from the new capacity, while Core Lightning keeps
    // the original reserves. We stay compatible with both approaches:
    // - The peer's reserve is the lower of the original and the recomputed amount.
    // - Our own reserve is the higher of the two amounts.
    local: { ...channel.local, channelReserveSatoshis: minOf(first.localReserveSatoshis, reserveSat) },
    remote: {
      ...channel.remote,
      channelReserveSatoshis: maxOf(first.remoteReserveSatoshis, reserveSat),
      fundingPubkey: splice.remoteFundingPubkey,
    },
    localSignatures: splice.localSignatures,
    remoteAnnouncement: splice.remoteAnnouncement,
    saidAnnouncement: false,
    splices: undefined,
    abortedSplices: undefined,
    formerFundings: [...(data.formerFundings ?? []), former],
  };
}

export const shortChannelIdOf = ({ confirmation, funding }: Splice): bigint | undefined =>
  confirmation && scidFromParts({ ...confirmation, outputIndex: funding.outputIndex });

function asFormer(channel: NegotiatedChannel, { contribution, remoteContributionSat }: Splice): FormerFunding {
  return {
    funding: fundingOf(channel),
    fundingSatoshis: channel.fundingSatoshis,
    remoteFundingPubkey: channel.remote.fundingPubkey,
    shortChannelId: channel.shortChannelId,
    lastRemoteCommitmentNumber: channel.remoteCommitmentNumber,
    localReserveSatoshis: channel.local.channelReserveSatoshis,
    remoteReserveSatoshis: channel.remote.channelReserveSatoshis,
    localContributionSat: contribution.amountSat,
    remoteContributionSat,
    localFeeSat: feeOf(contribution),
  };
}

/**
 * Returns the channel as it would be without its last splice, or undefined if the channel was never spliced. If the
 * last splice was locked, the result has no `localSignatures`: after a splice is locked, the peer no longer signs our
 * commitments for the old funding output.
 */
export function beforeLastSplice(data: ChannelData): NegotiatedChannel | undefined {
  const { formerFundings = [], unlockedSplice } = data;
  const former = formerFundings.at(-1);
  if (former === undefined) return undefined;
  const channel = negotiated(data);
  return {
    ...channel,
    funding: former.funding,
    fundingSatoshis: former.fundingSatoshis,
    shortChannelId: former.shortChannelId,
    toLocalMsat: data.toLocalMsat - toMsat(former.localContributionSat),
    toRemoteMsat: data.toRemoteMsat - toMsat(former.remoteContributionSat),
    local: { ...channel.local, channelReserveSatoshis: former.localReserveSatoshis },
    remote: {
      ...channel.remote,
      channelReserveSatoshis: former.remoteReserveSatoshis,
      fundingPubkey: former.remoteFundingPubkey,
    },
    confirmation: unlockedSplice?.confirmation,
    localSignatures: unlockedSplice?.localSignatures,
    splices: unlockedSplice?.splices,
    unlockedSplice: undefined,
    formerFundings: formerFundings.length === 1 ? undefined : formerFundings.slice(0, -1),
  };
}

/**
 * Returns the channel as it would be without any of its splices. The result has the original funding output, from which
 * the channel id and the static backup are derived.
 */
export function onFirstFunding(data: ChannelData): ChannelData {
  const before = beforeLastSplice(data);
  return before === undefined ? data : onFirstFunding(before);
}

/**
 * Returns one copy of the channel's data for each funding output that needs commitment signatures. Each copy describes
 * the channel as if that output were the only funding output. The current funding output comes first, followed by the
 * pending splices. Once both sides have locked a splice, only the copy for that splice is returned.
 */
export function onEachFunding(channel: NegotiatedChannel): readonly NegotiatedChannel[] {
  if (channel.splices === undefined) return [channel];
  const locked = lockedSplice(channel);
  if (locked !== undefined) return [onSplice(channel, locked)];
  return [channel, ...channel.splices.map((splice) => onSplice(channel, splice))];
}

/**
 * Checks `rule` for the current funding output and for every pending splice, and returns the first violation. An update
 * must be valid for all of these funding outputs (BOLT 2, "Splice Completion").
 */
export function violationOnAnyFunding(data: ChannelData, rule: (channel: NegotiatedChannel) => Verdict): Verdict {
  for (const channel of onEachFunding(negotiated(data))) {
    const violation = rule(channel);
    if (violation !== undefined) return violation;
  }
  return undefined;
}
