import { Transaction } from 'bitcoinjs-lib';
import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import type { Output } from '../../../api/contract.ts';
import type { Sweeper } from '../../../bitcoin/sweep/sweeper.ts';
import { ownFeeOf } from '../../../lightning/channels/own-fee.ts';
import type { OwnChannels } from '../reads.ts';
import { shownEnded, shownLive, type ShownChannel } from './shown-channel.ts';

type WalletTransaction = Output<'transactions'>['transactions'][number];

/**
 * A transaction can have one of these purposes for a channel. `fee`: it raised the fee of the commitment by spending
 * our anchor.
 */
export type ChannelRole = 'channelOpen' | 'channelClose' | 'sweep' | 'fee';

/** The transactions of a channel on chain, as far as they are known. */
export interface ChannelTransactions {
  readonly channel: WalletTransaction['channels'][number];
  readonly roles: ReadonlyMap<DisplayTxid, ChannelRole>;
  readonly outputs: readonly OutputRow[];
  /** The fee of the transaction that closed the channel, as far as this node paid it. */
  readonly closingFeeSat: Sat | undefined;
}

export interface TransactionParts extends OwnChannels {
  readonly sweeper: Pick<Sweeper, 'status'>;
}

/** Returns a function that lists the transactions of all channels. Channels that are over are read once. */
export function transactionsOfChannels(node: TransactionParts): () => ChannelTransactions[] {
  const over = new Map<number, ChannelTransactions>();
  return () => {
    const indexes = node.channelStore.indexes('ended');
    if (indexes.some((index) => !over.has(index))) {
      for (const shown of shownEnded(node)) over.set(shown.snapshot.data.channelIndex, transactionsOf(node, shown));
    }
    const live = [...node.channels.all()].map((channel) => transactionsOf(node, shownLive(node, channel)));
    return [...live, ...indexes.flatMap((index) => over.get(index) ?? [])];
  };
}

export function transactionsOf(node: TransactionParts, { snapshot, live }: ShownChannel): ChannelTransactions {
  const { data } = snapshot;
  const { funding, fundingSpend, outputs = [], shortChannelId } = data;
  const roles = new Map<DisplayTxid, ChannelRole>();
  for (const { kind, spend, outpoint } of outputs) {
    const waiting = spend === undefined && outpoint !== undefined ? node.sweeper.status(outpoint)?.txid : undefined;
    const txid = spend?.by === 'us' ? displayTxid(spend.txid) : waiting;
    if (txid !== undefined && roles.get(txid) !== 'sweep') roles.set(txid, kind === 'anchor' ? 'fee' : 'sweep');
  }
  const close =
    fundingSpend === undefined ? live?.waitingClose?.transaction : Transaction.fromBuffer(fundingSpend.transaction);
  if (close !== undefined) roles.set(close.getId(), 'channelClose');
  if (funding !== undefined) roles.set(displayTxid(funding.txid), 'channelOpen');
  const ownFeeSat = close === undefined ? 0n : ownFeeOf(data, close);
  return {
    channel: {
      channelId: hexOf(channelIdOf(data)),
      ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
    },
    roles,
    outputs,
    closingFeeSat: ownFeeSat > 0n ? ownFeeSat : undefined,
  };
}
