import type { Transaction } from 'bitcoinjs-lib';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';

/**
 * Calls bitcoind's JSON-RPC, on which `RpcChain` builds a `Chain`. There are three implementations: the HTTP client, which
 * serves for a real bitcoind and for the process of an embedded chain; and the embedded chain called in the same
 * process, for tests and the simulation. Rejects with `ChainRpcError`, which has bitcoind's own numeric code and
 * message, or with `ChainUnavailableError`.
 */
export interface ChainRpc {
  call(method: string, params?: readonly unknown[]): Promise<unknown>;
}

/**
 * Holds a block with its decoded transactions. Hashes and txids are hex in the usual (reversed) display order. A block
 * that a light backend skipped by its filter has no transactions at all, not even a coinbase: see `Chain.follow`.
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
 * Tells a follower of the chain what has changed, strictly in order. A reorg first disconnects blocks from the tip
 * down, and then connects the new ones upwards.
 */
export type ChainEvent =
  /** `isBuried` says that the backend had later blocks when it was asked. */
  | { readonly type: 'blockConnected'; readonly block: Block; readonly isBuried?: boolean }
  /** `below` is the block under the disconnected one, from which the chain continues. */
  | { readonly type: 'blockDisconnected'; readonly block: BlockRef; readonly below: BlockRef };

/** Describes an unspent output on the chain. */
export interface UnspentOutput {
  readonly amountSat: Sat;
  readonly script: Uint8Array;
  readonly confirmations: number;
  /** Only `unspentOutput` tells this. */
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

/** What only a backend has that reads the chain from Bitcoin's P2P network. */
export interface LightBackend {
  /**
   * Resolves with whether a peer to which a broadcast transaction was not sent has it, or a block does. The P2P protocol
   * has no refusals, so `unknown` may mean that the transaction is invalid, pays too little, or is merely slow. This
   * takes up to a minute, and never rejects.
   */
  fateOf(txid: DisplayTxid): Promise<'relayed' | 'unknown'>;
  peers(): readonly BitcoinPeerInfo[];
  /** The heights of the default signet mean nothing on another one. */
  readonly isCustomSignet?: boolean;
}

/** Answers what the node asks of the chain, typed and checked. */
export interface Chain {
  /**
   * Present if no full node is behind this chain. Such a chain knows no unspent outputs, so `outputAt` and
   * `unspentOutput` reject with `NeedsFullNodeError`. Its broadcasts are never refused: see `fateOf`.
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
   * without history. Gives each event to `onEvent` and waits for its promise before the next. If the backend is away,
   * it keeps trying. The returned function stops it.
   *
   * `onError` is called at most once, when following has ended by itself and no more events will come. Its errors are
   * `UnknownBlockError` (the backend has never seen `from`), `ReorgTooDeepError` (more blocks would have to be
   * disconnected than a node may undo), `BlockPrunedError` (the backend has deleted the next block), or whatever
   * `onEvent` rejected with.
   *
   * `onCaughtUp` is called after each look at the backend, once `onEvent` has had every block.
   *
   * With `watchedScripts`, a light backend may skip a block far below the tip in which no transaction pays to or spends
   * from one of these output scripts. It asks anew for each block, after the one before was handled. If the answer is
   * undefined, the block comes whole.
   */
  follow(
    from: BlockRef | undefined,
    onEvent: (event: ChainEvent) => Promise<void>,
    onError: (error: Error) => void,
    onCaughtUp?: () => void,
    watchedScripts?: () => readonly Uint8Array[] | undefined,
  ): () => void;
  /**
   * Asks the backend anew, since connections may be dead and answers old: see `SleepWatch`. Followers hear `onCaughtUp`
   * next for a look that began after this call.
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
   * mempool or a block count as accepted, and only the rest is judged. Throws `BroadcastRejectedError` with the first
   * transaction that was refused, and the reason; the others may be in the mempool then.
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
   * Returns an output that nothing spends, in a block or in the mempool, as it is when `tipHash` is the best block.
   * Without confirmations, only the mempool has it. Returns undefined if there is no such output.
   */
  unspentOutput(
    txid: DisplayTxid,
    outputIndex: number,
  ): Promise<(UnspentOutput & { readonly tipHash: string }) | undefined>;
  /**
   * Returns the transactions in the backend's mempool that spend any of these outputs, each one once. A light backend
   * knows only those that its peers announced since it was first asked about the output, and those of the `likely` txids
   * that a peer has. It cannot check them, so a lying peer may have made them up.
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
