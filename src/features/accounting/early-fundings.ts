import { onFirstFunding } from '../../../machines/channel/splice/fundings.ts';
/**
 * Books the funding of a zero-conf channel from its opening, if the wallet has paid it. Such a channel may pay at once,
 * and would be below zero until a block holds the funding.
 */
import { displayTxid } from '../../../protocols/hex.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { BookedChannel } from './booked-channel.ts';
import { WALLET, type BookEntry } from './entry.ts';
import type { WalletTransactions } from './wallet-entries.ts';

/** Returns the entry that gives such a channel our first share. The fee and a push count with the block, as ever. */
export function earlyFunding(
  store: ChannelStore,
  { data, value, account, peer, firstMsat }: BookedChannel,
  wallet: WalletTransactions,
): BookEntry | undefined {
  if (!data.isOpener || data.isZeroConf !== true || value.lifecycle === 'abandoned') return undefined;
  const { funding } = onFirstFunding(data);
  const movement = funding && wallet.get(displayTxid(funding.txid));
  const [opening] = store.journal(data.channelIndex, 0, 1);
  if (movement === undefined || movement.spentSat === 0n || opening?.entry.sequence !== 0) return undefined;
  const { txid: reference, label } = movement;
  const timeMs = opening.entry.time;
  return { timeMs, account, kind: 'channelOpen', amountMsat: firstMsat, counterparty: peer, reference, label };
}

export const withWalletSide = (entry: BookEntry): BookEntry[] => [
  { ...entry, account: WALLET, amountMsat: -entry.amountMsat },
  entry,
];
