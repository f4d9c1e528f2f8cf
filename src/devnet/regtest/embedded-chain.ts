import { RunnelError } from '../../../protocols/errors.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { MempoolKind } from '../cluster/choices.ts';
import type { BlockNode } from './block-node.ts';
import { type ChainMove, ChainState } from './chain-state.ts';
import { type ChainBlock, decodeBlock, withCoinbaseWitness } from './consensus/block.ts';
import { checkSpend, spentCoins } from './consensus/coins.ts';
import { isFinal, sequenceLocksMet } from './consensus/locks.ts';
import { ScriptChecker } from './consensus/script-checker.ts';
import { type ChainTransaction, decodeTransaction } from './consensus/transaction.ts';
import { type AcceptOptions, type Accepted, MempoolAcceptance } from './mempool/acceptance.ts';
import { trimClusters } from './mempool/cluster-rules.ts';
import { MempoolFloor } from './mempool/floor.ts';
import { PackageAcceptance, type PackageResult } from './mempool/package.ts';
import { Mempool, type MempoolEntry } from './mempool/pool.ts';
import { mineBlock, selectTransactions } from './miner.ts';
import { RejectedError } from './rejection.ts';

const DEFAULT_MAX_MEMPOOL_BYTES = 300_000_000;
/**
 * `invalidateblock` takes the transactions of at most this many blocks back into the mempool. Those of other blocks are
 * dropped.
 */
const MAX_INVALIDATED_READMITTED = 10;

/** Describes one event in the chain's history. Replaying the records in order gives the same chain. */
export type ChainRecord =
  | { readonly type: 'block'; readonly raw: Uint8Array; readonly verified: boolean }
  | { readonly type: 'invalidate' | 'reconsider'; readonly hash: string };

/** Simulations replay the same records at each start and revert, and decoding is half of that work. */
const decodedBlocks = new WeakMap<ChainRecord, ChainBlock>();

/** Stores the chain's records. `append` may delay its writes, but when `sync` returns, all records are on disk. */
export interface ChainLog {
  append(record: ChainRecord): void;
  sync(): void;
}

export interface EmbeddedChainOptions {
  readonly clock: Clock;
  readonly log?: ChainLog;
  readonly maxMempoolBytes?: number;
  /** The mempool's rules (default `EmbeddedChain.usualMempool`). */
  readonly mempool?: MempoolKind | undefined;
  /** Called once if the log cannot be written. The chain then refuses every call. */
  readonly onBroken?: (error: ChainBrokenError) => void;
}

/**
 * Thrown when the chain's records could not be written. The chain in memory is then ahead of its file, so it answers no
 * more calls.
 */
export class ChainBrokenError extends RunnelError {
  constructor(cause: unknown) {
    super('chain_broken', `the embedded chain could not write its file and stopped: ${String(cause)}`, {}, { cause });
  }
}

/**
 * Runs a regtest chain in this process: blocks, mempool and unspent outputs under Bitcoin's own rules. It takes the
 * time from the injected clock and nothing else from outside, so that the same calls give the same chain. Every call is
 * finished when it returns. `callEmbedded` answers bitcoind's JSON-RPC from this chain.
 */
export class EmbeddedChain {
  /** A run of the tests may change this for all its chains. */
  static usualMempool: MempoolKind = 'ancestor';
  readonly clock: Clock;
  readonly state: ChainState;
  readonly mempool: Mempool;
  readonly floor: MempoolFloor;
  readonly maxMempoolBytes: number;
  readonly startedMs: number;
  /**
   * The answer of `estimatesmartfee`, set by tests with `setmockfees`, since regtest has no traffic for an estimate.
   */
  feeEstimateSatPerKvb: bigint | undefined;
  /** These are called when the tip, the mempool or its floor may have changed. */
  readonly changeListeners = new Set<() => void>();
  readonly #acceptance: MempoolAcceptance;
  readonly #packages: PackageAcceptance;
  readonly #log: ChainLog | undefined;
  readonly #onBroken: ((error: ChainBrokenError) => void) | undefined;
  #broken: ChainBrokenError | undefined;

  /**
   * @param history the records of an earlier run, in order. The scripts of blocks that it verified are not run again.
   */
  constructor(
    { clock, log, maxMempoolBytes = DEFAULT_MAX_MEMPOOL_BYTES, mempool, onBroken }: EmbeddedChainOptions,
    history: Iterable<ChainRecord> = [],
  ) {
    this.clock = clock;
    this.mempool = new Mempool(mempool ?? EmbeddedChain.usualMempool);
    this.maxMempoolBytes = maxMempoolBytes;
    this.startedMs = clock.now();
    this.#log = log;
    this.#onBroken = onBroken;
    const scripts = new ScriptChecker();
    this.state = new ChainState(scripts);
    this.floor = new MempoolFloor(this.mempool, maxMempoolBytes);
    this.#acceptance = new MempoolAcceptance(this.state, this.mempool, this.floor, scripts);
    this.#packages = new PackageAcceptance(this.state.coins, this.mempool, this.floor, this.#acceptance);
    for (const record of history) this.#replay(record);
  }

  /** The clock's time in whole seconds since 1970. */
  get nowS(): number {
    return Math.floor(this.clock.now() / 1_000);
  }

  /** Throws `ChainBrokenError` once the chain's file could not be written. */
  assertUsable(): void {
    if (this.#broken !== undefined) throw this.#broken;
  }

  /**
   * Accepts a transaction into the mempool. With `testOnly`, only checks whether it would be accepted. Throws
   * `RejectedError`.
   */
  accept(transaction: ChainTransaction, options?: AcceptOptions): Accepted {
    return this.#told(this.#acceptance.accept(transaction, this.nowS, options));
  }

  testPackage(transactions: readonly ChainTransaction[]): PackageResult {
    return this.#packages.test(transactions, this.nowS);
  }

  submitPackage(transactions: readonly ChainTransaction[], maxFeerateSatPerKvb: bigint | undefined): PackageResult {
    return this.#told(this.#packages.submit(transactions, this.nowS, maxFeerateSatPerKvb));
  }

  /** See `MempoolFloor.set`. */
  setFloor(satPerKvb: bigint): void {
    this.#told(this.floor.set(satPerKvb));
  }

  /** Mines `count` blocks from the mempool onto the active chain, and returns them. They pay to `script`. */
  generate(count: number, script: Uint8Array): ChainBlock[] {
    return this.#write(() =>
      Array.from({ length: count }, () => {
        const block = mineBlock(this.state, selectTransactions(this.mempool), script, this.nowS);
        this.#add(block);
        return block;
      }),
    );
  }

  /** Mines a block of exactly these transactions. Adds it to the chain if `submit` is set. Throws `RejectedError`. */
  generateBlock(transactions: readonly ChainTransaction[], script: Uint8Array, submit: boolean): ChainBlock {
    const block = mineBlock(this.state, { transactions, feesSat: 0n }, script, this.nowS);
    this.state.testConnect(block, this.nowS);
    if (submit) this.#write(() => this.#add(block));
    return block;
  }

  /**
   * Adds a block that was made elsewhere, on any branch. Throws `RejectedError`. Returns `inconclusive` if the block
   * was not connected, because its branch is not the best one.
   */
  submitBlock(raw: Uint8Array): 'connected' | 'inconclusive' | 'duplicate' {
    const block = withCoinbaseWitness(decodeBlock(raw));
    const known = this.state.find(block.hash);
    if (known !== undefined && known.failure === undefined) return 'duplicate';
    return this.#write(() => (this.state.isActive(this.#add(block)) ? 'connected' : 'inconclusive'));
  }

  /**
   * Removes a block and all blocks after it from the active chain. Their transactions return to the mempool if it still
   * accepts them.
   */
  invalidate(node: BlockNode): void {
    // The genesis block cannot be removed, as in bitcoind.
    if (node.previous === undefined) return;
    this.#write(() => {
      this.#log?.append({ type: 'invalidate', hash: node.hash });
      let moves = 0;
      this.state.invalidate(node, (move) => {
        moves++;
        this.#updateMempool(move, moves <= MAX_INVALIDATED_READMITTED);
      });
    });
  }

  /** Undoes `invalidate` for a block, its ancestors and its descendants. */
  reconsider(node: BlockNode): void {
    this.#write(() => {
      this.#log?.append({ type: 'reconsider', hash: node.hash });
      this.state.reconsider(node, (move) => this.#updateMempool(move));
    });
  }

  /** Returns the mempool's transactions as bytes, each after its parents. */
  dumpMempool(): Uint8Array[] {
    const depth = (entry: MempoolEntry) => this.mempool.ancestors(entry.transaction).size;
    const entries = [...this.mempool.entries()].map((entry) => ({ entry, depth: depth(entry) }));
    return entries.sort((a, b) => a.depth - b.depth).map(({ entry }) => entry.transaction.raw);
  }

  /**
   * Accepts the transactions that `dumpMempool` returned in an earlier run, as far as they are still valid. Returns how
   * many were accepted. As in bitcoind, each is judged alone, so a parent without a fee is lost with its child.
   */
  loadMempool(transactions: Iterable<Uint8Array>): number {
    return [...transactions].filter((raw) => this.#accepts(decodeTransaction(raw))).length;
  }

  /** Does the same for a snapshot, which also keeps what has entered only with a child or by a reorg. */
  restoreMempool(transactions: Iterable<Uint8Array>): void {
    for (const raw of transactions) {
      const transaction = decodeTransaction(raw);
      if (!this.#accepts(transaction)) this.#accepts(transaction, { mode: 'restore' });
    }
  }

  /** Tells the listeners of the change that had this result. */
  #told<T>(result: T): T {
    for (const listener of this.changeListeners) listener();
    return result;
  }

  #add(block: ChainBlock): BlockNode {
    const node = this.state.accept(block, this.nowS, false);
    // The chain may move even if the block breaks a rule. This happens if the blocks before it make its branch the
    // better one.
    this.state.activate((move) => this.#updateMempool(move));
    if (node.failure !== undefined) {
      // The fault is in a block before this one, so it is not reported for this one.
      if (node.previous?.failure !== undefined) return node;
      throw node.failure;
    }
    const record = { type: 'block', raw: block.raw, verified: this.state.isActive(node) } as const;
    decodedBlocks.set(record, block);
    this.#log?.append(record);
    return node;
  }

  #replay(record: ChainRecord): void {
    if (record.type === 'block') {
      const block = decodedBlocks.get(record) ?? decodeBlock(record.raw);
      decodedBlocks.set(record, block);
      this.state.accept(block, Infinity, record.verified);
      this.state.activate(() => {});
      return;
    }
    const node = this.state.find(record.hash);
    if (node === undefined) throw new RejectedError('missing_inputs', 'unknown block in the history', record.hash);
    if (record.type === 'invalidate') this.state.invalidate(node, () => {});
    else this.state.reconsider(node, () => {});
  }

  /** Updates the mempool after blocks joined or left the active chain. */
  #updateMempool({ disconnected, connected }: ChainMove, readmits = true): void {
    const { nowS } = this;
    for (const node of connected) {
      for (const transaction of node.block.transactions) {
        const entry = this.mempool.get(transaction.txid);
        if (entry !== undefined) this.mempool.remove(entry);
        const conflicts = transaction.spends.map((key) => this.mempool.spender(key));
        this.mempool.removeWithDescendants(conflicts.filter((conflict) => conflict !== undefined));
      }
      this.floor.blockConnected(nowS);
    }
    if (disconnected.length > 0) {
      for (const node of [...disconnected].reverse()) this.#readmit(node, readmits);
      this.#dropInvalid();
      if (this.mempool.kind === 'cluster') trimClusters(this.mempool);
    }
    this.floor.trim(nowS);
  }

  /**
   * Returns a disconnected block's transactions to the mempool. If one is not accepted, drops the transactions that
   * depend on it.
   */
  #readmit(node: BlockNode, readmits: boolean): void {
    for (const transaction of node.block.transactions) {
      if (this.state.locate(transaction.txid) !== undefined) continue;
      const isBack = readmits && !transaction.isCoinbase && this.#accepts(transaction, { mode: 'reorg' });
      if (!isBack) this.mempool.removeWithDescendants(this.mempool.children(transaction));
    }
  }

  #accepts(transaction: ChainTransaction, options?: AcceptOptions): boolean {
    try {
      this.accept(transaction, options);
      return true;
    } catch (error) {
      if (error instanceof RejectedError) return false;
      throw error;
    }
  }

  /** Drops transactions that the next block of a shorter chain may not contain. */
  #dropInvalid(): void {
    const next = this.state.nextBlock;
    const coins = this.mempool.coins(this.state.coins, next.height);
    const invalid = [...this.mempool.entries()].filter(({ transaction }) => {
      try {
        const spent = spentCoins(transaction, coins);
        checkSpend(transaction, spent, next.height);
        const heights = spent.map(({ height }) => height);
        const medianTimeAtS = (height: number) => this.state.medianTimeAtS(height);
        return (
          !isFinal(transaction.transaction, next) ||
          !sequenceLocksMet(transaction.transaction, heights, next, medianTimeAtS)
        );
      } catch (error) {
        if (error instanceof RejectedError) return true;
        throw error;
      }
    });
    this.mempool.removeWithDescendants(invalid);
  }

  /**
   * Changes the chain, and has the records of the change on disk before it returns. If the write fails, the chain must
   * not be used any more.
   */
  #write<T>(change: () => T): T {
    this.assertUsable();
    try {
      const outcome = attempt(change);
      this.#log?.sync();
      this.#told(outcome);
      if (outcome instanceof RejectedError) throw outcome;
      return outcome;
    } catch (error) {
      if (error instanceof RejectedError) throw error;
      this.#broken = new ChainBrokenError(error);
      this.#onBroken?.(this.#broken);
      throw this.#broken;
    }
  }
}

function attempt<T>(change: () => T): T | RejectedError {
  try {
    return change();
  } catch (error) {
    if (error instanceof RejectedError) return error;
    throw error;
  }
}
