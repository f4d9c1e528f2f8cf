/**
 * Computes the change outputs that we expect from unconfirmed dual-funded opens. The wallet only learns of a
 * dual-funded channel's funding transaction when that transaction confirms. Until then, the wallet shows our inputs as
 * reserved and is unaware of the change output.
 */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { attemptWithTxid, isDualFundingPending } from '../../../../machines/channel/splice/attempts.ts';
import type { Contribution } from '../../../../machines/channel/splice/splice-data.ts';
import { totalSat } from '../../../../machines/interactive/construction.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';
import type { ChannelManager } from '../channel-manager.ts';
import { hasPendingDualFunding } from '../channel-tests.ts';
import type { LiveChannel } from '../live-channel.ts';

type Coins = Pick<Wallet, 'listUnspent'>;

/** Returns our contribution to a dual-funded channel whose funding transaction is still unconfirmed. */
export function unconfirmedPart(data: ChannelData): Contribution | undefined {
  if (!isDualFundingPending(data) || data.confirmation !== undefined || data.funding === undefined) return undefined;
  return attemptWithTxid(data, data.funding.txid)?.contribution;
}

/**
 * Returns our contribution to a dual-funded open, provided that the channel is still awaiting confirmation and all the
 * UTXOs that we contributed are still reserved.
 */
export function awaitedPart({ data, lifecycle }: LiveChannel, wallet: Coins): Contribution | undefined {
  const part = lifecycle === 'confirming' ? unconfirmedPart(data) : undefined;
  if (part === undefined) return undefined;
  const reserved = wallet.listUnspent().filter((coin) => coin.reserved);
  const isReserved = part.inputs.every(({ txid, outputIndex }) =>
    reserved.some((coin) => coin.txid === displayTxid(txid) && coin.outputIndex === outputIndex),
  );
  return isReserved ? part : undefined;
}

/**
 * For all unconfirmed dual-funded opens, returns the total of our reserved inputs (`coinsSat`) and the total change
 * that we expect (`changeSat`).
 */
export function awaitedSums(channels: Pick<ChannelManager, 'where'>, wallet: Coins): { coinsSat: Sat; changeSat: Sat } {
  const parts = channels.where(hasPendingDualFunding).flatMap((channel) => awaitedPart(channel, wallet) ?? []);
  return {
    coinsSat: sumOf(parts.map(({ inputs }) => totalSat(inputs))),
    changeSat: sumOf(parts.map(({ outputs }) => totalSat(outputs))),
  };
}
