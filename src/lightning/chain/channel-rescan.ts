/**
 * Shows old blocks again to the channels that dropped a chain event while they were frozen, such as the confirmation of a
 * revoked commitment. The wallet and all other channels stay at the chain tip, and go on following the chain.
 */
import { displayTxid } from '../../../protocols/hex.ts';
import type { Chain, ChainEvent } from '../../bitcoin/chain/chain.ts';
import { BlockPrunedError } from '../../bitcoin/chain/errors.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { ChannelManager } from '../channels/channel-manager.ts';
import type { LiveChannel } from '../channels/live-channel.ts';
import type { ChainFeed } from './chain-feed.ts';
import type { Missed } from './missed-blocks.ts';

/** A pruned bitcoind keeps at least this many blocks (`MIN_BLOCKS_TO_KEEP` in its source). */
const KEPT_BLOCKS = 288;
/** After a pruned block we skip this part of the way to the blocks that bitcoind must have, to find its oldest quickly. */
const SKIPPED_PART = 16;

export interface ChannelRescanOptions {
  readonly chain: Pick<Chain, 'follow' | 'unspentOutput'>;
  /** The same backend as `chain`, but its calls are retried until they succeed (see `persistentChain`). */
  readonly startChain: Pick<Chain, 'blockAt'>;
  readonly feed: ChainFeed;
  readonly channels: Pick<ChannelManager, 'get' | 'isFrozen' | 'freeze'>;
  /** See `Chain.follow`. */
  readonly watchedScripts: () => readonly Uint8Array[] | undefined;
}

export class ChannelRescan {
  readonly #options: ChannelRescanOptions;
  readonly #inTurn: (work: (turn: Turn) => void) => Promise<void>;
  #stop: () => void = () => {};
  #isStopped = false;

  constructor(options: ChannelRescanOptions, inTurn: (work: (turn: Turn) => void) => Promise<void>) {
    this.#options = options;
    this.#inTurn = inTurn;
  }

  /**
   * Call this once the node has caught up, and before a peer can update a channel that may already be closed. Resolves
   * with false if no channel needed it, or if the node stops.
   */
  async run(): Promise<boolean> {
    const { feed, channels } = this.#options;
    const all = feed.missed.all();
    let prunedHeight = -1;
    for (let height = Math.min(...all.map((each) => each.height)); height < feed.height;) {
      const error = await this.#scan(all, height);
      if (error === undefined) break;
      prunedHeight = error.height;
      height = prunedHeight + Math.max(0, Math.floor((feed.height - KEPT_BLOCKS - prunedHeight) / SKIPPED_PART));
    }
    for (const { channelIndex, height } of all) {
      const channel = channels.get(channelIndex);
      const hasGap = channel !== undefined && height < prunedHeight && !(await this.#isUnspent(channel));
      if (this.#isStopped) return false;
      if (hasGap) channels.freeze(channelIndex, prunedText(height + 1));
      if (channel === undefined || !channels.isFrozen(channelIndex)) feed.missed.remove(channelIndex);
    }
    return all.length > 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#stop();
  }

  /** Reads the blocks above `height`. Resolves with the error if one of them is pruned. */
  async #scan(all: readonly Missed[], height: number): Promise<BlockPrunedError | undefined> {
    const { chain, startChain, watchedScripts } = this.#options;
    const from = await startChain.blockAt(height);
    if (this.#isStopped) return undefined;
    return new Promise<BlockPrunedError | undefined>((resolve, reject) => {
      const done = (): void => resolve(undefined);
      const fail = (error: Error): void => (error instanceof BlockPrunedError ? resolve(error) : reject(error));
      const take = (event: ChainEvent): Promise<void> => this.#take(all, event);
      const stop = chain.follow(from, take, fail, done, watchedScripts);
      this.#stop = () => [stop(), done()];
    }).finally(() => this.#stop());
  }

  async #take(all: readonly Missed[], event: ChainEvent): Promise<void> {
    const { feed, channels } = this.#options;
    const { height } = event.block;
    const live = (some: readonly Missed[]): LiveChannel[] =>
      some.flatMap((each) => channels.get(each.channelIndex) ?? []);
    const behind = all.filter((each) => each.height < height);
    const isGone = event.type === 'blockDisconnected';
    const stale = behind.filter((each) => isGone || (each.hasMissedReorg && each.height === height - 1));
    if (stale.length > 0) await this.#inTurn((turn) => feed.undo(live(stale), height, turn));
    if (isGone) return;
    await this.#inTurn((turn) => {
      // The node will pass a newer block to all channels, and would not undo it for them if it never saw that block.
      if (height > feed.height) return;
      const place = { height, isBuried: height < feed.height };
      feed.tellChannels(live(behind), place, event.block.transactions.entries(), turn);
    });
  }

  /** No block can have put funds at stake in a channel whose confirmed funding output is still unspent. */
  async #isUnspent({ data: { funding, confirmation, fundingSpend } }: LiveChannel): Promise<boolean> {
    if (funding === undefined || confirmation === undefined || fundingSpend !== undefined) return false;
    const output = this.#options.chain.unspentOutput(displayTxid(funding.txid), funding.outputIndex);
    return (await output.catch(() => undefined)) !== undefined;
  }
}

const prunedText = (height: number): string =>
  `the channel has missed block ${height}, which bitcoind has pruned: restart the node with a bitcoind that has this block`;
