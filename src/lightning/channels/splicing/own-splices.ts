/** Lists what the splices of a channel mean for this node's money. */
import type { ChannelData, Funding } from '../../../../machines/channel/data.ts';
import { feeOf, splicesOf } from '../../../../machines/channel/splice/fundings.ts';
import { scidToParts } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, toMsat, type DisplayTxid, type Msat, type Sat } from '../../../../protocols/units.ts';

export interface OwnSplice {
  readonly txid: DisplayTxid;
  readonly kind: 'spliceIn' | 'spliceOut';
  /** The splice changes our balance by this amount. */
  readonly contributionSat: Sat;
  readonly feeSat: Sat;
  /** Undefined while no block holds the splice. */
  readonly blockHeight: number | undefined;
}

/** Returns the splices, locked or not, to which this node has contributed. Those of the peer move none of its money. */
export function ownSplicesOf(data: ChannelData): OwnSplice[] {
  const { formerFundings = [] } = data;
  const locked = formerFundings.flatMap(({ localContributionSat, localFeeSat }, place) => {
    const next = formerFundings[place + 1];
    const blockHeight = next === undefined ? fundedHeight(data) : heightOf(next.shortChannelId);
    return ownSplice((next ?? data).funding, localContributionSat, localFeeSat, blockHeight);
  });
  const pending = splicesOf(data).flatMap(({ funding, contribution, confirmation }) =>
    ownSplice(funding, contribution.amountSat, feeOf(contribution), confirmation?.blockHeight),
  );
  return [...locked, ...pending];
}

/**
 * The current funding keeps its short channel id when a reorg removes it. A channel that a reorg has taken back to an
 * earlier funding has no confirmation of that one, but the block that spends it shows that it is in the chain.
 */
const fundedHeight = ({ confirmation, fundingSpend, shortChannelId }: ChannelData): number | undefined =>
  confirmation?.blockHeight ?? (fundingSpend && heightOf(shortChannelId));

function ownSplice(
  funding: Funding | undefined,
  contributionSat: Sat,
  feeSat: Sat,
  blockHeight: number | undefined,
): OwnSplice[] {
  if (funding === undefined || (contributionSat === 0n && feeSat === 0n)) return [];
  const kind = contributionSat + feeSat > 0n ? 'spliceIn' : 'spliceOut';
  return [{ txid: displayTxid(funding.txid), kind, contributionSat, feeSat, blockHeight }];
}

/** Returns the height of the block that a short channel id names. */
export const heightOf = (shortChannelId: bigint | undefined): number | undefined =>
  shortChannelId === undefined ? undefined : scidToParts(shortChannelId).blockHeight;

/** Returns how much of our balance in the row comes from splices. It is negative if they took more out than in. */
export const splicedMsat = ({ formerFundings = [] }: ChannelData): Msat =>
  toMsat(sumOf(formerFundings.map(({ localContributionSat }) => localContributionSat)));
