/** Reads a channel for the books, with its funding and its splices. */
import type { ChannelSnapshot } from '../../../machines/channel/channel.ts';
import { channelIdOf } from '../../../machines/channel/context.ts';
import type { ChannelData } from '../../../machines/channel/data.ts';
import { firstContributions, hasOwnFunds } from '../../../machines/channel/dual-funding/funding-views.ts';
import { onFirstFunding } from '../../../machines/channel/splice/funding-views.ts';
import { displayTxid, hexOf } from '../../../protocols/hex.ts';
import { sumOf, toMsat, type Msat, type NodeId } from '../../../protocols/units.ts';
import { decodeMessage } from '../../../protocols/wire/messages.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import { heightOf, ownSplicesOf, type OwnSplice } from '../../lightning/channels/splicing/own-splices.ts';
import { isBy, type ChainEntry, type Confirmed } from './entry.ts';
import type { WalletTransactions } from './wallet-entries.ts';

export interface BookedChannel extends ChannelSnapshot {
  readonly account: string;
  readonly peer: NodeId;
  /** This node has put so much into the funding that opened the channel. */
  readonly contributedMsat: Msat;
  /** Our share before any payment: our contribution, less the push for the opener, and plus the push for the accepter. */
  readonly firstMsat: Msat;
  /** If this is false, `firstMsat` assumes that nothing was pushed. */
  readonly isPushKnown: boolean;
  /** Undefined while the channel's first funding transaction is unconfirmed. */
  readonly funded: Confirmed | undefined;
  readonly splices: readonly BookedSplice[];
}

/** The command or message that names the push is among this many entries at the start of a journal. */
const OPENING_ENTRIES = 3;

/**
 * Returns undefined for a channel that never held money, or that the node has forgotten meanwhile. Any peer can open
 * such a channel with the outpoint of another, and the two would share an account.
 */
export function bookedChannel(
  store: ChannelStore,
  index: number,
  wallet: WalletTransactions,
): BookedChannel | undefined {
  const snapshot = store.loadIfSound(index);
  if (snapshot === undefined) return undefined;
  const { data } = snapshot;
  const first = onFirstFunding(data);
  const funded = fundingOf(first, first !== data, wallet);
  if (funded === undefined && data.nextLocalHtlcId === 0n && data.nextRemoteHtlcId === 0n) return undefined;
  const contributedMsat = toMsat(firstContributions(data).localSat);
  const firstMsat = data.dualFunding === undefined ? firstAfterPush(store, first) : contributedMsat;
  return {
    ...snapshot,
    account: hexOf(channelIdOf(data)),
    peer: hexOf(data.remoteNodeId),
    contributedMsat,
    firstMsat: firstMsat ?? contributedMsat,
    isPushKnown: firstMsat !== undefined,
    funded,
    splices: bookedSplices(data, wallet),
  };
}

/** The wallet is asked only about our own funding, since a peer may name any txid as that of its funding. */
function fundingOf(data: ChannelData, isSpliced: boolean, wallet: WalletTransactions): Confirmed | undefined {
  if (data.funding === undefined) return undefined;
  const reference = displayTxid(data.funding.txid);
  const own = hasOwnFunds(data) ? wallet.get(reference) : undefined;
  const known = isSpliced ? heightOf(data.shortChannelId) : data.confirmation?.blockHeight;
  const blockHeight = own?.blockHeight ?? known ?? data.fundingSpend?.blockHeight;
  return blockHeight === undefined ? undefined : { reference, blockHeight };
}

const firstAfterPush = (store: ChannelStore, data: ChannelData): Msat | undefined =>
  data.isRecovered ? undefined : (store.firstLocalMsat(data.channelIndex) ?? firstOfJournal(store, data));

/** Earlier versions noted the push only in the journal. */
function firstOfJournal(store: ChannelStore, data: ChannelData): Msat | undefined {
  for (const { entry } of store.journal(data.channelIndex, 0, OPENING_ENTRIES, true)) {
    if (entry.sequence >= OPENING_ENTRIES) break;
    if (entry.event.type === 'open') return toMsat(data.fundingSatoshis) - entry.event.pushMsat;
    const message = entry.wire && decodeMessage(entry.wire);
    if (message?.type === 'open_channel') return message.pushMsat;
  }
  return undefined;
}

export const fundingEntries = (channel: BookedChannel): ChainEntry[] => [
  ...openingEntries(channel),
  ...channel.splices.flatMap((each) => spliceEntries(each, { account: channel.account, counterparty: channel.peer })),
];

/** Contribution and push count from the block that holds the funding, since the wallet has its coins until then. */
function openingEntries({ account, peer, contributedMsat, firstMsat, funded }: BookedChannel): ChainEntry[] {
  if (funded === undefined) return [];
  const common = { account, counterparty: peer, ...funded };
  const push: ChainEntry = { kind: 'push', amountMsat: firstMsat - contributedMsat, ...common };
  return contributedMsat === 0n ? [push] : [{ kind: 'channelOpen', amountMsat: contributedMsat, ...common }, push];
}

// Books the splices of a channel. A splice counts from its block, as the wallet's coins do, and not from its lock.

export interface BookedSplice extends OwnSplice {
  readonly blockHeight: number;
}

/** Returns our splices that blocks hold. The wallet knows the block better, since it follows every reorg. */
const bookedSplices = (data: ChannelData, wallet: WalletTransactions): BookedSplice[] =>
  ownSplicesOf(data).flatMap((splice) => {
    const { blockHeight } = wallet.get(splice.txid) ?? splice;
    return blockHeight === undefined ? [] : [{ ...splice, blockHeight }];
  });

/** Returns what the splices up to a block have added to our balance. */
export const splicedByMsat = (splices: readonly BookedSplice[], height: number): Msat =>
  toMsat(sumOf(splices.filter(({ blockHeight }) => isBy(height, blockHeight)).map((each) => each.contributionSat)));

/** The channel bears the fee, as it does that of its opening. So the wallet gives a splice in its amount and its fee. */
function spliceEntries(splice: BookedSplice, party: Pick<ChainEntry, 'account' | 'counterparty'>): ChainEntry[] {
  const { txid: reference, kind, contributionSat, feeSat, blockHeight } = splice;
  return [
    { kind, amountMsat: toMsat(contributionSat + feeSat), reference, blockHeight, ...party },
    { kind: 'spliceFee', amountMsat: -toMsat(feeSat), reference, blockHeight, ...party },
  ];
}
