/**
 * Handles a deep reorg of a dual-funded channel. Even after the funding transaction is locked in, a reorg of
 * `minimum_depth` blocks can confirm a different RBF attempt. Only the channel's first commitment was ever signed for
 * that attempt, so the channel cannot continue:
 * - If we have not revoked our first commitment yet, we force close by broadcasting it.
 * - If we have revoked it, only the peer can close the channel.
 */
import { equals } from 'uint8arrays/equals';
import { toMsat, type Sat, type Txid } from '../../../protocols/units.ts';
import { fundingOf, negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, ChannelFailure, CommitmentSignatures, DualFunding, Funding } from '../data.ts';
import { isBeforeEdition } from '../policy.ts';
import { onFirstFunding } from '../splice/funding-views.ts';
import { firstContributions, onAttempt, signedOpenings } from './funding-views.ts';

/** An RBF attempt that we signed, other than the channel's current funding transaction. */
export interface OtherOpening extends DualFunding {
  readonly funding: Funding;
  readonly remoteContributionSat: Sat;
  /** The commitment number for which `localSignatures` are valid. */
  readonly localCommitmentNumber: number;
  readonly localSignatures: CommitmentSignatures | undefined;
}

export const FUNDING_REPLACED: ChannelFailure = {
  code: 'funding_replaced',
  reason: 'a reorg has confirmed another attempt of the funding transaction',
  by: 'local',
};

function asOtherOpening(data: ChannelData): OtherOpening {
  const { localSat, remoteSat } = firstContributions(data);
  return {
    funding: fundingOf(negotiated(data)),
    localContributionSat: localSat,
    remoteContributionSat: remoteSat,
    localFeeSat: data.dualFunding?.localFeeSat ?? 0n,
    localCommitmentNumber: data.localCommitmentNumber,
    localSignatures: data.localSignatures,
  };
}

/**
 * Locks in the current funding transaction. We also keep a small record of every other signed RBF attempt, so that we
 * can force close if a reorg confirms one of those attempts instead.
 */
export function settleOnFunding({ data, environment }: ChannelContext): Step {
  if (data.openingAttempts === undefined) return {};
  const others = signedOpenings(data).filter(({ funding }) => !equals(funding.txid, fundingOf(negotiated(data)).txid));
  const kept = others.length > 0 &&
    !isBeforeEdition(5, environment.policy) && {
      otherOpenings: others.map((attempt) => asOtherOpening(onAttempt(data, attempt))),
    };
  return { data: { openingAttempts: undefined, abortedSplices: undefined, ...kept } };
}

/**
 * Returns the other RBF attempts that could still confirm. There are none while the current funding transaction is
 * confirmed.
 */
export const possibleOpenings = ({ confirmation, otherOpenings = [] }: ChannelData): readonly OtherOpening[] =>
  confirmation === undefined ? otherOpenings : [];

export const otherOpeningNamed = (data: ChannelData, txid: Txid): OtherOpening | undefined =>
  possibleOpenings(data).find(({ funding }) => equals(funding.txid, txid));

/**
 * Switches the channel to a different RBF attempt of its funding transaction, after a reorg has confirmed that attempt.
 * The previous funding transaction moves to `otherOpenings`, since another reorg may bring it back.
 *
 * Each side may have contributed a different amount to the new attempt than to the previous attempt. We add the
 * difference to that side's current balance. Resetting the balance to the new contribution would undo past payments.
 */
export function switchToOtherOpening({ data }: ChannelContext, { txid }: { readonly txid: Txid }): Step {
  const other = otherOpeningNamed(data, txid);
  if (other === undefined) return {};
  const first = onFirstFunding(data);
  const left = asOtherOpening(first);
  const { funding, localContributionSat, remoteContributionSat, localFeeSat } = other;
  return {
    data: {
      ...first,
      funding,
      fundingSatoshis: localContributionSat + remoteContributionSat,
      confirmation: undefined,
      dualFunding: { localContributionSat, localFeeSat },
      toLocalMsat: first.toLocalMsat + toMsat(localContributionSat - left.localContributionSat),
      toRemoteMsat: first.toRemoteMsat + toMsat(remoteContributionSat - left.remoteContributionSat),
      // Keep the peer's commitment signatures for this RBF attempt only if they are for our current commitment number.
      // An older commitment is unsafe to broadcast: all attempts share the same per-commitment secrets, so when we
      // revoked the older commitment number, we revoked it for this attempt too.
      localSignatures: other.localCommitmentNumber === data.localCommitmentNumber ? other.localSignatures : undefined,
      splices: undefined,
      otherOpenings: possibleOpenings(data).map((each) => (each === other ? left : each)),
    },
  };
}
