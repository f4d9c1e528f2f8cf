import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/**
 * Calls bitcoind's JSON-RPC, on which `RpcChain` builds a `Chain`. The HTTP client implements this interface, and talks
 * to a real bitcoind or to an embedded chain in another process. Tests and the simulation call the embedded chain in
 * the same process. Rejects with `ChainRpcError`, which has bitcoind's own numeric code and message, or with
 * `ChainUnavailableError`.
 */
export interface ChainRpc {
  call(method: string, params?: readonly unknown[]): Promise<unknown>;
}

/**
 * Holds a block with its decoded transactions. Hashes and txids are hex in the usual (reversed) display order. If a
 * light backend skips a block because the filter does not match, the block has no transactions at all, not even a
 * coinbase: see `Chain.follow`.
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
  /** `below` is the block under the disconnected one, from which the chain continues. */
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
  /** Whether it serves compact block filters (BIP 157). */
  readonly hasFilters: boolean;
  /** How far its clock was ahead of ours when it connected. */
  readonly clockOffsetSeconds?: number;
}

/** The extra methods of a light backend, which reads the chain from Bitcoin's P2P network. */
export interface LightBackend {
  /**
   * Resolves with `relayed` if a broadcast transaction has confirmed, or has reached a peer that we did not send it to.
   * The P2P protocol reports no rejections, so `unknown` may mean that the transaction is invalid, pays too little, or
   * is merely slow. Takes up to a minute, and never rejects.
   */
  fateOf(txid: DisplayTxid): Promise<'relayed' | 'unknown'>;
  peers(): readonly BitcoinPeerInfo[];
  /** True on a custom signet, where the known block heights of the default signet do not apply. */
  readonly isCustomSignet?: boolean;
}

/** The node's interface to its chain backend, with typed and validated results. */
export interface Chain {
  /**
   * Present in light mode. A light backend has no UTXO set, so `outputAt` and `unspentOutput` reject with
   * `NeedsFullNodeError`. Its broadcasts are never rejected: see `fateOf`.
   */
  readonly light?: LightBackend | undefined;
  /** Returns the network's name in `getblockchaininfo`: 'regtest', 'signet', 'test', 'testnet4' or 'main'. */
  network(): Promise<string>;
  tip(): Promise<BlockRef>;
  /** Returns the block of this height on the best chain. Rejects with `ChainRpcError` above the tip. */
  blockAt(height: number): Promise<BlockRef>;
  /** Returns the time in that block's header, in Unix seconds. Rejects with `ChainRpcError` above the tip. */
  blockTime(height: number): Promise<number>;
  /**
   * Follows the best chain from the block after `from`. If `from` is undefined, it starts after the present tip,
   * without history. Gives each event to `onEvent` and waits for its promise before the next. If the backend is
   * unavailable, it keeps trying. The returned function stops it.
   *
   * `onError` is called at most once, when following has ended by itself and no more events will come. Its errors are
   * `UnknownBlockError` (the backend has never seen `from`), `ReorgTooDeepError` (more blocks would have to be
   * disconnected than a node may undo), `BlockPrunedError` (the backend has deleted the next block), or whatever
   * `onEvent` rejected with.
   *
   * `onCaughtUp` is called after each poll of the backend, once `onEvent` has processed every block.
   *
   * With `watchedScripts`, a light backend may skip a block far below the tip. It does so only if no transaction in the
   * block pays to or spends from one of these output scripts. The function is called for each block, after the previous
   * block was handled. If it returns undefined, the full block is fetched.
   */
  follow(
    from: BlockRef | undefined,
    onEvent: (event: ChainEvent) => Promise<void>,
    onError: (error: Error) => void,
    onCaughtUp?: () => void,
    watchedScripts?: () => readonly Uint8Array[] | undefined,
  ): () => void;
  /**
   * Polls the backend again after a system sleep, when connections may be dead and responses stale: see `SleepWatch`.
   * The next `onCaughtUp` call is for a poll that started after this call.
   */
  refresh?(): void;
  /**
   * Broadcasts a transaction. If it is already in the mempool or a block, this succeeds too. Throws
   * `BroadcastRejectedError` with the reason.
   */
  broadcast(transaction: Transaction): Promise<void>;
  /**
   * Brings a child and its parents into the mempool as one package, if a parent alone pays too little to be accepted.
   * The child comes last and pays for them. At most 25 transactions are allowed. Transactions that are already in the
   * mempool or a block count as accepted, and only the rest is validated. Throws `BroadcastRejectedError` with the
   * first transaction that was rejected, and the reason; the others may be in the mempool then.
   */
  submitPackage(transactions: readonly Transaction[]): Promise<void>;
  /**
   * Returns the confirmed output at the position of a BOLT 7 short channel id, or undefined if it does not exist or was
   * spent.
   */
  outputAt(
    blockHeight: number,
    transactionIndex: number,
    outputIndex: number,
  ): Promise<(UnspentOutput & { txid: DisplayTxid }) | undefined>;
  /**
   * Looks up an unspent output, taking the mempool into account, or returns undefined. The result is valid for the
   * chain tip `tipHash`. An output in the mempool has 0 confirmations.
   */
  unspentOutput(
    txid: DisplayTxid,
    outputIndex: number,
  ): Promise<(UnspentOutput & { readonly tipHash: string }) | undefined>;
  /**
   * Returns the distinct mempool transactions that spend any of these outputs. A light backend finds only the spends
   * that were announced since the first query for the output. It also asks its peers for the `likely` txids. It cannot
   * validate any of these transactions, so a misbehaving peer may have forged them.
   */
  mempoolSpends(
    outputs: readonly { readonly txid: DisplayTxid; readonly outputIndex: number }[],
    likely?: readonly DisplayTxid[],
  ): Promise<Transaction[]>;
  /**
   * Returns the feerate for a confirmation within `targetBlocks`, in sat per 1,000 weight units. It is never below
   * `FLOOR_FEERATE_PER_KW`.
   */
  feeratePerKw(targetBlocks: number): Promise<number>;
  /**
   * Returns the lowest feerate that the backend's mempool accepts, in sat per 1,000 weight units. It is never below
   * `FLOOR_FEERATE_PER_KW`.
   */
  floorFeeratePerKw(): Promise<number>;
}
