/** Lists how a channel's splices changed our balance. */
import type { ChannelData, Funding } from '../../../../machines/channel/data.ts';
import { feeOf, splicesOf } from '../../../../machines/channel/splice/funding-views.ts';
import { scidToParts } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, toMsat, type DisplayTxid, type Msat, type Sat } from '../../../../protocols/units.ts';

export interface OwnSplice {
  readonly txid: DisplayTxid;
  readonly kind: 'spliceIn' | 'spliceOut';
  /** The splice changes our balance by this amount. */
  readonly contributionSat: Sat;
  readonly feeSat: Sat;
  /** Undefined while the splice is unconfirmed. */
  readonly blockHeight: number | undefined;
}

/** Returns the splices that we contributed to, both locked and pending. Other splices do not change our balance. */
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
 * Returns the confirmation height of the current funding transaction, or undefined if it is unconfirmed.
 *
 * The height normally comes from `confirmation`. However, that field is unset after a reorg reverts the channel to an
 * earlier funding output. In that case, we fall back to the height in the short channel id. Since we keep that id even
 * after a reorg, the id does not prove that the funding transaction is still confirmed. We therefore use the fallback
 * only if a confirmed transaction spends the funding output.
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

/** Returns the block height encoded in a short channel id. */
export const heightOf = (shortChannelId: bigint | undefined): number | undefined =>
  shortChannelId === undefined ? undefined : scidToParts(shortChannelId).blockHeight;

/**
 * Returns the net amount that locked splices added to our balance. The amount is negative if we spliced out more than
 * we spliced in.
 */
export const splicedMsat = ({ formerFundings = [] }: ChannelData): Msat =>
  toMsat(sumOf(formerFundings.map(({ localContributionSat }) => localContributionSat)));
