import type { Block, BlockRef, Chain, ChainEvent } from '../../bitcoin/chain/chain.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { TurnDiscardedError, type Dispatcher } from '../../common/runtime/dispatcher.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { ChainFeed } from './chain-feed.ts';

export interface ChainFollowerOptions {
  readonly chain: Chain;
  /** The same backend, with calls retried until they succeed: see `persistentChain`. */
  readonly startChain: Pick<Chain, 'tip'>;
  readonly clock: Clock;
  readonly dispatcher: Dispatcher;
  readonly feed: ChainFeed;
  /** See `Chain.follow`. */
  readonly watchedScripts: () => readonly Uint8Array[] | undefined;
}

export interface BlockHandlers {
  /** Called once the turn that processed the block is on disk. This handler and the next two must not throw. */
  readonly onBlock: (block: Block) => void;
  /** Called instead of `onBlock` for a block that a light backend skipped. Full blocks always follow. */
  readonly onBlockSkipped: (block: BlockRef) => void;
  readonly onBlockGone: (block: BlockRef) => void;
  /** Called when the node has reached the chain tip, for work that depends on the current state of the chain. */
  readonly onCurrent: () => void;
  /** Called after each poll of the backend that ends at the tip, even if there was no new block. */
  readonly onCaughtUp?: () => void;
  /** Called when the node can follow the chain no longer: no further block will arrive. */
  readonly onEnd: (error: unknown) => void;
}

/**
 * The retry limit for a block's turn. A channel that fails a turn is frozen at once, so more failures mean a persistent
 * fault.
 */
const MAX_ATTEMPTS = 10;
/** A status query waits this long for the chain backend. */
const TIP_TIMEOUT_MS = 1_000;
/** The maximum number of skipped blocks that share one turn and one disk write. After a crash they are read again. */
const SKIPPED_PER_TURN = 200;

/** Follows the chain from the last block on disk. Each full block has a turn of its own. */
export class ChainFollower {
  readonly #options: ChainFollowerOptions;
  #stop: () => void = () => {};
  #isCurrent = false;
  #isStopped = false;
  /** The skipped blocks that are not processed yet. */
  #skipped: ChainEvent[] = [];
  #askedTip: Promise<BlockRef | undefined> | undefined;

  constructor(options: ChainFollowerOptions) {
    this.#options = options;
  }

  /**
   * Resolves when the node has caught up with the chain. At a stale height, the node would accept HTLCs that have
   * already expired, and lose the funds that it forwards for them.
   */
  async start(handlers: BlockHandlers): Promise<void> {
    const { chain, startChain, dispatcher, feed, watchedScripts } = this.#options;
    const tip = await startChain.tip();
    // A first start looks at no old blocks: the wallet has given out no address yet.
    const from = await dispatcher.inTurn(() => feed.startAt(tip));
    if (this.#isStopped) return;
    await new Promise<void>((resolve, reject) => {
      const end = (error: Error): void => {
        reject(error);
        handlers.onEnd(error);
      };
      // Wait for the backend to report that we are caught up. If the backend lost blocks in a crash, its tip may at
      // first be below ours.
      const caughtUp = (): void => {
        resolve();
        handlers.onCaughtUp?.();
        this.#becomeCurrent(handlers);
      };
      this.#stop = chain.follow(from, (event) => this.#take(event, handlers), end, caughtUp, watchedScripts);
    });
  }

  /** Whether the last processed block is the tip, as far as the backend has reported. */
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
  }

  async #take(event: ChainEvent, handlers: BlockHandlers): Promise<void> {
    const { chain, feed } = this.#options;
    this.#isCurrent = false;
    if (chain.light !== undefined && isSkipped(event)) {
      this.#skipped.push(event);
      if (this.#skipped.length >= SKIPPED_PER_TURN || !feed.isIdle) await this.#takeSkipped(handlers);
      return;
    }
    if (this.#skipped.length > 0) await this.#takeSkipped(handlers);
    await this.#inLastingTurn((turn) => feed.handle(event, turn));
    if (event.type === 'blockConnected') handlers.onBlock(event.block);
    else handlers.onBlockGone(event.block);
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
    onCurrent();
  }

  /**
   * Retries a discarded turn so that the block is not lost. The faulty actor is now frozen, and the other actors still
   * need the block.
   */
  async #inLastingTurn(work: (turn: Turn) => void): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#options.dispatcher.inTurn(work, { isUrgent: true });
        return;
      } catch (error) {
        if (!(error instanceof TurnDiscardedError) || attempt === MAX_ATTEMPTS) throw error;
      }
    }
  }
}

const isSkipped = (event: ChainEvent): boolean =>
  event.type === 'blockConnected' && event.isBuried === true && event.block.transactions.length === 0;
