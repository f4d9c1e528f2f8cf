/** The wallet learns of a dual funding only from a block. Until then it has our whole coins as reserved, and no change. */
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { attemptWithTxid, isOpeningTogether } from '../../../../machines/channel/splice/attempts.ts';
import type { Contribution } from '../../../../machines/channel/splice/splice-data.ts';
import { totalSat } from '../../../../machines/interactive/construction.ts';
import { displayTxid } from '../../../../protocols/hex.ts';
import { sumOf, type Sat } from '../../../../protocols/units.ts';
import type { Wallet } from '../../../bitcoin/wallet/wallet.ts';
import type { ChannelManager } from '../channel-manager.ts';
import type { LiveChannel } from '../live-channel.ts';

type Coins = Pick<Wallet, 'listUnspent'>;

/** Returns our part of a dual funding that no block holds. */
export function unconfirmedPart(data: ChannelData): Contribution | undefined {
  if (!isOpeningTogether(data) || data.confirmation !== undefined || data.funding === undefined) return undefined;
  return attemptWithTxid(data, data.funding.txid)?.contribution;
}

/** Returns that part while the channel is expected to open, and the wallet has all its coins as reserved. */
export function awaitedPart({ data, lifecycle }: LiveChannel, wallet: Coins): Contribution | undefined {
  const part = lifecycle === 'confirming' ? unconfirmedPart(data) : undefined;
  if (part === undefined) return undefined;
  const reserved = wallet.listUnspent().filter((coin) => coin.reserved);
  const isReserved = part.inputs.every(({ txid, outputIndex }) =>
    reserved.some((coin) => coin.txid === displayTxid(txid) && coin.outputIndex === outputIndex),
  );
  return isReserved ? part : undefined;
}

/** Returns the reserved coins in all dual fundings that wait for a block, and the change that these give back. */
export function awaitedSums(channels: Pick<ChannelManager, 'all'>, wallet: Coins): { coinsSat: Sat; changeSat: Sat } {
  const parts = [...channels.all()].flatMap((channel) => awaitedPart(channel, wallet) ?? []);
  return {
    coinsSat: sumOf(parts.map(({ inputs }) => totalSat(inputs))),
    changeSat: sumOf(parts.map(({ outputs }) => totalSat(outputs))),
  };
}
