import { channelIdOf } from '../../../../machines/channel/context.ts';
import type { ChannelData } from '../../../../machines/channel/data.ts';
import { signedOpenings } from '../../../../machines/channel/dual-funding/funding-views.ts';
import { feeOf, onFirstFunding } from '../../../../machines/channel/splice/funding-views.ts';
import type { OutputRow } from '../../../../machines/onchain/output.ts';
import { formatScid } from '../../../../protocols/gossip/short-channel-id.ts';
import { displayTxid, hexOf } from '../../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../../protocols/units.ts';
import type { Steps } from '../../../common/runtime/slices.ts';
import { untrackedCpfpOf, withOwnCpfp } from '../../../lightning/channels/anchor-cpfp.ts';
import { ownFeeOf } from '../../../lightning/channels/own-fee.ts';
import { ownSplicesOf } from '../../../lightning/channels/splicing/own-splices.ts';
import type { Output } from '../../contract.ts';
import type { ApiNode } from '../../core-parts.ts';
import { mappedSlowly } from '../../long-lists.ts';
import { parsedClose, txidOf } from '../closing/closing-view.ts';
import { shownAt, type ShownChannel } from './shown-channel.ts';

type WalletTransaction = Output<'transactions'>['transactions'][number];

/**
 * A transaction can have one of these purposes for a channel. `fee`: it raised the fee of the commitment by spending
 * our anchor.
 */
export type ChannelRole = 'channelOpen' | 'spliceIn' | 'spliceOut' | 'channelClose' | 'sweep' | 'fee';

/** The transactions of a channel on chain, as far as they are known. */
export interface ChannelTransactions {
  readonly channel: WalletTransaction['channels'][number];
  readonly roles: ReadonlyMap<DisplayTxid, ChannelRole>;
  readonly outputs: readonly OutputRow[];
  /** This node paid so much of the fees of a dual funding, of splices and of the close. The wallet cannot know that. */
  readonly feesSat: ReadonlyMap<DisplayTxid, Sat>;
}

/** Returns a function that lists the transactions of all channels. Channels that are over are read once. */
export function transactionsOfChannels(node: ApiNode): () => Steps<ChannelTransactions[]> {
  const over = new Map<number, ChannelTransactions>();
  // Until a channel closes, its transactions follow from its data alone. Each on-chain event needs those of all channels.
  const ofOpen = new WeakMap<ChannelData, ChannelTransactions>();
  const read = (index: number): ChannelTransactions | undefined => {
    const shown = shownAt(node, index);
    if (shown === undefined) return undefined;
    const { live, snapshot } = shown;
    const isOpen = live?.lifecycle === 'normal' && !snapshot.data.outputs?.length;
    const transactions = (isOpen ? ofOpen.get(snapshot.data) : undefined) ?? transactionsOf(node, shown);
    if (isOpen) ofOpen.set(snapshot.data, transactions);
    if (live === undefined) over.set(index, transactions);
    return transactions;
  };
  return function* () {
    const [live, ended] = [[...node.channels.all()], node.channelStore.indexes('ended')];
    const ofLive = yield* mappedSlowly(
      live,
      ({ index }) => read(index),
      ({ data }) => data.fundingSpend !== undefined,
    );
    yield* mappedSlowly(
      ended.filter((index) => !over.has(index)),
      read,
    );
    return [...ofLive, ...ended.flatMap((index) => over.get(index) ?? [])];
  };
}

export function transactionsOf(node: ApiNode, { snapshot, live }: ShownChannel): ChannelTransactions {
  const { data } = snapshot;
  const { fundingSpend, outputs = [], shortChannelId } = data;
  const { funding } = onFirstFunding(data);
  const feesSat = new Map<DisplayTxid, Sat>();
  const roles = new Map<DisplayTxid, ChannelRole>();
  for (const row of outputs) {
    const { kind, spend, outpoint } = withOwnCpfp(row, node.wallet.history);
    const waiting = spend === undefined && outpoint !== undefined ? node.sweeper.status(outpoint)?.txid : undefined;
    const txid = spend?.by === 'us' ? displayTxid(spend.txid) : (waiting ?? untrackedCpfpOf(row, node.wallet.history));
    if (txid !== undefined && roles.get(txid) !== 'sweep') roles.set(txid, kind === 'anchor' ? 'fee' : 'sweep');
  }
  const close = fundingSpend === undefined ? live?.waitingClose?.transaction : parsedClose(fundingSpend.transaction);
  if (close !== undefined) roles.set(txidOf(close), 'channelClose');
  if (funding !== undefined) roles.set(displayTxid(funding.txid), 'channelOpen');
  // A backup may have the fee of another attempt than the one that has confirmed.
  if (funding !== undefined && data.dualFunding?.localFeeSat && data.seeksFunding !== true)
    feesSat.set(displayTxid(funding.txid), data.dualFunding.localFeeSat);
  for (const { funding: attempt, contribution } of signedOpenings(data)) {
    roles.set(displayTxid(attempt.txid), 'channelOpen');
    feesSat.set(displayTxid(attempt.txid), feeOf(contribution));
  }
  const ownFeeSat = close === undefined ? 0n : ownFeeOf(data, close);
  if (close !== undefined && ownFeeSat > 0n) feesSat.set(txidOf(close), ownFeeSat);
  for (const { txid, kind, feeSat } of ownSplicesOf(data)) {
    roles.set(txid, kind);
    feesSat.set(txid, feeSat);
  }
  return {
    channel: {
      channelId: hexOf(channelIdOf(data)),
      ...(shortChannelId !== undefined && { shortChannelId: formatScid(shortChannelId) }),
    },
    roles,
    outputs,
    feesSat,
  };
}
