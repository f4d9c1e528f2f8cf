import type { Block, BlockRef, Chain, ChainEvent } from '../../bitcoin/chain/chain.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { TurnDiscardedError, type Dispatcher } from '../../common/runtime/dispatcher.ts';
import { answerWithin } from '../../common/runtime/patience.ts';
import type { Turn } from '../../common/runtime/turn.ts';
import type { ChainFeed } from './chain-feed.ts';

export interface ChainFollowerOptions {
  readonly chain: Chain;
  /** The same chain, which repeats a question until it gets an answer: see `persistentChain`. */
  readonly startChain: Pick<Chain, 'tip'>;
  readonly clock: Clock;
  readonly dispatcher: Dispatcher;
  readonly feed: ChainFeed;
  /** See `Chain.follow`. */
  readonly watchedScripts: () => readonly Uint8Array[] | undefined;
}

export interface BlockHandlers {
  /** Called once the turn that took the block is on disk. None of these three may throw. */
  readonly onBlock: (block: Block) => void;
  /** Called instead for a block that a light backend skipped. Whole blocks follow it. */
  readonly onBlockSkipped: (block: BlockRef) => void;
  readonly onBlockGone: (block: BlockRef) => void;
  /**
   * Called when the node has processed all blocks that exist. What depends on the present state of the chain is done
   * then.
   */
  readonly onCurrent: () => void;
  /** Called after each look at the backend that leaves no block to process, also if it has brought none. */
  readonly onCaughtUp?: () => void;
  /** Called when the node can follow the chain no longer: no further block will arrive. */
  readonly onEnd: (error: unknown) => void;
}

/**
 * A channel whose fault discards a turn is frozen after one attempt. A turn that fails more often than this has a
 * lasting fault.
 */
const MAX_ATTEMPTS = 10;
/** A question for the node's state waits this long for a backend that hangs. */
const TIP_PATIENCE_MS = 1_000;
/** So many skipped blocks share a turn and its write to disk. After a crash they are read again. */
const SKIPPED_PER_TURN = 200;

/** Follows the chain from the last block on disk. Each whole block has a turn of its own. */
export class ChainFollower {
  readonly #options: ChainFollowerOptions;
  #stop: () => void = () => {};
  #isCurrent = false;
  #isStopped = false;
  /** These skipped blocks wait for their turn. */
  #skipped: ChainEvent[] = [];
  #askedTip: Promise<BlockRef | undefined> | undefined;

  constructor(options: ChainFollowerOptions) {
    this.#options = options;
  }

  /**
   * Resolves when all blocks that exist now are processed. With the height at which it stopped, the node would accept
   * HTLCs that have expired since, and lose the money that it forwards for them.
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
      // The start ends only here, since a chain that lost blocks in a crash may first end below the height at which the
      // node stopped.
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

  /** The backend's best block; undefined if the backend does not answer at once. */
  async tip(): Promise<BlockRef | undefined> {
    const { chain, clock } = this.#options;
    // All callers share one question, so that a backend that hangs does not get more and more of them.
    this.#askedTip ??= chain
      .tip()
      .catch(() => undefined)
      .finally(() => (this.#askedTip = undefined));
    return answerWithin(clock, TIP_PATIENCE_MS, this.#askedTip);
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
   * Repeats a turn that was discarded, since the block must not be lost with it. The actor at fault is frozen now, and
   * the others must see the block.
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
