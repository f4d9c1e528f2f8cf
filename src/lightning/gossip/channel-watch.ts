import { p2wsh } from '../../../machines/commitment/scripts.ts';
import { scidToParts } from '../../../protocols/gossip/short-channel-id.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { NodeId } from '../../../protocols/units.ts';
import type { Block, BlockRef } from '../../bitcoin/chain/chain.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { GossipLimits } from './limits.ts';
import type { GossipStore } from './store.ts';
import type { SyncProgress } from './sync-progress.ts';
import { fundingKey } from './unchecked.ts';

export interface ChannelWatchOptions {
  readonly store: GossipStore;
  readonly clock: Clock;
  readonly limits: GossipLimits;
  readonly self: NodeId;
  readonly progress: Pick<SyncProgress, 'heardUntilMs'>;
}

/** A channel that was nearly stale when it came may stay this much too long. */
const PRUNE_INTERVAL_SECONDS = 3_600;

/**
 * Keeps the announced channels in step with the chain and with time. The watch must get every block after the last one
 * that it got, also those from the time when the node was down. Otherwise a channel that was spent in a missed block
 * stays until it is stale.
 */
export class ChannelWatch {
  readonly #store: GossipStore;
  readonly #clock: Clock;
  readonly #limits: GossipLimits;
  readonly #self: NodeId;
  readonly #progress: ChannelWatchOptions['progress'];
  /** Channels that were silent since before this time have been forgotten. */
  #prunedBefore = 0;
  /** Until the limit of staleness passes this time, there is nothing more to forget. */
  #nextPrune = -Infinity;

  constructor({ store, clock, limits, self, progress }: ChannelWatchOptions) {
    this.#store = store;
    this.#clock = clock;
    this.#limits = limits;
    this.#self = self;
    this.#progress = progress;
  }

  /** Marks channels whose funding output the block spends. Forgets channels that were spent long ago or are stale. */
  blockConnected(block: Block): void {
    this.#restore(block);
    for (const transaction of block.transactions) {
      for (const { hash, index, witness } of transaction.ins) {
        const scid = this.#store.channelAt(displayTxid(hash), index) ?? this.#uncheckedSpentBy(witness, index);
        if (scid !== undefined && this.#store.channel(scid)?.spentHeight === undefined) {
          this.#store.setSpent(scid, block.height);
        }
      }
    }
    this.#forgetSpent(block.height);
    this.#forgetStale();
  }

  /**
   * Restores the channels that the removed block had spent. A channel whose funding transaction was in the block is
   * treated as spent.
   */
  blockDisconnected({ height }: BlockRef): void {
    for (const [scid, { spentHeight }] of this.#store.channels()) {
      if (scidToParts(scid).blockHeight >= height) this.#store.setSpent(scid, height);
      else if (spentHeight !== undefined && spentHeight >= height) this.#store.setSpent(scid, undefined);
    }
  }

  /** BOLT 3, "Commitment Transaction": the witness of a funding's spend has four items, and the last is the script. */
  #uncheckedSpentBy(witness: readonly Uint8Array[], outputIndex: number): bigint | undefined {
    const store = this.#store;
    const script = witness[3];
    if (witness.length !== 4 || script === undefined || store.countOf('chain') === store.size) return undefined;
    return store.channelAt(fundingKey(p2wsh(script), outputIndex), outputIndex);
  }

  /** Restores channels whose funding transaction was removed by a reorg and is now back at the same place. */
  #restore(block: Block): void {
    for (const [scid] of this.#store.spentChannels()) {
      const { blockHeight, transactionIndex, outputIndex } = scidToParts(scid);
      const known = blockHeight === block.height ? this.#store.channel(scid) : undefined;
      if (known === undefined) continue;
      const { fundingTxid, evidence } = known;
      const transaction = block.transactions[transactionIndex];
      const script = transaction?.outs[outputIndex]?.script;
      const found = evidence === 'chain' ? transaction?.getId() : script && fundingKey(script, outputIndex);
      if (found === fundingTxid) this.#store.setSpent(scid, undefined);
    }
  }

  /**
   * BOLT 7, "The `channel_announcement` Message": a channel is kept for 72 blocks after its spend, since a splice could
   * be announced in that time.
   */
  #forgetSpent(height: number): void {
    for (const [scid, spentHeight] of this.#store.spentChannels())
      if (height >= spentHeight + this.#limits.forgetSpentAfterBlocks) this.#store.removeChannel(scid);
  }

  /** A channel is not silent just because this node was offline. So its age is counted only up to the last sync. */
  #forgetStale(): void {
    const { heardUntilMs } = this.#progress;
    if (heardUntilMs === undefined) return;
    const oldest = Math.floor(Math.min(heardUntilMs, this.#clock.now()) / 1000) - this.#limits.staleAfterSeconds;
    // Most blocks must not cost a look through the whole graph.
    if (oldest >= this.#prunedBefore && oldest <= this.#nextPrune) return;
    this.#prunedBefore = oldest;
    this.#nextPrune = oldest + PRUNE_INTERVAL_SECONDS;
    const stale: bigint[] = [];
    for (const [scid, { addedAt }] of this.#store.channels()) {
      const lastSign = this.#lastSign(scid, addedAt);
      if (lastSign >= oldest) this.#nextPrune = Math.min(this.#nextPrune, lastSign);
      else if (!this.#isOurs(scid)) stale.push(scid);
    }
    for (const scid of stale) this.#store.removeChannel(scid);
  }

  /**
   * Returns the time from which a channel's age is counted. BOLT 7, "Recommendation on Pruning Stale Entries": the
   * older of the two sides' newest updates counts, since a channel needs both. A side without any update gets as much
   * time from the announcement on. If the announcement is dated later than now, because the clock was set back, the
   * channel is forgotten and learned again.
   */
  #lastSign(scid: bigint, addedAt: number): number {
    const { graph } = this.#store;
    const announcedAt = addedAt * 1000 > this.#clock.now() + this.#limits.maxFutureSeconds * 1000 ? 0 : addedAt;
    return Math.min(...([0, 1] as const).map((direction) => graph.policy(scid, direction)?.timestamp ?? announcedAt));
  }

  /**
   * Tells whether a channel is ours. Our own channels stay as long as they exist, since their announcement is needed
   * when the peer comes back after weeks.
   */
  #isOurs(scid: bigint): boolean {
    const channel = this.#store.graph.channel(scid);
    return channel !== undefined && (channel.nodeId1 === this.#self || channel.nodeId2 === this.#self);
  }
}
