/** Reads a node's books as they stand at one time and one block. */
import { onFirstFunding } from '../../../machines/channel/splice/funding-views.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { minOf, sumOf, toMsat, toSatFloor, type DisplayTxid, type Msat, type Sat } from '../../../protocols/units.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { Database } from '../../common/storage/database.ts';
import type { ChannelStore } from '../../lightning/channels/channel-store.ts';
import type { StreamStore } from '../../lightning/streams/stream-store.ts';
import type { Stream } from '../../lightning/streams/stream.ts';
import { ArchivedSums } from './archived-sums.ts';
import { bookedChannel, fundingEntries, splicedByMsat, type BookedChannel } from './booked-channel.ts';
import { Ending } from './ending.ts';
import { isBy, WALLET, type BookEntry, type ChainEntry } from './entry.ts';
import { HtlcBookings } from './htlc-bookings.ts';
import type { JournalReceipts } from './journal-receipts.ts';
import { LightningEntries } from './lightning-entries.ts';
import { sharesAt, type Share } from './shares.ts';
import { streamEntries } from './stream-entries.ts';
import { readTransactions, withWalletEntries, type WalletTransactions } from './wallet-entries.ts';

export interface BooksSources {
  readonly database: Database;
  readonly channelStore: ChannelStore;
  readonly streamStore: Pick<StreamStore, 'live' | 'ended'>;
  readonly wallet: Pick<Wallet, 'history' | 'owns'>;
  readonly journalReceipts: JournalReceipts;
  /** Makes sure that the wallet's history has the times of these blocks. */
  readonly readBlockTimes: (heights: readonly number[]) => Promise<void>;
}

/** The books leave out payments from this time on, and blocks above this height. So all pages of a report agree. */
export interface Cutoff {
  readonly timeMs: number;
  readonly height: number;
  /** History before this time was archived when the report began. */
  readonly archivedMs?: number | undefined;
}

/** A period begins at `fromMs`, and ends just before `endMs`. */
export interface Period {
  readonly fromMs: number;
  readonly endMs: number;
}

/** A page has about this many each of payments, receipts, forwards and on-chain entries. Other work goes on between pages. */
const PAGE_ROWS = 250;

type Dated = BookEntry & ChainEntry;

export class Books {
  readonly sources: BooksSources;
  readonly cutoff: Cutoff;
  /** Before this time, payments, receipts and forwards have only sums. */
  readonly archivedMs: number;
  readonly channels = new Map<number, BookedChannel>();
  readonly endings = new Map<number, Ending>();
  /** Funding transactions that count before they confirm, keyed by the channel's account. */
  readonly earlyFundings = new Map<string, BookEntry>();
  readonly streams: readonly Stream[];
  readonly transactions: WalletTransactions;
  readonly #paidToCold: ReadonlyMap<DisplayTxid, Sat>;
  readonly #bookings: HtlcBookings;
  readonly #lightning: LightningEntries;
  readonly #archived: ArchivedSums;
  /** The on-chain entries are in the order of their blocks. One without an amount only marks its block for `heightBefore`. */
  #onChain: readonly Dated[] = [];
  #lostFundings: ReadonlyMap<number, BookEntry> = new Map();

  private constructor(sources: BooksSources, cutoff: Cutoff, transactions: WalletTransactions) {
    this.sources = sources;
    this.cutoff = cutoff;
    this.transactions = transactions;
    this.streams = [...sources.streamStore.ended(Number.MAX_SAFE_INTEGER).reverse(), ...sources.streamStore.live()];
    this.#paidToCold = sources.wallet.history.paidToCold();
    this.#archived = new ArchivedSums(sources.database);
    this.archivedMs = cutoff.archivedMs ?? this.#archived.cutMs;
    this.#bookings = new HtlcBookings(sources.database);
    this.#lightning = new LightningEntries({ channels: this.channels, ...sources });
  }

  static async read(sources: BooksSources, cutoff: Cutoff): Promise<Books> {
    const { channelStore: store, wallet } = sources;
    const books = new Books(sources, cutoff, await readTransactions(wallet.history));
    const entries = books.streams.flatMap((stream) => streamEntries(stream, wallet.history));
    for (const index of [...store.indexes('live'), ...store.indexes('ended')].sort((a, b) => a - b)) {
      entries.push(...books.#addChannel(index));
      await letOthersWork();
    }
    await books.#addEarlyFundings();
    const joined = await withWalletEntries(entries, books.transactions, books.earlyFundings);
    await books.#date(withColdEntries(joined, books.#paidToCold));
    books.#lostFundings = await lostFundings(store, books.#bookings, books.channels, cutoff.timeMs);
    return books;
  }

  /** Returns the first entries of a period, oldest first, and the time at which the next page begins. */
  async page({ fromMs, endMs }: Period): Promise<{ entries: BookEntry[]; nextMs: number | undefined }> {
    const first = this.#firstOnChain(fromMs);
    const isArchived = this.#isArchived(fromMs);
    const lastMs = Math.min(endMs, isArchived ? this.archivedMs : this.cutoff.timeMs);
    const lightningEndMs = (isArchived ? this.#archived : this.#lightning).windowEnd(fromMs, lastMs, PAGE_ROWS);
    const pageEndMs = Math.min(
      isArchived || lightningEndMs < lastMs ? lightningEndMs : endMs,
      (this.#onChain[first + PAGE_ROWS]?.timeMs ?? Infinity) + 1,
    );
    const isInPage = ({ timeMs }: BookEntry): boolean => fromMs <= timeMs && timeMs < pageEndMs;
    const entries = [
      ...this.#onChain.slice(first, this.#firstOnChain(pageEndMs)),
      ...[...this.earlyFundings.values()].filter(isInPage).flatMap(withWalletSide),
      ...(isArchived
        ? this.#archived.within(fromMs, pageEndMs, this.channels)
        : await this.#lightning.within(fromMs, Math.min(pageEndMs, lastMs))),
      ...[...this.#lostFundings.values()].filter(isInPage),
    ];
    return {
      entries: entries.filter(({ amountMsat }) => amountMsat !== 0n).sort((a, b) => a.timeMs - b.timeMs),
      nextMs: pageEndMs < endMs ? pageEndMs : undefined,
    };
  }

  /** Calls `visit` for each entry of a period, and lets other work go on in between. */
  async forEach({ fromMs, endMs }: Period, visit: (entry: BookEntry) => void): Promise<void> {
    for (let atMs: number | undefined = fromMs; atMs !== undefined; await letOthersWork()) {
      const { entries, nextMs } = await this.page({ fromMs: atMs, endMs });
      entries.forEach(visit);
      atMs = nextMs;
    }
  }

  /** Returns the last block before a time that has something for the books, or 0. */
  heightBefore(timeMs: number): number {
    return this.#onChain[this.#firstOnChain(timeMs) - 1]?.blockHeight ?? 0;
  }

  /** The journal of a channel whose funding was lost still has our share, which is worth nothing from then on. */
  async sharesAt(timeMs: number): Promise<Map<number, Share>> {
    const atMs = Math.min(timeMs, this.cutoff.timeMs);
    const { channelStore } = this.sources;
    const kind = { isArchived: this.#isArchived(atMs), isPresent: atMs === this.cutoff.timeMs };
    const shares = await sharesAt(channelStore, this.#bookings, this.channels, atMs, kind);
    for (const [index, lost] of this.#lostFundings) {
      const share = shares.get(index);
      if (share !== undefined && lost.timeMs < atMs)
        shares.set(index, { shareMsat: share.shareMsat + lost.amountMsat, inFlightMsat: 0n });
    }
    return shares;
  }

  /** Returns a channel's balance from our share of it, and from what the chain has done up to a block. */
  balanceMsat({ data, funded, firstMsat, splices }: BookedChannel, shareMsat: Msat, height: number): Msat {
    const splicedMsat = shareMsat + splicedByMsat(splices, height);
    const ending = this.endings.get(data.channelIndex);
    if (ending !== undefined && ending.close.blockHeight <= height)
      return ending.heldMsat(height) + splicedMsat - ending.shareMsat;
    return isBy(height, funded?.blockHeight) ? splicedMsat : splicedMsat - firstMsat;
  }

  /** Returns what has moved from the wallet to a channel before a time, although no block up to `height` has that. */
  earlyMsat({ account, funded }: BookedChannel, timeMs: number, height: number): Msat {
    const early = this.earlyFundings.get(account);
    return early === undefined || early.timeMs >= timeMs || isBy(height, funded?.blockHeight) ? 0n : early.amountMsat;
  }

  /** Throws if the answer has changed since the report began, which would then count some entries twice or never. */
  #isArchived(timeMs: number): boolean {
    const { cutMs } = this.#archived;
    if (timeMs < cutMs && cutMs !== this.archivedMs)
      throw new RunnelError('history_archived', 'history was archived while the ledger was being read: try again');
    return timeMs < cutMs;
  }

  async #addEarlyFundings(): Promise<void> {
    for (const channel of this.channels.values()) {
      const early = earlyFunding(this.sources.channelStore, channel, this.transactions);
      if (early === undefined || early.timeMs >= this.cutoff.timeMs) continue;
      const height = channel.funded?.blockHeight ?? Infinity;
      // The time in a block's header may be before the opening.
      if (height > this.cutoff.height || early.timeMs < (await this.#blockTimeMs(height)))
        this.earlyFundings.set(channel.account, early);
      await letOthersWork();
    }
  }

  #addChannel(index: number): ChainEntry[] {
    const { channelStore, wallet } = this.sources;
    const channel = bookedChannel(channelStore, index, this.transactions);
    if (channel === undefined) return [];
    const ending = Ending.of(channel, {
      wallet: this.transactions,
      history: wallet.history,
      paysCold: (txid) => this.#paidToCold.has(txid),
      owns: (script) => wallet.owns(script),
      isBooked: (htlc) =>
        this.#bookings
          .legsWith(index, htlc, this.cutoff.timeMs, true)
          .some(
            ({ channelIndex, direction, id, bookedMs }) =>
              channelIndex === index &&
              direction === htlc.details.direction &&
              id === htlc.details.id &&
              bookedMs !== undefined,
          ),
    });
    this.channels.set(index, channel);
    if (ending !== undefined) this.endings.set(index, ending);
    return [...fundingEntries(channel), ...(ending?.entries() ?? [])];
  }

  /** A block's time may be before that of its parent. It then counts as the parent's, so that no coin is spent before it exists. */
  async #date(entries: readonly ChainEntry[]): Promise<void> {
    const mined = entries.filter(({ blockHeight }) => blockHeight <= this.cutoff.height);
    const dated: Dated[] = [];
    for (const entry of mined.sort((a, b) => a.blockHeight - b.blockHeight)) {
      const last = dated.at(-1);
      const timeMs = last?.blockHeight === entry.blockHeight ? last.timeMs : await this.#blockTimeMs(entry.blockHeight);
      dated.push({ timeMs: Math.max(timeMs, last?.timeMs ?? 0), ...entry });
      if (dated.length % PAGE_ROWS === 0) await letOthersWork();
    }
    this.#onChain = dated;
  }

  /** The wallet stores no time if a block arrives while the backend answers, so the backend may be asked again. */
  async #blockTimeMs(height: number): Promise<number> {
    const { wallet, readBlockTimes } = this.sources;
    for (;;) {
      const timeMs = wallet.history.blockTimeMs(height);
      if (timeMs !== undefined) return timeMs;
      await readBlockTimes([height]);
    }
  }

  /** Returns the position of the first on-chain entry at or after a time. */
  #firstOnChain(timeMs: number): number {
    let [low, high] = [0, this.#onChain.length];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if ((this.#onChain[middle]?.timeMs ?? timeMs) < timeMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

// Names the money that went to cold storage. It has left the node's accounts, but its owner still has it.

/**
 * Takes what each transaction paid to cold storage out of its withdrawals. A sweep has none: all that it did not pay to
 * the wallet stands as its fee. Channels that share a sweep share the rest by their amounts.
 */
function withColdEntries(entries: readonly ChainEntry[], paid: ReadonlyMap<DisplayTxid, Sat>): ChainEntry[] {
  const leaving = new Map<DisplayTxid, ChainEntry[]>();
  for (const entry of entries) {
    const { reference, kind, amountMsat } = entry;
    if (paid.has(reference) && amountMsat < 0n && (kind === 'withdrawal' || kind === 'sweepFee'))
      leaving.set(reference, [...(leaving.get(reference) ?? []), entry]);
  }
  const coldSats = new Map<ChainEntry, Sat>();
  for (const [txid, all] of leaving) {
    const withdrawals = all.filter(({ kind }) => kind === 'withdrawal');
    const sources = withdrawals.length > 0 ? withdrawals : all;
    let sourcesSat = sumOf(sources.map(({ amountMsat }) => toSatFloor(-amountMsat)));
    let leftSat = minOf(paid.get(txid) ?? 0n, sourcesSat);
    for (const source of sources) {
      const sourceSat = toSatFloor(-source.amountMsat);
      const coldSat = leftSat === 0n ? 0n : (leftSat * sourceSat) / sourcesSat;
      coldSats.set(source, coldSat);
      leftSat -= coldSat;
      sourcesSat -= sourceSat;
    }
  }
  return entries.flatMap((entry): ChainEntry[] => {
    const coldMsat = toMsat(coldSats.get(entry) ?? 0n);
    if (coldMsat === 0n) return [entry];
    return [
      { ...entry, kind: 'coldStorage', amountMsat: -coldMsat, counterparty: undefined },
      { ...entry, amountMsat: entry.amountMsat + coldMsat },
    ];
  });
}

// Books the funding of a zero-conf channel from its opening, if the wallet has paid it. Such a channel may pay at once,
// and would be below zero until the funding transaction confirms.

/** Returns the entry that gives such a channel our first share. The fee and a push count with the block, as ever. */
function earlyFunding(
  store: ChannelStore,
  { data, value, account, peer, firstMsat }: BookedChannel,
  wallet: WalletTransactions,
): BookEntry | undefined {
  if (!data.isOpener || data.isZeroConf !== true || value.lifecycle === 'abandoned') return undefined;
  const { funding } = onFirstFunding(data);
  const movement = funding && wallet.get(displayTxid(funding.txid));
  const [opening] = store.journal(data.channelIndex, 0, 1, true);
  if (movement === undefined || movement.spentSat === 0n || opening?.entry.sequence !== 0) return undefined;
  const { txid: reference, label } = movement;
  const timeMs = opening.entry.time;
  return { timeMs, account, kind: 'channelOpen', amountMsat: firstMsat, counterparty: peer, reference, label };
}

const withWalletSide = (entry: BookEntry): BookEntry[] => [
  { ...entry, account: WALLET, amountMsat: -entry.amountMsat },
  entry,
];

// Books the end of a zero-conf channel that carried payments, and that the node gave up since no block took its funding.

/**
 * Returns an entry for each such channel before `endMs`, by its index. The entry takes back all that payments have moved
 * in the channel. No block marks that end, so it has the time of the journal's last entry.
 */
async function lostFundings(
  store: ChannelStore,
  bookings: HtlcBookings,
  channels: ReadonlyMap<number, BookedChannel>,
  endMs: number,
): Promise<Map<number, BookEntry>> {
  const entries = new Map<number, BookEntry>();
  const lost = [...channels].filter(([, { value, funded }]) => value.lifecycle === 'abandoned' && funded === undefined);
  if (lost.length === 0) return entries;
  const shares = await sharesAt(store, bookings, channels, endMs);
  for (const [index, { data, account, peer, firstMsat }] of lost) {
    const [last] = store.journal(index, (store.journalHead(index)?.length ?? 1) - 1, 1, true);
    const share = shares.get(index);
    if (last === undefined || last.entry.time >= endMs || share === undefined || data.funding === undefined) continue;
    entries.set(index, {
      timeMs: last.entry.time,
      account,
      kind: 'fundingLost',
      amountMsat: firstMsat - share.shareMsat,
      counterparty: peer,
      reference: displayTxid(data.funding.txid),
    });
  }
  return entries;
}
