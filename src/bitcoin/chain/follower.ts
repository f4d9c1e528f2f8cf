import { RunnelError } from '../../../protocols/errors.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { backoff, Tasks } from '../../common/runtime/tasks.ts';
import { answers, ask, fetchBlock } from './answers.ts';
import type { Block, BlockRef, ChainEvent, ChainRpc } from './chain.ts';
import { BlockPrunedError, ChainBehindError, ChainRpcError, ReorgTooDeepError, UnknownBlockError } from './errors.ts';

/**
 * The maximum reorg depth, one day of blocks. A deeper reorg suggests that the backend is on a different chain, so we
 * stop processing blocks and let the operator investigate.
 */
export const MAX_REORG_DEPTH = 144;
/**
 * The maximum time between polls, unless the configured interval is longer. We never stop polling, for two reasons:
 * - A block notification can get lost.
 * - We must notice when an unreachable backend comes back.
 */
const MAX_INTERVAL_MS = 30_000;
const BLOCK_NOT_FOUND = -5;

export interface FollowerOptions {
  readonly rpc: ChainRpc;
  readonly clock: Clock;
  readonly pollIntervalMs: number;
  /**
   * Called with the error when polling the backend starts to fail, and again whenever the class of the error changes.
   * Called with undefined once polling succeeds again.
   */
  readonly onAvailability: (problem: Error | undefined) => void;
  /** Called whenever `onEvent` has processed all of the backend's blocks. */
  readonly onCaughtUp: () => void;
  /** The backend's block notifications, if it supports them. */
  readonly notices?: BlockNotices | undefined;
}

/**
 * Subscribes to block notifications. Calls `onBlock` for each new block, and `onListening` whenever the subscription
 * connects or disconnects. The subscription starts out disconnected. The returned function unsubscribes.
 */
export type BlockNotices = (onBlock: () => void, onListening: (isListening: boolean) => void) => () => void;

export interface Following {
  /** See `Chain.refresh`. */
  refresh(): void;
  stop(): void;
}

/** Follows the best chain as `Chain.follow` describes it. */
export function followChain(
  options: FollowerOptions,
  from: BlockRef | undefined,
  onEvent: (event: ChainEvent) => Promise<void>,
  onError: (error: Error) => void,
): Following {
  const follower = new Follower(options, from, onEvent, onError);
  follower.start();
  return follower;
}

/** Thrown to stop the follower permanently, when `onEvent` has failed or the chain cannot be followed any further. */
class FollowingEnded extends Error {
  readonly reason: Error;

  constructor(reason: unknown) {
    super('the chain follower has stopped');
    this.reason = toError(reason);
  }
}

class Follower {
  readonly #options: FollowerOptions;
  readonly #onEvent: (event: ChainEvent) => Promise<void>;
  readonly #onError: (error: Error) => void;
  /**
   * Our position in the chain: the tip after the last event that `onEvent` handled, or the starting block if there has
   * been no event yet.
   */
  #current: BlockRef | undefined;
  readonly #tasks: Tasks;
  #problem: Error | undefined;
  #failures = 0;
  #isPolling = false;
  /** True if another poll is needed, because a block may have arrived since the current poll began. */
  #isDue = false;
  /** True if the current poll began before a `refresh`, so its result may be stale. */
  #isOutdated = false;
  #isNotified = false;
  #endNotices: () => void = () => {};

  constructor(
    options: FollowerOptions,
    from: BlockRef | undefined,
    onEvent: (event: ChainEvent) => Promise<void>,
    onError: (error: Error) => void,
  ) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#current = from;
    this.#onEvent = onEvent;
    this.#onError = onError;
  }

  start(): void {
    this.#poll();
    const { notices } = this.#options;
    if (notices === undefined) return;
    this.#endNotices = notices(
      () => this.#poll(),
      (isListening) => {
        this.#isNotified = isListening;
        // Poll to find any blocks missed while notifications were down, and to check that the backend still responds.
        this.#poll();
      },
    );
  }

  stop(): void {
    this.#tasks.stop();
    this.#endNotices();
  }

  refresh(): void {
    this.#failures = 0;
    this.#isOutdated = this.#isPolling;
    this.#poll();
  }

  /** Passes all blocks up to the tip to `onEvent`, then sets the timer for the next poll. */
  #poll(): void {
    if (this.#tasks.isStopped) return;
    if (this.#isPolling) {
      this.#isDue = true;
      return;
    }
    this.#tasks.cancel('poll');
    this.#isPolling = true;
    this.#isDue = false;
    this.#isOutdated = false;
    this.#catchUp().then(
      () => this.#schedule(undefined),
      (error: unknown) => this.#schedule(toError(error)),
    );
  }

  #schedule(problem: Error | undefined): void {
    this.#isPolling = false;
    if (this.#tasks.isStopped) return;
    if (problem instanceof FollowingEnded) {
      this.stop();
      this.#onError(problem.reason);
      return;
    }
    if (this.#isOutdated) return this.#poll();
    const { pollIntervalMs, onAvailability, onCaughtUp } = this.#options;
    const before = this.#problem;
    this.#problem = problem;
    this.#failures = problem === undefined ? 0 : this.#failures + 1;
    if (before?.constructor !== problem?.constructor) onAvailability(problem);
    if (problem === undefined) onCaughtUp();
    // `onCaughtUp` may have called `refresh`, which would already have started the next poll.
    if (this.#tasks.isStopped || this.#isPolling) return;
    if (this.#isDue && problem === undefined) return this.#poll();
    const longestMs = Math.max(MAX_INTERVAL_MS, pollIntervalMs);
    const backoffMs = backoff(pollIntervalMs, longestMs, Math.min(this.#failures, 16));
    const delayMs = this.#isNotified && problem === undefined ? longestMs : backoffMs;
    this.#tasks.after(delayMs, () => this.#poll(), 'poll');
  }

  async #catchUp(): Promise<void> {
    const { rpc } = this.#options;
    const best = await ask(rpc, answers.hash, 'getbestblockhash');
    if (this.#current === undefined) {
      const { height } = await ask(rpc, answers.header, 'getblockheader', [best]);
      this.#current = { height, hash: best };
      return;
    }
    if (best === this.#current.hash) return;
    let header = await this.#rewind();
    while (header?.nextblockhash !== undefined && !this.#tasks.isStopped) {
      const block = await this.#fetch(header.nextblockhash, this.#current.height + 1);
      // Set `isBuried` if the backend already has blocks after `block`. `header` belongs to the parent of `block`, so
      // it shows exactly two confirmations if `block` is the tip, and more if there are later blocks.
      await this.#notify({ type: 'blockConnected', block, isBuried: header.confirmations > 2 }, block);
      // Check for a reorg again, since the best chain may have changed while `onEvent` was handling the block.
      header = await this.#rewind();
    }
  }

  /** Disconnects blocks until `#current` is on the best chain, and returns the header of that block. */
  async #rewind() {
    if (this.#current === undefined || this.#tasks.isStopped) return undefined;
    const left: BlockRef[] = [];
    let header = await this.#currentHeader(this.#current);
    while (header.confirmations < 0 && header.previousblockhash !== undefined) {
      left.push({ height: header.height, hash: header.hash });
      if (left.length > MAX_REORG_DEPTH) {
        throw new FollowingEnded(new ReorgTooDeepError(this.#current.hash, this.#current.height, MAX_REORG_DEPTH));
      }
      header = await this.#header({ height: header.height - 1, hash: header.previousblockhash });
    }
    for (const [i, block] of left.entries()) {
      const below = left[i + 1] ?? { height: header.height, hash: header.hash };
      await this.#notify({ type: 'blockDisconnected', block, below }, below);
    }
    return header;
  }

  /** Passes an event to `onEvent`. `current` is our chain tip once the event has been applied. */
  async #notify(event: ChainEvent, current: BlockRef): Promise<void> {
    if (this.#tasks.isStopped) return;
    try {
      await this.#onEvent(event);
    } catch (error) {
      throw new FollowingEnded(error);
    }
    this.#current = { height: current.height, hash: current.hash };
  }

  async #fetch(hash: string, height: number): Promise<Block> {
    try {
      return await fetchBlock(this.#options.rpc, hash, height);
    } catch (error) {
      throw error instanceof BlockPrunedError ? new FollowingEnded(error) : error;
    }
  }

  /**
   * Returns the header of `current`, the last block that we processed.
   *
   * The backend may not have reached that block, because it is reindexing or lost its latest blocks in a crash. We then
   * reject with `ChainBehindError`, so that the node waits for the backend instead of assuming a reorg.
   */
  async #currentHeader(current: BlockRef) {
    const header = await this.#headerIfKnown(current.hash);
    if (header !== undefined && header.confirmations >= 0) return header;
    const { initialblockdownload, blocks } = await ask(this.#options.rpc, answers.progress, 'getblockchaininfo');
    if (initialblockdownload || (header === undefined && blocks < current.height)) {
      throw new ChainBehindError(blocks, current.height);
    }
    // Ask for the header again. The backend may have reached our block after the first header request, but before it
    // answered `getblockchaininfo`.
    return this.#header(current);
  }

  async #header({ hash, height }: BlockRef) {
    const header = await this.#headerIfKnown(hash);
    if (header === undefined) throw new FollowingEnded(new UnknownBlockError(hash, height));
    return header;
  }

  async #headerIfKnown(hash: string) {
    try {
      return await ask(this.#options.rpc, answers.header, 'getblockheader', [hash]);
    } catch (error) {
      if (error instanceof ChainRpcError && error.rpcCode === BLOCK_NOT_FOUND) return undefined;
      throw error;
    }
  }
}

function toError(value: unknown): Error {
  return value instanceof Error ? value : new RunnelError('chain_handler', String(value));
}
