import type { Transaction } from 'bitcoinjs-lib';
import { hasOwnFunds } from '../../../machines/channel/dual-funding/funding-views.ts';
import { otherOpeningNamed } from '../../../machines/channel/dual-funding/other-openings.ts';
import { FUNDING_TIMEOUT_BLOCKS } from '../../../machines/channel/resolution/deadlines.ts';
import { revokedNumberOf, unmatchedSats } from '../../../machines/channel/resolution/spending.ts';
import { attemptsOf, isDualFundingPending } from '../../../machines/channel/splice/attempts.ts';
import { confirmedSplice } from '../../../machines/channel/splice/funding-views.ts';
import { type OutputHtlc } from '../../../machines/onchain/output.ts';
import type { Block, BlockRef, ChainEvent } from '../../bitcoin/chain/chain.ts';
import type { Wallet } from '../../bitcoin/wallet/wallet.ts';
import { CHANNELS_PER_TURN } from '../../common/runtime/dispatcher.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { Database, Migration } from '../../common/storage/database.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import { walletEntry, type MoneyFeed } from '../feed/money-feed.ts';
import type { Slots } from '../slots.ts';
import type { Streams } from '../streams/streams.ts';
import { channelsAffectedBy, isDeepEnough } from './affected-channels.ts';
import { BlockWatch } from './block-watch.ts';
import { isNews, isUndoing, MissedBlocks } from './missed-blocks.ts';
import { PartialBlock } from './partial-block.ts';
import { foundSplicesRemoved, isOwnSplice, rivalsAt, spliceAt, spliceConfirmed, spliceFound } from './splice-feed.ts';
import { loadBlock, saveBlock } from './stored-block.ts';

export const chainMigrations: readonly Migration[] = [
  {
    name: 'tip',
    sql: 'CREATE TABLE chain_tip (id INTEGER PRIMARY KEY CHECK (id = 0), height INTEGER NOT NULL, hash TEXT NOT NULL) STRICT;',
  },
  {
    name: 'what a frozen channel saw last',
    sql: 'CREATE TABLE frozen_at (height INTEGER NOT NULL, hash TEXT NOT NULL) STRICT;',
  },
  {
    name: 'partly processed block',
    sql: 'CREATE TABLE partial_block (height INTEGER NOT NULL, hash TEXT NOT NULL) STRICT;',
  },
  {
    name: 'checksums of blocks',
    sql: `
      ALTER TABLE chain_tip ADD COLUMN checksum INTEGER;
      ALTER TABLE frozen_at ADD COLUMN checksum INTEGER;
      ALTER TABLE partial_block ADD COLUMN checksum INTEGER;
    `,
  },
  {
    name: 'a rescan for each channel',
    sql: `
      CREATE TABLE missed_blocks (
        channel_index INTEGER PRIMARY KEY, height INTEGER NOT NULL, has_missed_reorg INTEGER NOT NULL
      ) STRICT;
      -- Earlier versions did not store which channel was frozen.
      INSERT INTO missed_blocks SELECT channel_index, height, 0 FROM frozen_at, channels WHERE ended = 0;
      DROP TABLE frozen_at;
    `,
  },
];

/**
 * Applies chain events to the node's state, within turns. A block's effects on the channels, the wallet and the stored
 * chain tip are written in one database transaction. After a restart, all three therefore agree on the last processed
 * block, and the node resumes from there. Only a block that affects many channels takes several turns: see `prepare`.
 */
export class ChainFeed {
  readonly missed: MissedBlocks;
  readonly #database: Database;
  readonly #wallet: Wallet;
  readonly #slots: Pick<Slots, 'outsideCoins'>;
  readonly #moneyFeed: Pick<MoneyFeed, 'add'>;
  readonly #channels: ChannelManager;
  readonly #streams: Pick<Streams, 'all' | 'blockConnected' | 'revertTo'>;
  /** Returns true if the next block was mined while the node was offline: see `BlockConnected.wasMissed`. */
  isMissed: () => boolean = () => false;
  channelsPerTurn = CHANNELS_PER_TURN;
  readonly #partial: PartialBlock;
  #pending: ChainEvent[] = [];
  #tip: BlockRef | undefined;
  #savedTip: BlockRef | undefined;
  #rewound: BlockRef | undefined;

  constructor(options: {
    database: Database;
    wallet: Wallet;
    slots: Pick<Slots, 'outsideCoins'>;
    moneyFeed: Pick<MoneyFeed, 'add'>;
    channels: ChannelManager;
    streams: Pick<Streams, 'all' | 'blockConnected' | 'revertTo'>;
  }) {
    this.#database = options.database;
    this.#wallet = options.wallet;
    this.#slots = options.slots;
    this.#moneyFeed = options.moneyFeed;
    this.#channels = options.channels;
    this.#streams = options.streams;
    this.#database.migrate('chain', chainMigrations);
    this.#partial = new PartialBlock(this.#database);
    this.#savedTip = loadBlock(this.#database, 'chain_tip');
    this.missed = new MissedBlocks(this.#database);
    this.#tip = this.#savedTip;
  }

  /** The last block that the node has processed. It may not be committed to the database yet. */
  get tip(): BlockRef | undefined {
    return this.#tip;
  }

  /** The height of the last processed block, 0 before the first one. */
  get height(): number {
    return this.#tip?.height ?? 0;
  }

  /**
   * True if an empty block would change nothing but the node's block height. The node can then process many empty
   * blocks in one turn.
   */
  get isIdle(): boolean {
    return this.#streams.all().length === 0 && this.#channels.count(isConcerned) === 0;
  }

  /**
   * Returns the block after which the node resumes following the chain. On the first start, stores and returns `tip`.
   * Must be called within a turn.
   */
  startAt(tip: BlockRef): BlockRef {
    return (this.#tip ??= tip);
  }

  /**
   * Rewinds to `block`, so that all later blocks are processed again (see `Wallet.rewindTo`). Must be called within a
   * turn, before the node starts following the chain.
   */
  rewindTo(block: BlockRef): void {
    this.#tip = block;
    this.#rewound = block;
    this.#streams.revertTo(block.height);
  }

  /**
   * Force closes the channels whose HTLC deadlines passed while the node was offline. Call this once the peers have had
   * time to reconnect and report any data loss. Must be called within a turn.
   */
  checkDeadlines(turn: Turn): void {
    if (this.#tip === undefined) return;
    for (const channel of this.#channels.where(isConcerned)) {
      notify(channel, { type: 'blockConnected', height: this.#tip.height, transactions: [] }, turn);
    }
  }

  /** True if the next chain event needs `prepare`, even if its block is empty. */
  get hasPartialBlock(): boolean {
    return this.#partial.state !== undefined;
  }

  /**
   * Passes a block to some of the channels that it affects, if they are too many for one turn. Call this in one turn
   * after another until it returns true, and then call `handle` in that same turn.
   */
  prepare(event: ChainEvent, turn: Turn): boolean {
    const { block: partial, told = new Set<number>() } = this.#partial.state ?? {};
    const { height, hash } = event.block;
    // After a rewind, older blocks come first. They do not show whether the partial block is still in the chain.
    if (partial !== undefined && event.type === 'blockConnected' && height < partial.height) return true;
    if (partial !== undefined && partial.hash !== hash) {
      this.undo(this.#channels.all(), partial.height, turn);
      this.#partial.state = undefined;
      return false;
    }
    if (event.type !== 'blockConnected') return true;
    // Channels that a peer opens meanwhile wait for `handle`. Otherwise the peer could keep the block from completing.
    // So do dual-funded opens and splices, which must not release UTXOs before the wallet has seen them spent.
    const untold = this.#untold(event.block).filter(
      ({ data }) => (data.isOpener || data.openedAtHeight !== this.height) && attemptsOf(data).length === 0,
    );
    if (untold.length <= this.channelsPerTurn) return true;
    const some = untold.slice(0, this.channelsPerTurn);
    this.tellChannels(some, { height, isBuried: event.isBuried === true }, event.block.transactions.entries(), turn);
    this.#partial.state = { block: { height, hash }, told: new Set([...told, ...some.map(({ index }) => index)]) };
    return false;
  }

  /** Applies a connected or disconnected block to the node's state. Must be called within a turn. */
  handle(event: ChainEvent, turn: Turn): void {
    this.#pending.push(event);
    if (event.type === 'blockConnected') this.#connected(event.block, event.isBuried === true, turn);
    else this.#disconnected(event.block, event.below, turn);
  }

  /**
   * Sends a block's events to `channels`. `placed` pairs transactions with their index in the block, and must include
   * every transaction that concerns these channels. Must be called within a turn.
   *
   * While the node is catching up (`isBuried`), we postpone funding depth updates and funding timeouts until we reach
   * the tip. This saves one database write per channel for each block.
   */
  tellChannels(
    channels: readonly LiveChannel[],
    { height, isBuried = false }: { readonly height: number; readonly isBuried?: boolean },
    placed: Iterable<[number, Transaction]>,
    turn: Turn,
  ): void {
    const watch = new BlockWatch(channels);
    const confirmed = new Set<LiveChannel>();
    for (const [transactionIndex, transaction] of placed) {
      const closing: LiveChannel[] = [];
      for (const channel of watch.channelsSpentBy(transaction)) {
        const { data } = channel;
        const isKnown = isOwnSplice(data, transaction);
        const splice = isKnown
          ? spliceConfirmed(data, transaction, { blockHeight: height, transactionIndex })
          : spliceFound(data, transaction, height);
        if (splice?.type === 'spliceFound') watch.follow(transaction.getHash(), splice.outputIndexes, channel);
        if (splice !== undefined) {
          notify(channel, splice, turn);
          confirmed.add(channel);
        } else if (!isKnown) closing.push(channel);
      }
      for (const channel of closing) this.#fundingSpent(channel, transaction, height, turn);
      for (const { channel, outpoint } of watch.ruledOutBy(transaction))
        notify(channel, { type: 'outputRuledOut', ...outpoint }, turn);
      for (const { channel, txid } of watch.splicesDoubleSpentBy(transaction))
        notify(channel, { type: 'rivalDepth', txid, depth: 1, blockHeight: height }, turn);
      watch.noteSpends(transaction, closing);
      for (const { channel, output } of watch.channelsFundedBy(transaction)) {
        const place = { blockHeight: height, transactionIndex, amountSat: output.value, script: output.script };
        const txid = transaction.getHash();
        if (isDualFundingPending(channel.data) || otherOpeningNamed(channel.data, txid) !== undefined)
          notify(channel, { type: 'attemptConfirmed', txid }, turn);
        notify(channel, { type: 'fundingDepth', depth: 1, ...place }, turn);
        confirmed.add(channel);
      }
      for (const { channel, funding, output } of watch.fundingOutputsFoundIn(transaction)) {
        const place = { blockHeight: height, transactionIndex, amountSat: output.value, script: output.script };
        notify(channel, { type: 'fundingFound', funding, ...place }, turn);
        confirmed.add(channel);
      }
    }
    const missed = new Map(this.missed.all().map((each) => [each.channelIndex, each]));
    for (const channel of channels) {
      // Depth would make final what the channel wrongly believes: a close that is undone, or that it is unfunded.
      const { hasMissedReorg } = missed.get(channel.index) ?? {};
      if (hasMissedReorg === true) continue;
      const mayBeFunded = missed.has(channel.index) && channel.data.confirmation === undefined;
      if (!confirmed.has(channel) && !isBuried && !mayBeFunded) this.#deepen(channel, height, turn);
      const transactions = watch.relevantTo(channel);
      if (transactions === undefined && !isConcerned(channel)) continue;
      const lateness = this.isMissed() ? ({ wasMissed: true } as const) : {};
      notify(channel, { type: 'blockConnected', height, transactions: transactions ?? [], ...lateness }, turn);
    }
  }

  persist(): void {
    this.#partial.persist();
    if (this.#rewound !== undefined) this.#wallet.rewindTo(this.#rewound);
    this.#noteMissed();
    for (const event of this.#pending) {
      this.#tellWallet(event);
      this.#slots.outsideCoins.handleChainEvent(event);
    }
    if (this.#tip === undefined || this.#tip === this.#savedTip) return;
    saveBlock(this.#database, 'chain_tip', this.#tip);
  }

  committed(): void {
    this.#partial.committed();
    for (const event of this.#pending)
      if (event.type === 'blockConnected') this.#wallet.deposits.blockConnected(event.block.transactions);
    this.#pending = [];
    this.#rewound = undefined;
    this.#savedTip = this.#tip;
  }

  reset(): void {
    this.#partial.reset();
    this.#pending = [];
    this.#rewound = undefined;
    this.#tip = this.#savedTip;
  }

  #noteMissed(): void {
    const height = Math.min(this.height, this.#savedTip?.height ?? 0);
    if (this.#pending.some(({ type }) => type === 'blockDisconnected')) this.missed.revertTo(height);
    for (const [channelIndex, event] of this.#channels.dropped) {
      if (isNews(event)) this.missed.add({ channelIndex, height, hasMissedReorg: isUndoing(event) });
    }
  }

  /**
   * Passes a chain event to the wallet, and adds the affected wallet transactions to the event log. The node processes
   * some blocks twice, so we skip any confirmation that the wallet had already recorded.
   */
  #tellWallet(event: ChainEvent): void {
    const { height } = event.block;
    const before = this.#wallet.reports.movementsAt(height);
    this.#wallet.handleChainEvent(event);
    const known = new Set(before.map(({ txid }) => txid));
    const isReversed = event.type !== 'blockConnected';
    const moved = isReversed
      ? before.toReversed()
      : this.#wallet.reports.movementsAt(height).filter(({ txid }) => !known.has(txid));
    for (const movement of moved) this.#moneyFeed.add(() => walletEntry(movement, isReversed));
  }

  #connected(block: Block, isBuried: boolean, turn: Turn): void {
    const { height, hash } = block;
    this.#tip = { height, hash };
    this.tellChannels(this.#untold(block), { height, isBuried }, block.transactions.entries(), turn);
    if (this.#partial.state?.block.hash === hash) this.#partial.state = undefined;
    this.#streams.blockConnected(block);
    turn.dispatch({ to: 'payments', event: { type: 'blockHeight', height } });
  }

  #untold({ transactions }: Block): LiveChannel[] {
    const told = this.#partial.state?.told;
    return channelsAffectedBy(transactions, this.#channels).filter(({ index }) => told?.has(index) !== true);
  }

  #fundingSpent(channel: LiveChannel, transaction: Transaction, blockHeight: number, turn: Turn): void {
    const revoked = revokedNumberOf(channel.data, transaction);
    const pastHtlcs = revoked === undefined ? [] : this.#pastHtlcs(channel, transaction, revoked);
    const spend = { transaction: transaction.toBuffer(), blockHeight, depth: 1 };
    notify(channel, { type: 'fundingSpent', ...spend, ...(pastHtlcs.length > 0 && { pastHtlcs }) }, turn);
  }

  #pastHtlcs({ index, data, htlcs }: LiveChannel, transaction: Transaction, revoked: number): OutputHtlc[] {
    const found = this.#channels.pastHtlcs(index, revoked);
    const missingSats = unmatchedSats(data, transaction, revoked, htlcs, found);
    // Only damage leaves an output unmatched, so a peer cannot make us run this slow search.
    return missingSats.length === 0 ? found : this.#channels.pastHtlcs(index, revoked, missingSats);
  }

  #disconnected({ height }: BlockRef, below: BlockRef, turn: Turn): void {
    this.#tip = below;
    this.#streams.revertTo(below.height);
    this.undo(this.#channels.all(), height, turn);
  }

  /** Tells the channels that the block at `height` is gone. This changes nothing for a channel that never saw it. */
  undo(channels: Iterable<LiveChannel>, height: number, turn: Turn): void {
    for (const channel of channels) {
      const { confirmation, fundingSpend } = channel.data;
      if (channel.lifecycle === 'closing') notify(channel, { type: 'blockDisconnected', height }, turn);
      // The order matters: first undo the spend of the funding output, and only then undo the confirmation of the
      // funding transaction. Undoing the confirmation may switch the channel back to an earlier funding output.
      if (fundingSpend !== undefined && fundingSpend.blockHeight >= height) {
        notify(channel, { type: 'fundingSpent', ...fundingSpend, depth: 0 }, turn);
      }
      for (const event of foundSplicesRemoved(channel.data, height)) notify(channel, event, turn);
      if (confirmation !== undefined && confirmation.blockHeight >= height) {
        const { blockHeight, transactionIndex, amountSat, script } = confirmation;
        notify(channel, { type: 'fundingDepth', depth: 0, blockHeight, transactionIndex, amountSat, script }, turn);
      }
      for (const event of rivalsAt(channel.data, height - 1, true)) notify(channel, event, turn);
      const splice = spliceAt(channel.data, height - 1);
      if (splice !== undefined) notify(channel, splice, turn);
    }
  }

  /** Notifies a channel of its funding transaction's depth, for as long as the channel needs more confirmations. */
  #deepen(channel: LiveChannel, height: number, turn: Turn): void {
    const { confirmation } = channel.data;
    for (const event of rivalsAt(channel.data, height, false)) notify(channel, event, turn);
    // Report the splice's depth only if it is above 1. When we process an old block a second time, the depth can come
    // out as 0, which the channel would mistake for a reorg.
    const splice = spliceAt(channel.data, height);
    if (splice !== undefined && splice.depth > 1) notify(channel, splice, turn);
    // If a splice has confirmed, do not report the depth of the old funding output. The `spliceDepth` event above may
    // have locked the splice, in which case the old output is no longer the channel's funding output.
    if (confirmedSplice(channel.data) !== undefined) return;
    if (confirmation === undefined) {
      this.#timeOut(channel, height, turn);
      return;
    }
    if (confirmation.blockHeight >= height || isDeepEnough(channel.data)) return;
    notify(channel, { ...confirmation, type: 'fundingDepth', depth: height - confirmation.blockHeight + 1 }, turn);
  }

  #timeOut(channel: LiveChannel, height: number, turn: Turn): void {
    const { openedAtHeight, shortChannelId } = channel.data;
    // If this unconfirmed channel has a `shortChannelId`, its funding transaction confirmed earlier and was then
    // reorged out. We never apply the funding timeout to such a channel.
    if (channel.lifecycle === 'opening' || hasOwnFunds(channel.data) || shortChannelId !== undefined) return;
    if (height - openedAtHeight < FUNDING_TIMEOUT_BLOCKS) return;
    notify(channel, { type: 'fundingTimedOut' }, turn);
  }
}

/**
 * Returns whether the channel must be notified of every block, because an HTLC may reach its deadline or an on-chain
 * output may become resolved.
 */
const isConcerned = ({ lifecycle, htlcs }: LiveChannel): boolean => lifecycle === 'closing' || htlcs.size > 0;

type ToChannel = Parameters<LiveChannel['send']>[0];

function notify({ index }: LiveChannel, event: ToChannel, turn: Turn): void {
  turn.dispatch({ to: 'channel', channelIndex: index, event });
}
