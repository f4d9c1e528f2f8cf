import type { Sync } from '../api/contract/sync.ts';
import { ApiError } from '../api/errors.ts';
import { needsChain } from '../api/method.ts';
import type { Logger } from '../common/logging.ts';
import { systemClock } from '../common/runtime/clock.ts';
import { contract, type MethodName, type NodeApi } from '../features/all/contract.ts';
import type { Node } from '../features/all/node.ts';
import type { ChainConnection } from './chain-connection.ts';
import { SyncProgress, type SyncStep } from './sync-progress.ts';

/** If a start takes longer than this, the API answers before the start is complete. */
const PATIENCE_MS = 10_000;
/**
 * A stopping node finishes its calls to the chain. If that takes longer than this, the chain hangs, and the calls are
 * ended.
 */
const LAST_CALLS_MS = 5_000;

export interface NodeLifeOptions {
  /** Says what the node does until it is up, and afterwards which blocks it lacks. */
  readonly step: (isUp: boolean) => Promise<SyncStep | undefined>;
  readonly logger: Pick<Logger, 'info'>;
  /** Frees the node's resources after it has stopped. */
  readonly release: () => void;
  readonly daemon?: 'node' | 'tower';
}

type Phase = 'starting' | 'up' | 'stopping';

/**
 * Runs a loaded node in a daemon. The node joins its networks as soon as its chain can be used, and its API answers
 * before that too.
 */
export class NodeLife {
  /** Resolves when the node has joined its networks. Rejects with the reason if it cannot. */
  readonly up: Promise<void>;
  readonly #node: Pick<Node, 'join' | 'stop'>;
  readonly #connection: Pick<ChainConnection, 'ready' | 'close'>;
  readonly #progress: SyncProgress;
  readonly #release: () => void;
  readonly #stopping = new AbortController();
  /** Resolves when the start has taken longer than `PATIENCE_MS`, or waits for the chain. */
  readonly #isSlow: Promise<void>;
  #phase: Phase = 'starting';
  #stopped: Promise<void> | undefined;

  /** Begins to join with a node that is loaded. */
  constructor(
    node: Pick<Node, 'join' | 'stop'>,
    connection: Pick<ChainConnection, 'ready' | 'close'>,
    { step, logger, release, daemon = 'node' }: NodeLifeOptions,
  ) {
    this.#node = node;
    this.#connection = connection;
    this.#progress = new SyncProgress({ step: () => step(this.#phase === 'up'), clock: systemClock, logger, daemon });
    this.#progress.start();
    this.#release = release;
    const { promise, resolve } = Promise.withResolvers<void>();
    setTimeout(resolve, PATIENCE_MS).unref();
    this.#isSlow = promise;
    this.up = this.#join(resolve);
  }

  /**
   * Resolves when the API can answer, with whether the node is up; it may still wait for its chain. If the node cannot
   * start, or `signal` is aborted first, the node stops and this rejects with the reason.
   */
  async canBeAsked(signal: AbortSignal | undefined): Promise<boolean> {
    const { promise: aborted, reject } = Promise.withResolvers<never>();
    const onAbort = (): void => reject(signal?.reason);
    signal?.addEventListener('abort', onAbort, { once: true });
    try {
      signal?.throwIfAborted();
      return await Promise.race([this.up.then(() => true), this.#isSlow.then(() => false), aborted]);
    } catch (error) {
      await this.stop();
      throw error;
    } finally {
      signal?.removeEventListener('abort', onAbort);
    }
  }

  /** Says what the node does if it is not up yet, such as `waits for bitcoind: block 7 of 216`. */
  async startup(): Promise<string | undefined> {
    return this.#phase === 'starting' ? this.#doing() : undefined;
  }

  /** Says how far the node has come while it lacks blocks. */
  async sync(): Promise<Sync | undefined> {
    return this.#phase === 'stopping' ? undefined : this.#progress.now();
  }

  /** The API, which refuses calls that the node cannot serve in its present phase. */
  guard<Guarded extends NodeApi>(api: Guarded): Guarded {
    return new Proxy(api, {
      get: (target, name: MethodName, receiver) => {
        if (this.#phase === 'stopping') return this.#refuseStopping;
        if (this.#phase === 'starting' && needsChain(contract[name])) return this.#refuseStarting;
        return Reflect.get(target, name, receiver) as unknown;
      },
    });
  }

  /** Resolves when everything that the node has begun is on disk. */
  stop(): Promise<void> {
    return (this.#stopped ??= this.#stop());
  }

  async #doing(): Promise<string> {
    return (await this.#progress.now())?.text ?? 'starts';
  }

  async #join(onWaiting: () => void): Promise<void> {
    await this.#connection.ready(this.#stopping.signal, onWaiting);
    await this.#node.join();
    if (this.#phase === 'starting') this.#phase = 'up';
  }

  async #stop(): Promise<void> {
    this.#phase = 'stopping';
    this.#stopping.abort();
    this.#progress.stop();
    const timer = setTimeout(() => this.#connection.close(), LAST_CALLS_MS);
    await this.#node.stop();
    clearTimeout(timer);
    this.#release();
  }

  readonly #refuseStopping = (): Promise<never> =>
    Promise.reject(new ApiError('unavailable', 'node_stopping', 'the node is stopping'));

  readonly #refuseStarting = async (): Promise<never> => {
    const hint = '`runnel doctor` shows whether you need to act';
    const message = `the node is not up yet: it ${await this.#doing()}`;
    throw new ApiError('unavailable', 'node_starting', message, { hint });
  };
}
