/** Adds up the entries of a period, and holds them against the balances at its two ends. */
import { RunnelError } from '../../../protocols/errors.ts';
import { formatScid } from '../../../protocols/gossip/short-channel-id.ts';
import { sumOf, toMsat, type Msat } from '../../../protocols/units.ts';
import { formatMsat } from '../../common/amounts.ts';
import { paidMsat } from '../../lightning/streams/money.ts';
import type { Stream } from '../../lightning/streams/stream.ts';
import type { BookedChannel } from './booked-channel.ts';
import type { Books, Period } from './books.ts';
import { isBy, UNASSIGNED, WALLET, type BookEntry } from './entry.ts';
import { firstNote } from './noted-shares.ts';
import type { Share } from './shares.ts';
import { streamAccount, streamBalanceMsat, streamCounterparty } from './stream-entries.ts';
import { Sums, sumsOf } from './sums.ts';

/** An account with its balances, which come from journals and coins. */
interface Balances {
  readonly account: string;
  readonly type: 'wallet' | 'channel' | 'stream' | 'unassigned';
  readonly shortChannelId?: string | undefined;
  readonly counterparty?: string;
  readonly openingMsat: Msat;
  readonly closingMsat: Msat;
  /** False if a balance had to be computed from the entries, which then cannot contradict it. */
  readonly isChecked: boolean;
  readonly notes: string[];
}

export interface AccountStatement extends Balances {
  readonly sums: Sums;
  /** The closing balance has this much more than the opening balance and the entries explain. */
  readonly remainderMsat: Msat;
}

export interface Statement {
  /** Accounts without a balance, an entry or a note are left out. */
  readonly accounts: readonly AccountStatement[];
  readonly byCounterparty: ReadonlyMap<string | undefined, Sums>;
}

/** The last blocks before a period's beginning and before its end. */
type Heights = readonly [opening: number, closing: number];

export async function statementOf(books: Books, period: Period): Promise<Statement> {
  const byAccount = new Map<string, Sums>();
  const byCounterparty = new Map<string | undefined, Sums>();
  const paid = new Map<string, Msat>();
  await books.forEach(period, (entry) => {
    sumsOf(byAccount, entry.account).add(entry);
    sumsOf(byCounterparty, entry.counterparty).add(entry);
    addIfOffChain(paid, entry);
  });
  const heights: Heights = [books.heightBefore(period.fromMs), books.heightBefore(period.endMs)];
  const accounts = [
    walletBalances(books, period, heights),
    ...(await channelBalances(books, period, heights, paid)),
    ...books.streams.map((stream) => streamBalances(stream, heights)),
    ...(byAccount.has(UNASSIGNED) ? [UNASSIGNED_BALANCES] : []),
  ].map((balances) => {
    const sums = byAccount.get(balances.account) ?? new Sums();
    return { ...balances, sums, remainderMsat: balances.closingMsat - balances.openingMsat - sums.netMsat };
  });
  const isShown = ({ type, openingMsat, closingMsat, sums, notes }: AccountStatement): boolean =>
    type === 'wallet' || openingMsat !== 0n || closingMsat !== 0n || sums.turnoverMsat !== 0n || notes.length > 0;
  return { accounts: accounts.filter(isShown), byCounterparty };
}

function addIfOffChain(byAccount: Map<string, Msat>, { account, kind, amountMsat, blockHeight }: BookEntry): void {
  if (blockHeight === undefined && kind !== 'channelOpen')
    byAccount.set(account, (byAccount.get(account) ?? 0n) + amountMsat);
}

const UNASSIGNED_BALANCES: Balances = {
  account: UNASSIGNED,
  type: 'unassigned',
  openingMsat: 0n,
  closingMsat: 0n,
  isChecked: false,
  notes: [
    'The node no longer knows which channels these entries belong to. Those channels show the opposite remainder.',
  ],
};

function walletBalances(books: Books, { fromMs, endMs }: Period, [opening, closing]: Heights): Balances {
  const { sources, transactions, cutoff, channels } = books;
  const { history } = sources.wallet;
  const balanceMsat = (timeMs: number, height: number): Msat =>
    toMsat(history.balanceSatAt(height)) -
    sumOf([...channels.values()].map((each) => books.earlyMsat(each, timeMs, height)));
  const waiting = [...transactions.values()].filter(({ blockHeight }) => blockHeight === undefined).length;
  const note = `Transactions count once they are confirmed. ${waiting} ${waiting === 1 ? 'is' : 'are'} still unconfirmed.`;
  return {
    account: WALLET,
    type: 'wallet',
    openingMsat: balanceMsat(fromMs, opening),
    closingMsat: balanceMsat(endMs, closing),
    isChecked: true,
    notes: waiting > 0 && endMs >= cutoff.timeMs ? [note] : [],
  };
}

function streamBalances(stream: Stream, [opening, closing]: Heights): Balances {
  const isOpen = isBy(closing, stream.confirmedHeight) && !isBy(closing, stream.data.spentHeight);
  const note =
    'Payments in a stream channel have no timestamps, so they count when the channel closes. So far they total ' +
    `${formatMsat(paidMsat(stream))}.`;
  return {
    account: streamAccount(stream),
    type: 'stream',
    counterparty: streamCounterparty(stream),
    openingMsat: streamBalanceMsat(stream, opening),
    closingMsat: streamBalanceMsat(stream, closing),
    isChecked: true,
    notes: isOpen ? [note] : [],
  };
}

/** `paid` has what payments and forwards added to each account within the period. */
async function channelBalances(
  books: Books,
  period: Period,
  heights: Heights,
  paid: ReadonlyMap<string, Msat>,
): Promise<Balances[]> {
  const openings = await knownShares(books, period.fromMs, heights[0]);
  const closings = await knownShares(books, period.endMs, heights[1]);
  const countedBack = closings.size < books.channels.size ? await sharesCountedBack(books, period.endMs) : closings;
  return [...books.channels].map(([index, channel]) => {
    const { account, peer, data } = channel;
    const [opening, closing] = [openings.get(index), closings.get(index)];
    const closingMsat = (closing ?? countedBack.get(index))?.shareMsat;
    if (closingMsat === undefined)
      throw new RunnelError('journal_pruned', 'a journal was pruned while the ledger was being read: try again');
    const openingMsat = opening?.shareMsat ?? closingMsat - (paid.get(account) ?? 0n);
    return {
      account,
      type: 'channel',
      shortChannelId: data.shortChannelId === undefined ? undefined : formatScid(data.shortChannelId),
      counterparty: peer,
      openingMsat:
        books.balanceMsat(channel, openingMsat, heights[0]) + books.earlyMsat(channel, period.fromMs, heights[0]),
      closingMsat:
        books.balanceMsat(channel, closingMsat, heights[1]) + books.earlyMsat(channel, period.endMs, heights[1]),
      isChecked: opening !== undefined && closing !== undefined && !data.isRecovered,
      notes: channelNotes(books, channel, period, heights, [opening, closing]),
    };
  });
}

/** Adds what needs no journal: a channel that waits for its funding has carried no payment, unless it is zero-conf. */
async function knownShares(books: Books, timeMs: number, height: number): Promise<Map<number, Share>> {
  const shares = await books.sharesAt(timeMs);
  for (const [index, { funded, data, firstMsat }] of books.channels) {
    if (!shares.has(index) && !isBy(height, funded?.blockHeight) && data.isZeroConf !== true)
      shares.set(index, { shareMsat: firstMsat, inFlightMsat: 0n });
  }
  return shares;
}

/** Computes the shares at a time from the next ones that are known, by taking back the payments in between. */
async function sharesCountedBack(books: Books, timeMs: number): Promise<Map<number, Share>> {
  const [endMs, shares] = await laterShares(books, timeMs);
  const paid = new Map<string, Msat>();
  await books.forEach({ fromMs: timeMs, endMs }, (entry) => addIfOffChain(paid, entry));
  for (const [index, { account }] of books.channels) {
    const later = shares.get(index);
    if (later) shares.set(index, { shareMsat: later.shareMsat - (paid.get(account) ?? 0n), inFlightMsat: 0n });
  }
  return shares;
}

/** Returns the shares at the end of the archived history, or else those of the next note, or else those of today. */
async function laterShares(books: Books, timeMs: number): Promise<[timeMs: number, Map<number, Share>]> {
  const { archivedMs, cutoff, channels, sources } = books;
  const atCut = timeMs < archivedMs ? await books.sharesAt(archivedMs) : undefined;
  if (atCut?.size === channels.size) return [archivedMs, atCut];
  const note = firstNote(sources.database, Math.max(timeMs, archivedMs), cutoff.timeMs);
  if (note === undefined) return [cutoff.timeMs, await books.sharesAt(cutoff.timeMs)];
  const shares = await books.sharesAt(note.timeMs);
  for (const [index, { firstMsat }] of channels) {
    if (!shares.has(index)) shares.set(index, { shareMsat: note.sharesMsat.get(index) ?? firstMsat, inFlightMsat: 0n });
  }
  return [note.timeMs, shares];
}

function channelNotes(
  { endings, earlyFundings, archivedMs }: Books,
  { account, data, funded, firstMsat, isPushKnown }: BookedChannel,
  { fromMs, endMs }: Period,
  [opening, closing]: Heights,
  shares: readonly [Share | undefined, Share | undefined],
): string[] {
  const ending = endings.get(data.channelIndex);
  const isOver = ending !== undefined && ending.close.blockHeight <= opening && ending.heldMsat(opening) === 0n;
  if (isOver || (!isBy(closing, funded?.blockHeight) && data.isZeroConf !== true)) return [];
  if (data.isRecovered)
    return [
      'The channel was restored from a backup, which records no payments or splices. Their net amount appears as ' +
        'a remainder when the channel closes.',
    ];
  const notes = (['opening', 'closing'] as const).flatMap((edge, position) => {
    const share = shares[position];
    const isArchived = (edge === 'opening' ? fromMs : endMs) < archivedMs;
    const why = isArchived
      ? `The ${edge} balance is in archived history`
      : `The journal no longer has the ${edge} balance`;
    if (share === undefined) return `${why}. It is calculated from a later balance, and not checked.`;
    return share.inFlightMsat === 0n
      ? []
      : `The ${edge} balance includes ${formatMsat(share.inFlightMsat)} in outgoing HTLCs.`;
  });
  if (!isBy(closing, funded?.blockHeight) && shares[1] !== undefined && shares[1].shareMsat < firstMsat)
    notes.push(
      'The channel sent payments before its funding transaction confirmed, so ' +
        `${earlyFundings.has(account) ? 'that transaction counts from when the channel opened' : 'its balance is negative until the confirmation'}.`,
    );
  if (data.foundSplices !== undefined)
    notes.push(
      'The node has lost the records of splices of this channel. The net amount of those splices and of later ' +
        'payments appears as a remainder when the channel closes.',
    );
  if (!isPushKnown && !isBy(opening, funded?.blockHeight))
    notes.push(
      'The journal no longer records whether the channel opened with a push amount. A push would appear as a ' +
        'remainder.',
    );
  const heldMsat = ending !== undefined && ending.close.blockHeight <= closing ? ending.heldMsat(closing) : 0n;
  if (heldMsat > 0n)
    notes.push(`The channel is closed, and ${formatMsat(heldMsat)} had not been swept by the end of the period.`);
  return notes;
}
