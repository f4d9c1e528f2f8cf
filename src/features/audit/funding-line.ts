/** Lists the fundings of a channel from its opening on. */
import type { ChannelData, Funding } from '../../../machines/channel/data.ts';
import { capacityAfter, feeOf, shortChannelIdOf, splicesOf } from '../../../machines/channel/splice/fundings.ts';
import type { Splice } from '../../../machines/channel/splice/splice-data.ts';
import type { Sat } from '../../../protocols/units.ts';

/** The last three are those of splices that are not locked. A `signing` one lacks the peer's tx_signatures. */
export type FundingStatus = 'former' | 'current' | 'signing' | 'pending' | 'confirmed';

export interface ListedFunding {
  readonly funding: Funding;
  readonly shortChannelId: bigint | undefined;
  readonly status: FundingStatus;
  readonly capacitySat: Sat;
  /** Each side added this to the channel, or took it out if it is negative. The opener brought the first capacity. */
  readonly localContributionSat: Sat;
  readonly remoteContributionSat: Sat;
  /** This node paid this part of a splice's fee. */
  readonly localFeeSat: Sat | undefined;
}

/** Returns the former fundings, the current one, and the splices that compete to replace it. */
export function fundingLineOf(data: ChannelData): ListedFunding[] {
  const { funding, formerFundings = [], isOpener } = data;
  if (funding === undefined) return [];
  const locked = [...formerFundings, { ...data, funding }].map((each, place): ListedFunding => {
    const spent = formerFundings[place - 1];
    return {
      funding: each.funding,
      shortChannelId: each.shortChannelId,
      status: place < formerFundings.length ? 'former' : 'current',
      capacitySat: each.fundingSatoshis,
      localContributionSat: spent?.localContributionSat ?? (isOpener ? each.fundingSatoshis : 0n),
      remoteContributionSat: spent?.remoteContributionSat ?? (isOpener ? 0n : each.fundingSatoshis),
      localFeeSat: spent?.localFeeSat,
    };
  });
  // The row keeps its splices after another transaction has spent the funding, for the case of a reorg.
  const pending = (data.fundingSpend === undefined ? splicesOf(data) : []).map((splice): ListedFunding => ({
    funding: splice.funding,
    shortChannelId: shortChannelIdOf(splice),
    status: statusOf(splice),
    capacitySat: capacityAfter(data, splice),
    localContributionSat: splice.contribution.amountSat,
    remoteContributionSat: splice.remoteContributionSat,
    localFeeSat: feeOf(splice.contribution),
  }));
  return [...locked, ...pending];
}

function statusOf({ confirmation, remoteSignatures }: Splice): FundingStatus {
  if (confirmation !== undefined) return 'confirmed';
  return remoteSignatures === undefined ? 'signing' : 'pending';
}
