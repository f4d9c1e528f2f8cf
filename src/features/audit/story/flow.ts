/** Follows a channel's money from its funding to whoever has it at the end of the journal. */
import type { ChannelSnapshot } from '../../../../machines/channel/channel.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { lifecycleOf } from '../../../../machines/channel/lifecycle.ts';
import { onSpentFunding } from '../../../../machines/channel/resolution/found-splices.ts';
import type { FormerFunding } from '../../../../machines/channel/splice/splice-data.ts';
import { minOf, sumOf, toMsat, type Msat, type Sat } from '../../../../protocols/units.ts';
import { settlementOf } from '../../../lightning/channels/settlement.ts';
import { REASONS, type Payout } from './payouts.ts';
import { parties, type FlowSplice, type Move, type Party, type Share } from './types.ts';

export const firstCapacityOf = ({ formerFundings, fundingSatoshis }: ChannelData): Msat =>
  toMsat(formerFundings?.[0]?.fundingSatoshis ?? fundingSatoshis);

/** Returns the locked splices, and one for all that the node found on chain after it had lost state. */
export function flowSplicesOf(data: ChannelData): FlowSplice[] {
  const locked = (data.formerFundings ?? []).map(lockedSplice);
  const spent = onSpentFunding(data);
  if (spent === data) return locked;
  const moves = moveOf('unknown', spent.fundingSatoshis - data.fundingSatoshis);
  return [...locked, { capacityMsat: toMsat(spent.fundingSatoshis), moves }];
}

/** The fee of a splice out comes from the channel. That of a splice in comes from the wallet, and is not in the flow. */
function lockedSplice(former: FormerFunding): FlowSplice {
  const { fundingSatoshis, localContributionSat, remoteContributionSat, localFeeSat } = former;
  const feeSat = localContributionSat < 0n ? minOf(localFeeSat, -localContributionSat) : 0n;
  return {
    capacityMsat: toMsat(fundingSatoshis + localContributionSat + remoteContributionSat),
    moves: [
      ...moveOf('node', localContributionSat + feeSat),
      ...moveOf('peer', remoteContributionSat),
      ...moveOf('miners', -feeSat),
    ],
  };
}

function moveOf(party: Party, changeSat: Sat): Move[] {
  if (changeSat === 0n) return [];
  return [
    { party, direction: changeSat > 0n ? 'in' : 'out', amountMsat: toMsat(changeSat > 0n ? changeSat : -changeSat) },
  ];
}

/** A channel may have had payments without a funding: it was zero-conf, or a reorg took the funding out of its block. */
export const wasUsed = ({ nextLocalHtlcId, nextRemoteHtlcId }: ChannelData): boolean =>
  nextLocalHtlcId + nextRemoteHtlcId > 0n;

export const hasLostState = ({ value, data }: ChannelSnapshot): boolean =>
  data.isRecovered || lifecycleOf(value) === 'fallenBehind';

/** Returns who owns the funds while no closing transaction is confirmed. */
export function balancesOf(snapshot: ChannelSnapshot): Payout[] {
  if (hasLostState(snapshot))
    return [{ party: 'unknown', reason: 'other', amountMsat: toMsat(snapshot.data.fundingSatoshis) }];
  const { localMsat, remoteMsat, pending } = settlementOf(snapshot, { rows: () => snapshot.htlcs });
  return [
    { party: 'node', reason: 'balance', amountMsat: localMsat },
    { party: 'peer', reason: 'balance', amountMsat: remoteMsat },
    ...pending.map(({ details }): Payout => ({
      party: 'undecided',
      reason: 'inFlight',
      amountMsat: details.amountMsat,
    })),
  ];
}

export const totalOf = (items: readonly { readonly amountMsat: Msat }[]): Msat =>
  sumOf(items.map(({ amountMsat }) => amountMsat));

/** Adds up the payouts of each party. Both sides are listed even with nothing, unless some of the money is unknown. */
export function sharesOf(payouts: readonly Payout[], feesMsat: Msat): Share[] {
  const all: readonly Payout[] = [...payouts, { party: 'miners', reason: 'sweepFees', amountMsat: feesMsat }];
  const isKnown = payouts.every(({ party }) => party !== 'unknown');
  return parties.flatMap((party) => {
    const parts = Object.entries(REASONS).flatMap(([reason, what]) => {
      const amountMsat = totalOf(all.filter((each) => each.party === party && each.reason === reason));
      return amountMsat > 0n ? { what, amountMsat } : [];
    });
    const sweepFeesMsat = party === 'node' ? feesMsat : 0n;
    const isListed = parts.length > 0 || (isKnown && (party === 'node' || party === 'peer'));
    return isListed ? { party, amountMsat: totalOf(parts) - sweepFeesMsat, parts, sweepFeesMsat } : [];
  });
}
