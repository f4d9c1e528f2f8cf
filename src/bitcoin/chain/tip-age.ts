import { localTime } from '../../common/local-time.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { Tasks } from '../../common/runtime/tasks.ts';
import { answers, ask } from './answers.ts';
import type { ChainRpc } from './chain.ts';

const MINUTE_MS = 60_000;
/**
 * The age at which we consider the tip stale. A real gap of this length between blocks occurs only about once in three
 * years, so an older tip almost certainly means that bitcoind has missed a block.
 */
export const OLDEST_TIP_MS = 120 * MINUTE_MS;
/**
 * The age at which we consider the tip stale when bitcoind has no peers or does not respond to us. In all other cases,
 * the longer `OLDEST_TIP_MS` applies.
 */
export const OLDEST_TIP_APART_MS = 60 * MINUTE_MS;
/** bitcoind learns of a block shortly before it has the block, and two blocks can come close together. */
const MAX_MISSING_BLOCKS = 2;
const POLL_INTERVAL_MS = MINUTE_MS;
/**
 * The polling interval after the computer wakes from sleep. It is short because payments have to wait until the tip is
 * fresh.
 */
const EAGER_INTERVAL_MS = 2_000;

export interface TipAgeOptions {
  readonly rpc: ChainRpc;
  readonly clock: Clock;
  /** Called with the reason when the tip becomes stale, and with undefined when the tip is fresh again. */
  readonly onChange: (problem: string | undefined) => void;
}

/**
 * Detects a stale chain tip by comparing the tip's timestamp with the clock. We need this check because bitcoind never
 * reports being behind once its initial sync is done. If bitcoind loses its network connection, it just keeps returning
 * an old height, and expired HTLCs would still look valid to us.
 *
 * Do not use this on regtest, where blocks are mined on demand.
 */
export class TipAge {
  readonly #options: TipAgeOptions;
  /**
   * The time in the tip's header, in milliseconds since 1970. Until bitcoind reports a tip, this is the creation time
   * of this `TipAge`.
   */
  #tipTimeMs: number;
  /** bitcoind's number of peers, or undefined while bitcoind does not respond. */
  #connections: number | undefined;
  /** The number of blocks of which bitcoind has only the headers. */
  #missingBlocks = 0;
  #said: string | undefined;
  #hasStarted = false;
  #isEager = false;
  readonly #tasks: Tasks;

  constructor(options: TipAgeOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options.clock);
    this.#tipTimeMs = options.clock.now();
  }

  /** Checks the tip now and once a minute from then on. Resolves after the first check. */
  async start(): Promise<void> {
    this.#hasStarted = true;
    await this.#poll();
  }

  stop(): void {
    this.#tasks.stop();
  }

  /**
   * Checks the tip's age now, and repeats the check at short intervals until the tip is no longer stale. Does nothing
   * before `start`.
   */
  refresh(): void {
    if (!this.#hasStarted) return;
    this.#isEager = true;
    void this.#poll();
  }

  /** True if bitcoind lacks several blocks, or if the tip is so old that we assume so. */
  get isOld(): boolean {
    if (this.#missingBlocks > MAX_MISSING_BLOCKS) return true;
    const ageMs = this.#options.clock.now() - this.#tipTimeMs;
    return ageMs > (this.#isApart ? OLDEST_TIP_APART_MS : OLDEST_TIP_MS);
  }

  get #isApart(): boolean {
    return this.#connections === undefined || this.#connections === 0;
  }

  async #poll(): Promise<void> {
    const { rpc, onChange } = this.#options;
    try {
      const { time, blocks = 0, headers = 0 } = await ask(rpc, answers.blockTime, 'getblockchaininfo');
      const { connections } = await ask(rpc, answers.connections, 'getnetworkinfo');
      this.#tipTimeMs = time * 1_000;
      this.#connections = connections;
      this.#missingBlocks = headers - blocks;
    } catch {
      // Do not report the error, since the chain follower already reports an unreachable backend. We go on checking the
      // age of the last known tip.
      this.#connections = undefined;
    }
    if (this.#tasks.isStopped) return;
    const problem = this.isOld
      ? `the last block is from ${localTime(this.#tipTimeMs)}, and ${this.#reason()}`
      : undefined;
    if (problem !== this.#said) onChange(problem);
    this.#said = problem;
    this.#isEager &&= problem !== undefined;
    this.#tasks.after(this.#isEager ? EAGER_INTERVAL_MS : POLL_INTERVAL_MS, () => void this.#poll(), 'poll');
  }

  #reason(): string {
    if (this.#connections === undefined) return 'bitcoind does not answer';
    if (this.#missingBlocks > MAX_MISSING_BLOCKS) return `bitcoind is ${this.#missingBlocks} blocks behind its peers`;
    if (this.#connections === 0) return 'bitcoind is connected to no other node';
    return 'bitcoind has received no newer block from its peers';
  }
}
