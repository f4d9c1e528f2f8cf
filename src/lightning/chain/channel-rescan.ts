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

  /** Call this before the node catches up. New blocks could otherwise bury a close that a reorg has undone. */
  async undoMissedReorgs(): Promise<void> {
    const { feed, channels } = this.#options;
    for (const missed of feed.missed.all().filter(({ hasMissedReorg }) => hasMissedReorg)) {
      await this.#inTurn((turn) => feed.undo(this.#live([missed]), missed.height + 1, turn));
      if (this.#isStopped) return;
      if (!channels.isFrozen(missed.channelIndex)) feed.missed.undid(missed.channelIndex);
    }
  }

  /**
   * Call this once the node has caught up, and before a peer can update a channel that may already be closed. Resolves
   * with false if no channel needed it, or if the node stops.
   */
  async run(): Promise<boolean> {
    const { feed, channels } = this.#options;
    const all = feed.missed.all();
    let prunedHeight = -1;
    for (let height = Math.min(...all.map((each) => each.height)); height < feed.height; height = prunedHeight) {
      const error = await this.#read(height, (event) => this.#take(all, event));
      if (error === undefined) break;
      prunedHeight = await this.#lastPruned(error.height);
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
  async #read(height: number, take: (event: ChainEvent) => Promise<void>): Promise<BlockPrunedError | undefined> {
    const { chain, startChain, watchedScripts } = this.#options;
    const from = await startChain.blockAt(height);
    if (this.#isStopped) return undefined;
    return new Promise<BlockPrunedError | undefined>((resolve, reject) => {
      const done = (): void => resolve(undefined);
      const fail = (error: Error): void => (error instanceof BlockPrunedError ? resolve(error) : reject(error));
      const stop = chain.follow(from, take, fail, done, watchedScripts);
      this.#stop = () => [stop(), done()];
    }).finally(() => this.#stop());
  }

  /** Finds the highest pruned block by bisection. */
  async #lastPruned(knownHeight: number): Promise<number> {
    let [pruned, kept] = [knownHeight, this.#options.feed.height + 1];
    while (kept - pruned > 1) {
      const middle = Math.floor((pruned + kept) / 2);
      if ((await this.#read(middle - 1, async () => this.#stop())) === undefined) kept = middle;
      else pruned = middle;
    }
    return pruned;
  }

  #live(some: readonly Missed[]): LiveChannel[] {
    return some.flatMap(({ channelIndex }) => this.#options.channels.get(channelIndex) ?? []);
  }

  async #take(all: readonly Missed[], event: ChainEvent): Promise<void> {
    const { feed } = this.#options;
    const { height } = event.block;
    const behind = all.filter((each) => each.height < height);
    if (event.type === 'blockDisconnected') return this.#inTurn((turn) => feed.undo(this.#live(behind), height, turn));
    await this.#inTurn((turn) => {
      // The node will pass a newer block to all channels, and would not undo it for them if it never saw that block.
      if (height > feed.height) return;
      const place = { height, isBuried: height < feed.height };
      feed.tellChannels(this.#live(behind), place, event.block.transactions.entries(), turn);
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
