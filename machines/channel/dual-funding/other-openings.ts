/**
 * A reorg of `minimum_depth` blocks can confirm another attempt than the one on which a dual-funded channel has settled.
 * Both sides have signed only the first commitment on that attempt, so the channel cannot go on. This node force closes
 * with that commitment unless it has revoked it. Otherwise only the peer can close.
 */
import { equals } from 'uint8arrays/equals';
import { toMsat, type Sat, type Txid } from '../../../protocols/units.ts';
import { fundingOf, negotiated, type ChannelContext, type Step } from '../context.ts';
import type { ChannelData, ChannelFailure, CommitmentSignatures, DualFunding, Funding } from '../data.ts';
import { isBeforeEdition } from '../policy.ts';
import { onFirstFunding } from '../splice/fundings.ts';
import { firstContributions, onAttempt, signedOpenings } from './fundings.ts';

/** This node has signed this attempt to open the channel, and the row describes another one. */
export interface OtherOpening extends DualFunding {
  readonly funding: Funding;
  readonly remoteContributionSat: Sat;
  /** The peer has signed our commitment of this number on the attempt. */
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

/** Ends the opening on the attempt that the row describes, and keeps what a close of the others would need. */
export function settleOnFunding({ data, environment }: ChannelContext): Step {
  if (data.openingAttempts === undefined) return {};
  const others = signedOpenings(data).filter(({ funding }) => !equals(funding.txid, fundingOf(negotiated(data)).txid));
  const kept = others.length > 0 &&
    !isBeforeEdition(5, environment.policy) && {
      otherOpenings: others.map((attempt) => asOtherOpening(onAttempt(data, attempt))),
    };
  return { data: { openingAttempts: undefined, abortedSplices: undefined, ...kept } };
}

/** Returns the other attempts while one of them can confirm, which is while the channel's own funding is unconfirmed. */
export const possibleOpenings = ({ confirmation, otherOpenings = [] }: ChannelData): readonly OtherOpening[] =>
  confirmation === undefined ? otherOpenings : [];

export const otherOpeningNamed = (data: ChannelData, txid: Txid): OtherOpening | undefined =>
  possibleOpenings(data).find(({ funding }) => equals(funding.txid, txid));

/**
 * Lets the row describe the attempt that has confirmed. The present funding takes its place in the list, since another
 * reorg may bring it back. The balances keep the payments, as they do when a reorg undoes a splice.
 */
export function takeUpOtherOpening({ data }: ChannelContext, { txid }: { readonly txid: Txid }): Step {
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
      // All attempts share the secrets, so a commitment that is revoked on one is revoked on all.
      localSignatures: other.localCommitmentNumber === data.localCommitmentNumber ? other.localSignatures : undefined,
      splices: undefined,
      otherOpenings: possibleOpenings(data).map((each) => (each === other ? left : each)),
    },
  };
}
