/** Lists what the splices of a channel mean for this node's money. */
import type { ChannelData } from '../../../machines/channel/data.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { sumOf, toMsat, type DisplayTxid, type Msat, type Sat } from '../../../protocols/units.ts';
import { fundingLineOf } from './funding-line.ts';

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
  return fundingLineOf(data).flatMap((listed, place): OwnSplice[] => {
    const { funding, status, shortChannelId, localContributionSat: contributionSat, localFeeSat: feeSat = 0n } = listed;
    if (place === 0 || (contributionSat === 0n && feeSat === 0n)) return [];
    // The current funding keeps its id when a reorg removes it.
    const blockHeight = status === 'current' ? data.confirmation?.blockHeight : heightOf(shortChannelId);
    const kind = contributionSat + feeSat > 0n ? 'spliceIn' : 'spliceOut';
    return [{ txid: displayTxid(funding.txid), kind, contributionSat, feeSat, blockHeight }];
  });
}

/** Returns the height of the block that a short channel id names. */
export const heightOf = (shortChannelId: bigint | undefined): number | undefined =>
  shortChannelId === undefined ? undefined : scidToParts(shortChannelId).blockHeight;

/** Returns how much of our balance in the row comes from splices. It is negative if they took more out than in. */
export const splicedMsat = ({ formerFundings = [] }: ChannelData): Msat =>
  toMsat(sumOf(formerFundings.map(({ localContributionSat }) => localContributionSat)));
