import type { Block, BlockRef, Chain, ChainEvent } from '../../bitcoin/chain/chain.ts';
import { during } from '../../common/runtime/activity.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { TurnDiscardedError, type Dispatcher } from '../../common/runtime/dispatcher.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import { ChannelRescan, type ChannelRescanOptions } from './channel-rescan.ts';

export interface ChainFollowerOptions extends ChannelRescanOptions {
  readonly chain: Chain;
  readonly startChain: Pick<Chain, 'tip' | 'blockAt'>;
  readonly clock: Clock;
  readonly dispatcher: Dispatcher;
}

export interface BlockHandlers {
  /**
   * Called once the block has been processed and the result is on disk. `onBlock`, `onBlockSkipped` and `onBlockGone`
   * must not throw.
   */
  readonly onBlock: (block: Block) => void;
  /**
   * Called instead of `onBlock` for a block that a light backend did not download. Blocks near the tip are never
   * skipped, so `onBlock` is always called later for a newer block.
   */
  readonly onBlockSkipped: (block: BlockRef) => void;
  readonly onBlockGone: (block: BlockRef) => void;
  /** Called when the node has reached the chain tip, for work that depends on the current state of the chain. */
  readonly onCurrent: () => void;
  /** Called whenever a poll of the backend leaves the node at the chain tip, even if there was no new block. */
  readonly onCaughtUp?: () => void;
  /** Called when the node can no longer follow the chain. No further blocks will arrive. */
  readonly onEnd: (error: unknown) => void;
}

/**
 * The maximum number of attempts to process a block. If an error in one channel makes an attempt fail, we immediately
 * freeze that channel, so the next attempt should succeed. Repeated failures indicate a persistent fault.
 */
const MAX_ATTEMPTS = 10;
/** A status query waits this long for the chain backend. */
const TIP_TIMEOUT_MS = 1_000;
/**
 * A light backend skips blocks that do not concern us. We process up to this many skipped blocks in one turn, with a
 * single disk write. If the node crashes before the write, it reads these blocks again.
 */
const SKIPPED_PER_TURN = 200;

/**
 * Follows the chain, starting after the last block recorded in the database. Each downloaded block is processed in its
 * own turn, or in several turns if it affects many channels.
 */
export class ChainFollower {
  readonly #options: ChainFollowerOptions;
  readonly #rescan: ChannelRescan;
  #stop: () => void = () => {};
  #isCurrent = false;
  #isStopped = false;
  /** Blocks that a light backend did not download. They wait here to be processed as a batch. */
  #skipped: ChainEvent[] = [];
  #askedTip: Promise<BlockRef | undefined> | undefined;

  constructor(options: ChainFollowerOptions) {
    this.#options = options;
    this.#rescan = new ChannelRescan(options, (work) => this.#inLastingTurn(work));
  }

  /**
   * Starts following the chain, and resolves when the node has caught up. The node must not handle HTLCs before then.
   * With a stale block height, the node would accept HTLCs that have already expired, and lose funds by forwarding
   * them.
   */
  async start(handlers: BlockHandlers): Promise<void> {
    const { chain, startChain, dispatcher, feed, watchedScripts } = this.#options;
    const tip = await startChain.tip();
    // On the first start, we begin at the current tip. Older blocks cannot concern us, since the wallet has not handed
    // out any address yet.
    const from = await dispatcher.inTurn(() => feed.startAt(tip));
    await this.#rescan.undoMissedReorgs();
    if (this.#isStopped) return;
    await new Promise<void>((resolve, reject) => {
      const end = (error: Error): void => {
        reject(error);
        handlers.onEnd(error);
      };
      // Wait for `follow` to report that we have caught up, instead of comparing our height with `tip`. If the backend
      // lost blocks in a crash, `tip` may be below the last block that we processed.
      const caughtUp = (): void => {
        resolve();
        handlers.onCaughtUp?.();
        this.#becomeCurrent(handlers);
      };
      this.#stop = chain.follow(from, (event) => this.#take(event, handlers), end, caughtUp, watchedScripts);
    });
    if (await this.#rescan.run()) handlers.onCurrent();
  }

  /**
   * Undoes the blocks that a reorg has replaced while the node was down. Call this before `ChainFeed.rewindTo`, after which
   * the node would not know that it had ever processed them.
   */
  async undoStaleBlocks(): Promise<void> {
    const { chain, feed } = this.#options;
    const from = feed.tip;
    if (from === undefined || this.#isStopped) return;
    await new Promise<void>((resolve, reject) => {
      const take = async (event: ChainEvent): Promise<void> => {
        if (event.type === 'blockConnected') return this.#stop();
        await this.#process(event);
      };
      const stop = chain.follow(from, take, reject, resolve, () => []);
      this.#stop = () => [stop(), resolve()];
    }).finally(() => this.#stop());
  }

  /** True if we have processed every block that the backend has reported. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** Returns the backend's best block, or undefined if the call fails or times out. */
  async tip(): Promise<BlockRef | undefined> {
    const { chain, clock } = this.#options;
    // All callers share one request, so that requests do not pile up at an unresponsive backend.
    this.#askedTip ??= chain
      .tip()
      .catch(() => undefined)
      .finally(() => (this.#askedTip = undefined));
    return answerWithin(clock, TIP_TIMEOUT_MS, this.#askedTip);
  }

  stop(): void {
    this.#isStopped = true;
    this.#stop();
    this.#rescan.stop();
  }

  async #take(event: ChainEvent, handlers: BlockHandlers): Promise<void> {
    const { chain, feed } = this.#options;
    this.#isCurrent = false;
    if (chain.light !== undefined && isSkipped(event) && !feed.hasPartialBlock) {
      this.#skipped.push(event);
      if (this.#skipped.length >= SKIPPED_PER_TURN || !feed.isIdle) await this.#takeSkipped(handlers);
      return;
    }
    if (this.#skipped.length > 0) await this.#takeSkipped(handlers);
    await this.#process(event);
    if (event.type === 'blockConnected') during('a block', () => handlers.onBlock(event.block));
    else during('a block', () => handlers.onBlockGone(event.block));
  }

  async #process(event: ChainEvent): Promise<void> {
    const { feed } = this.#options;
    const step = (turn: Turn): boolean => {
      const isLast = feed.prepare(event, turn);
      if (isLast) feed.handle(event, turn);
      return isLast;
    };
    for (let isDone = false; !isDone;) isDone = await this.#inLastingTurn(step);
  }

  async #takeSkipped({ onBlockSkipped }: BlockHandlers): Promise<void> {
    const events = this.#skipped.splice(0);
    await this.#inLastingTurn((turn) => {
      for (const event of events) this.#options.feed.handle(event, turn);
    });
    for (const { block } of events) onBlockSkipped(block);
  }

  #becomeCurrent({ onCurrent }: BlockHandlers): void {
    if (this.#isCurrent) return;
    this.#isCurrent = true;
    during('a block', onCurrent);
  }

  /**
   * Runs `work` in a turn, and retries if the turn is discarded. An error in one actor discards the whole turn, so
   * without a retry all the other actors would miss the block. The retry should succeed, because by then the faulty
   * actor has been frozen.
   */
  async #inLastingTurn<Result>(work: (turn: Turn) => Result): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await during('a block', () => this.#options.dispatcher.inTurn(work, { isUrgent: true }));
      } catch (error) {
        if (!(error instanceof TurnDiscardedError) || attempt === MAX_ATTEMPTS) throw error;
      }
    }
  }
}

const isSkipped = (event: ChainEvent): boolean =>
  event.type === 'blockConnected' && event.isBuried === true && event.block.transactions.length === 0;
