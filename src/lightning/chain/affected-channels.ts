import type { Transaction } from 'bitcoinjs-lib';
import { ANNOUNCEMENT_DEPTH } from '../../../machines/channel/announcement/rules.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { depthNeeded } from '../../../machines/channel/opening/maturity.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { memoized } from '../../common/memoized.ts';
import type { ChannelTable, ChannelTest, KeysOf } from '../channels/channel-table.ts';
import type { LiveChannel } from '../channels/live-channel.ts';

/** Whether the channel needs no further confirmations of its funding transaction. */
export const isDeepEnough = (data: ChannelData): boolean =>
  (data.confirmation?.depth ?? 0) >= Math.max(depthNeeded(data), ANNOUNCEMENT_DEPTH);

/** Any other channel is affected only by a block that creates or spends its one funding output. */
const needsEveryBlock: ChannelTest = ({ lifecycle, htlcs, data }) =>
  lifecycle !== 'normal' ||
  htlcs.size > 0 ||
  data.outputs.length > 0 ||
  !isDeepEnough(data) ||
  (data.splices ?? data.openingAttempts ?? data.foundSplices ?? data.seeksFunding) !== undefined;

const fundingKeysOf: KeysOf<string> = ({ data: { funding } }) =>
  funding === undefined ? [] : [hexOf(funding.txid), `${hexOf(funding.txid)}:${funding.outputIndex}`];

export const txidOf = memoized((transaction: Transaction) => transaction.getHash());

const keysIn = memoized((transaction: Transaction) => [
  hexOf(txidOf(transaction)),
  ...transaction.ins.map(({ hash, index }) => `${hexOf(hash)}:${index}`),
]);

/** Returns the channels that a block with these transactions may change, ordered by index. */
export function channelsAffectedBy(
  transactions: readonly Transaction[],
  channels: Pick<ChannelTable, 'size' | 'where' | 'withKey'>,
): LiveChannel[] {
  const affected = new Set(channels.where(needsEveryBlock));
  for (const transaction of affected.size === channels.size ? [] : transactions) {
    for (const key of keysIn(transaction))
      for (const channel of channels.withKey(fundingKeysOf, key)) affected.add(channel);
  }
  return [...affected].sort((a, b) => a.index - b.index);
}
