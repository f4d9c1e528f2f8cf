import { RunnelError } from '../../../protocols/errors.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';

/** Thrown when the backend rejects a call. `rpcCode` and the message are bitcoind's own. */
export class ChainRpcError extends RunnelError {
  readonly rpcCode: number;

  constructor(rpcCode: number, message: string) {
    super('chain_rpc', message, { rpcCode });
    this.rpcCode = rpcCode;
  }
}

/** Thrown when the backend cannot be reached, or refuses this node's password. The message says what to check. */
export class ChainUnavailableError extends RunnelError {
  constructor(message: string, details: Readonly<Record<string, unknown>> = {}, options?: ErrorOptions) {
    super('chain_unavailable', message, details, options);
  }
}

/** Thrown when the node deliberately refuses to broadcast a particular transaction. Other broadcasts still work. */
export class WithheldError extends ChainUnavailableError {}

/** Thrown when bitcoind responds, but rejects this node's user and password. */
export class ChainLoginError extends ChainUnavailableError {}

/** Thrown when bitcoind responds, but forbids this RPC call or any access from our IP address. */
export class ChainForbiddenError extends ChainUnavailableError {}

/** Thrown when bitcoind responds, but is still loading its data from disk. */
export class ChainStartingError extends ChainUnavailableError {}

/**
 * Thrown when bitcoind responds, but lacks blocks that this node has already seen. This happens while bitcoind is
 * reindexing, or is downloading blocks that it lost in a crash.
 */
export class ChainBehindError extends ChainUnavailableError {
  constructor(tipHeight: number, height: number) {
    super(
      `waiting: the chain backend is at block ${tipHeight}, and this node has seen block ${height} already ` +
        '(if this persists, the backend is on another chain than before, which needs a data folder of its own: --datadir)',
      { tipHeight, height },
    );
  }
}

/** Thrown when the backend and the node are on different networks. */
export class WrongNetworkError extends RunnelError {
  constructor(expected: string, actual: string) {
    super('chain_wrong_network', `expected bitcoind to be on ${expected}, but it is on ${actual}`, {
      expected,
      actual,
    });
  }
}

/**
 * Thrown when the backend reports the expected network name, but follows a fork of that network or a different signet.
 */
export class OtherChainError extends RunnelError {
  constructor(network: string, reason: string, advice: string) {
    super('chain_wrong_network', `bitcoind is on another chain than this node's (${network}): ${reason}; ${advice}`, {
      expected: network,
      reason,
    });
  }
}

/**
 * Thrown when the backend is too old to support the calls that the node needs. Versions are numbered as in
 * `getnetworkinfo`, where 280000 means 28.0.
 */
export class BackendTooOldError extends RunnelError {
  constructor(version: number, least: number) {
    const text = (number: number): string => `${Math.floor(number / 10_000)}.${Math.floor(number / 100) % 100}`;
    super(
      'chain_backend_too_old',
      `bitcoind is version ${text(version)}, but version ${text(least)} or later is needed: ` +
        'earlier versions do not support package relay',
      { version, least },
    );
  }
}

/** Thrown when the node needs a block that the backend has deleted. */
export class BlockPrunedError extends RunnelError {
  readonly height: number;

  constructor(hash: string, height: number) {
    super(
      'chain_block_pruned',
      `bitcoind has pruned block ${height} (${hash}), which this node has not seen yet. Start it once with -prune=0 -reindex, ` +
        'which downloads the blocks again, or use another bitcoind that has them; then let it keep more (a larger ' +
        'prune=)',
      { hash, height },
    );
    this.height = height;
  }
}

/**
 * Thrown when a light backend gets a query that needs a full node. `what` completes the sentence "a light node cannot".
 */
export class NeedsFullNodeError extends RunnelError {
  constructor(what: string) {
    super('chain_needs_full_node', `a light node cannot ${what}: that needs a bitcoind (--chain-backend bitcoind)`);
  }
}

/** Thrown when the backend's response is not a valid bitcoind response. */
export class ChainAnswerError extends RunnelError {
  constructor(message: string, details: Readonly<Record<string, unknown>> = {}, options?: ErrorOptions) {
    super('chain_answer', message, details, options);
  }
}

/** bitcoind's rejection reasons for a fee below the mempool minimum. RBF failures are not included. */
const MINIMUM_REASONS = ['min relay fee not met', 'mempool min fee not met', 'mempool full'];

/** Returns true if a transaction was rejected for paying less than the mempool minimum. */
export const paysTooLittle = (reason: string): boolean => MINIMUM_REASONS.some((each) => reason.includes(each));

/**
 * Returns true if a transaction was rejected for paying too little to replace a conflicting one. A cluster mempool says
 * "insufficient feerate" if the replacement does not improve the feerate diagram.
 */
export const isOutbid = (reason: string): boolean => /insufficient fee(rate)?\b/.test(reason);

/** Returns true if a signature or script was rejected. Unlike a missing input, this cannot change with the next block. */
export const failsScript = (reason: string): boolean => /script-verify-flag/.test(reason);

/** Thrown when the backend does not accept a transaction. `reason` is the backend's own text. */
export class BroadcastRejectedError extends RunnelError {
  readonly txid: DisplayTxid;
  readonly reason: string;

  constructor(txid: DisplayTxid, reason: string, options?: ErrorOptions) {
    super('broadcast_rejected', `the chain backend rejected transaction ${txid}: ${reason}`, { txid, reason }, options);
    this.txid = txid;
    this.reason = reason;
  }
}

/** Thrown when the backend has no estimate of the feerate, and this network has no fallback. */
export class FeeEstimateUnavailableError extends RunnelError {
  constructor(targetBlocks: number) {
    super(
      'fee_estimate_unavailable',
      `the chain backend has no feerate estimate for ${targetBlocks} blocks: it has not seen enough transactions yet`,
      { targetBlocks },
    );
  }
}

/**
 * Thrown when we want to follow the chain from a block that the backend does not know. Either the backend is on another
 * network, or its chain has been recreated from scratch.
 */
export class UnknownBlockError extends RunnelError {
  constructor(hash: string, height: number) {
    super(
      'chain_unknown_block',
      `the chain backend does not know block ${hash} (height ${height}), which this node has already read: it is on ` +
        'another chain than before (start a node on another chain with a data folder of its own: --datadir)',
      { hash, height },
    );
  }
}

/** Thrown when a reorg is deeper than the node is allowed to undo automatically. */
export class ReorgTooDeepError extends RunnelError {
  constructor(hash: string, height: number, limit: number) {
    super(
      'chain_reorg_too_deep',
      `a reorg has removed more than ${limit} blocks up to ${hash} (height ${height}): check the chain backend`,
      { hash, height, limit },
    );
  }
}
