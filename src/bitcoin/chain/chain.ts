import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Mempool } from './mempool.ts';

/**
 * The interface to bitcoind's JSON-RPC. `RpcChain` implements `Chain` on top of it.
 *
 * The HTTP client implements this interface, and connects either to a real bitcoind or to Runnel's embedded chain in
 * another process. Tests and the simulation call the embedded chain directly, in the same process.
 *
 * A failed call rejects with `ChainUnavailableError` or `ChainRpcError`. A `ChainRpcError` carries bitcoind's own error
 * code and message.
 */
export interface ChainRpc {
  call(method: string, params?: readonly unknown[]): Promise<unknown>;
  /** Like `call` for a list, but resolves with JSON text in pieces. Parsing a long list is most of its cost. */
  callUnparsed?(method: string): Promise<readonly Uint8Array[]>;
}

/**
 * A block with its decoded transactions. Hashes and txids are hex in the usual (reversed) display order.
 *
 * A light backend may skip downloading a block whose compact filter does not match (see `Chain.follow`). For such a
 * block, `transactions` is empty and does not even contain the coinbase.
 */
export interface Block {
  readonly height: number;
  readonly hash: string;
  readonly previousHash: string;
  readonly transactions: readonly Transaction[];
}

export interface BlockRef {
  readonly height: number;
  readonly hash: string;
}

/**
 * A change to the best chain. Events are delivered strictly in order. A reorg first disconnects blocks from the tip
 * down, and then connects the new ones upwards.
 */
export type ChainEvent =
  /** `isBuried` is true if the backend already had later blocks when this block was fetched. */
  | { readonly type: 'blockConnected'; readonly block: Block; readonly isBuried?: boolean }
  /** `below` is the parent of the disconnected block, and becomes the new tip. */
  | { readonly type: 'blockDisconnected'; readonly block: BlockRef; readonly below: BlockRef };

/** Describes an unspent output on the chain. */
export interface UnspentOutput {
  readonly amountSat: Sat;
  readonly script: Uint8Array;
  readonly confirmations: number;
  /** Set only by `unspentOutput`. */
  readonly isCoinbase?: true;
}

/** Describes a Bitcoin node to which a light backend is connected. */
export interface BitcoinPeerInfo {
  /** `host:port` */
  readonly address: string;
  /** Whether the peer serves compact block filters (BIP 157). */
  readonly hasFilters: boolean;
  /** How far the peer's clock was ahead of ours when the connection was made. */
  readonly clockOffsetSeconds?: number;
}

/** The extra methods of a light backend, which reads the chain from Bitcoin's P2P network. */
export interface LightBackend {
  /**
   * Finds out what happened to a transaction that we broadcast. Takes up to a minute, and never rejects.
   * - `relayed`: the transaction has confirmed, or has propagated to a peer that did not get it from us.
   * - `unknown`: the transaction may be invalid, pay too low a fee, or just be slow to propagate. We cannot tell which,
   *   because the P2P protocol does not report rejections.
   */
  fateOf(txid: DisplayTxid): Promise<'relayed' | 'unknown'>;
  peers(): readonly BitcoinPeerInfo[];
  /** True if `outputAt` works nevertheless, for P2WSH outputs outside coinbases. */
  readonly findsOutputs?: boolean;
  /** True on a custom signet, where our hard-coded block heights for the default signet do not apply. */
  readonly isCustomSignet?: boolean;
  /** True if the start has discarded the stored headers. */
  readonly hadDamagedHeaders?: boolean;
}

/** The node's interface to its chain backend, with typed and validated results. */
export interface Chain {
  /**
   * Present in light mode. A light backend has no UTXO set, so `outputAt` and `unspentOutput` reject with
   * `NeedsFullNodeError`. A light backend also never reports a broadcast as rejected, so use `fateOf` to check on a
   * transaction.
   */
  readonly light?: LightBackend | undefined;
  /** Absent in light mode, and if the owner has turned the mempool watch off. */
  readonly mempool?: Pick<Mempool, 'watch' | 'entry'> | undefined;
  /** Returns the network's name in `getblockchaininfo`: 'regtest', 'signet', 'test', 'testnet4' or 'main'. */
  network(): Promise<string>;
  tip(): Promise<BlockRef>;
  /** Returns the block at `height` on the best chain. Rejects with `ChainRpcError` if `height` is above the tip. */
  blockAt(height: number): Promise<BlockRef>;
  /**
   * Returns the timestamp of the block at `height`, in Unix seconds. Rejects with `ChainRpcError` if `height` is above
   * the tip.
   */
  blockTime(height: number): Promise<number>;
  /**
   * Returns a block of the best chain with all its transactions and their witnesses. Rejects with `BlockPrunedError` if
   * the backend has deleted it. A light backend downloads the block on each call.
   */
  fetchBlock(ref: BlockRef): Promise<Block>;
  /**
   * Follows the best chain, starting with the block after `from`, or after the current tip if `from` is undefined.
   * Passes each event to `onEvent`, and waits for `onEvent` to finish before delivering the next event. Keeps retrying
   * while the backend is unavailable. Call the returned function to stop following.
   *
   * `onError` is called at most once, on a fatal error. No events are delivered afterwards. The error is one of:
   * - `UnknownBlockError`: the backend has never seen `from`.
   * - `ReorgTooDeepError`: a reorg is deeper than the node is allowed to undo.
   * - `BlockPrunedError`: the backend has deleted the next block.
   * - Any error from `onEvent`.
   *
   * `onCaughtUp` is called after each poll of the backend, once `onEvent` has processed every block.
   *
   * `watchedScripts` lets a light backend skip downloading blocks far below the tip. A block is skipped only if none of
   * its transactions pays to or spends from a watched output script. `watchedScripts` is called again for each block,
   * after the previous block has been handled. If it returns undefined, the full block is fetched.
   */
  follow(
    from: BlockRef | undefined,
    onEvent: (event: ChainEvent) => Promise<void>,
    onError: (error: Error) => void,
    onCaughtUp?: () => void,
    watchedScripts?: () => readonly Uint8Array[] | undefined,
  ): () => void;
  /**
   * Polls the backend again. Call this when the computer wakes from sleep, since connections may then be dead and
   * responses stale (see `SleepWatch`). A poll that is already in progress will not trigger `onCaughtUp`.
   */
  refresh?(): void;
  /**
   * Broadcasts a transaction. Also succeeds if the transaction is already in the mempool or confirmed. If the backend
   * rejects the transaction, throws `BroadcastRejectedError` with the reason.
   */
  broadcast(transaction: Transaction): Promise<void>;
  /**
   * Submits a child and its parents to the mempool as one package. Use this when a parent's fee is too low for it to be
   * accepted alone. The child must come last, and pays for the parents. A package has at most 25 transactions. Any
   * transaction that is already in the mempool or confirmed counts as accepted and is not validated again.
   *
   * Throws `BroadcastRejectedError` with the first rejected transaction and the reason. The other transactions may
   * still have entered the mempool.
   */
  submitPackage(transactions: readonly Transaction[]): Promise<void>;
  /**
   * Returns the confirmed output identified by the three parts of a BOLT 7 short channel id. Returns undefined if the
   * output does not exist or has been spent.
   */
  outputAt(
    blockHeight: number,
    transactionIndex: number,
    outputIndex: number,
  ): Promise<(UnspentOutput & { txid: DisplayTxid }) | undefined>;
  /**
   * Looks up an unspent output, taking the mempool into account. Returns undefined if there is no such output.
   * `tipHash` in the result is the chain tip at the time of the lookup. An output in the mempool has 0 confirmations.
   */
  unspentOutput(
    txid: DisplayTxid,
    outputIndex: number,
  ): Promise<(UnspentOutput & { readonly tipHash: string }) | undefined>;
  /**
   * Returns the mempool transactions that spend any of `outputs`, without duplicates.
   *
   * A light backend behaves differently:
   * - It starts watching an output the first time we query that output, and so misses any spend announced earlier.
   * - It asks its Bitcoin peers directly for the transactions in `likely`.
   * - It cannot validate transactions, so the results may have been forged by a misbehaving peer.
   */
  mempoolSpends(
    outputs: readonly { readonly txid: DisplayTxid; readonly outputIndex: number }[],
    likely?: readonly DisplayTxid[],
  ): Promise<Transaction[]>;
  /**
   * Returns the feerate for a confirmation within `targetBlocks`, in sat per 1,000 weight units. It is never below
   * `FLOOR_FEERATE_PER_KW`. If there is no estimate, `whenMissing` is called and may return one, except on regtest.
   */
  feeratePerKw(targetBlocks: number, whenMissing?: () => number | undefined): Promise<number>;
  /**
   * Returns the lowest feerate that the backend's mempool accepts, in sat per 1,000 weight units. It is never below
   * `FLOOR_FEERATE_PER_KW`.
   */
  floorFeeratePerKw(): Promise<number>;
}

/** Tells whether a backend can look up the funding outputs of announced channels. */
export const verifiesChannels = ({ light }: Pick<Chain, 'light'>): boolean =>
  light?.findsOutputs ?? light === undefined;
