/** Books the splices of a channel. A splice counts from its block, as the wallet's coins do, and not from its lock. */
import type { ChannelData } from '../../../machines/channel/data.ts';
import { sumOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { ownSplicesOf, type OwnSplice } from '../../lightning/channels/splicing/own-splices.ts';
import { isBy, type ChainEntry } from './entry.ts';
import type { WalletTransactions } from './wallet-entries.ts';

export interface BookedSplice extends OwnSplice {
  readonly blockHeight: number;
}

/** Returns our splices that blocks hold. The wallet knows the block better, since it follows every reorg. */
export const bookedSplices = (data: ChannelData, wallet: WalletTransactions): BookedSplice[] =>
  ownSplicesOf(data).flatMap((splice) => {
    const { blockHeight } = wallet.get(splice.txid) ?? splice;
    return blockHeight === undefined ? [] : [{ ...splice, blockHeight }];
  });

/** Returns what the splices up to a block have added to our balance. */
export const splicedByMsat = (splices: readonly BookedSplice[], height: number): Msat =>
  toMsat(sumOf(splices.filter(({ blockHeight }) => isBy(height, blockHeight)).map((each) => each.contributionSat)));

/** The channel bears the fee, as it does that of its opening. So the wallet gives a splice in its amount and its fee. */
export function spliceEntries(splice: BookedSplice, party: Pick<ChainEntry, 'account' | 'counterparty'>): ChainEntry[] {
  const { txid: reference, kind, contributionSat, feeSat, blockHeight } = splice;
  return [
    { kind, amountMsat: toMsat(contributionSat + feeSat), reference, blockHeight, ...party },
    { kind: 'spliceFee', amountMsat: -toMsat(feeSat), reference, blockHeight, ...party },
  ];
}
