import { Transaction } from 'bitcoinjs-lib';
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { bytesOf } from '../../../protocols/hex.ts';
import type { DisplayTxid } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { btcToSat } from './amounts.ts';
import { answers, ask, fetchBlock, missingAs, NOT_FOUND, type TxOut } from './answers.ts';
import { backendVersion, CORE_31, CORE_32 } from './backend-version.ts';
import type { Block, BlockRef, Chain, ChainEvent, ChainRpc, UnspentOutput } from './chain.ts';
import {
  BroadcastRejectedError,
  ChainAnswerError,
  ChainForbiddenError,
  ChainRpcError,
  FeeEstimateUnavailableError,
} from './errors.ts';
import { followChain, type BlockNotices, type Following } from './follower.ts';
import { Mempool, type MempoolOptions } from './mempool.ts';
import { causeOf, MISSING_INPUTS, type Refusal, UNEVALUATED } from './package-refusal.ts';

export const DEFAULT_MAX_FEERATE_PER_KW = 250_000;
const DEFAULT_POLL_INTERVAL_MS = 500;
/**
 * The fallback feerate on regtest, 4 sat/vB. Regtest has no competition for block space, so this is enough to confirm
 * in the next block.
 */
export const REGTEST_FALLBACK_FEERATE_PER_KW = 1_000;
const REMEMBERED_BLOCKS = 64;

/** bitcoind's RPC error codes. */
const INVALID_PARAMETER = -8;
const TRANSACTION_ERROR = -25;
const TRANSACTION_REJECTED = -26;
const ALREADY_IN_UTXO_SET = -27;
const ALREADY_THERE = ['txn-already-in-mempool', 'txn-already-known'];
/**
 * Passing this value as `maxfeerate` turns off bitcoind's feerate limit. We enforce our own fee limits when we build a
 * transaction.
 *
 * bitcoind's default limit of 0.1 BTC/kvB guards against typos, but applies to each transaction in a package
 * separately. A CPFP transaction that pays for a large commitment would exceed that limit even at an ordinary package
 * feerate.
 */
const ANY_FEERATE = 0;
/**
 * These arguments of `estimatesmartfee` give the same estimate as before Bitcoin Core 32. By default, Core 32 lowers the
 * estimate whenever its mempool is nearly empty. Our reserves, fee limits and deadlines must hold for many blocks.
 */
const FROM_BLOCKS_ONLY = ['economical', { fee_rate_estimator: 'block_policy' }];

export interface RpcChainOptions {
  readonly rpc: ChainRpc;
  readonly clock: Clock;
  /** The interval at which `follow` looks for a new block. */
  readonly pollIntervalMs?: number;
  /**
   * The feerate if the backend has no estimate. The default is 1,000 sat/kw on regtest, and the mempool's floor on the
   * other test networks. Mainnet has no default.
   */
  readonly fallbackFeeratePerKw?: number;
  /** The cap on fee estimates. Any higher estimate is reduced to this feerate. */
  readonly maxFeeratePerKw?: number;
  /**
   * Called with the error when `follow` is temporarily unable to continue, and again whenever the class of the error
   * changes. Called with undefined once `follow` has recovered.
   */
  readonly onAvailability?: (problem: Error | undefined) => void;
  /** Subscribes to the backend's block notifications. If notifications are available, `follow` polls less often. */
  readonly notices?: BlockNotices | undefined;
  /** Called on each `refresh`. */
  readonly onRefresh?: () => void;
  /** With this, the chain has a `mempool`. */
  readonly mempool?: Pick<MempoolOptions, 'nextChange'> | undefined;
}

/** Implements `Chain` on top of any `ChainRpc`. The backend can be bitcoind or Runnel's embedded regtest chain. */
export class RpcChain implements Chain {
  readonly mempool: Mempool | undefined;
  readonly #options: RpcChainOptions;
  /** Caches the txids of recently requested blocks, since gossip validation looks up many outputs in the same block. */
  readonly #blockTxids = new Map<string, Promise<readonly string[]>>();
  readonly #followings = new Set<Following>();
  readonly #version: () => Promise<number>;

  constructor(options: RpcChainOptions) {
    this.#options = options;
    this.#version = backendVersion(options.rpc, options.clock);
    const { rpc, clock, pollIntervalMs = DEFAULT_POLL_INTERVAL_MS, mempool } = options;
    this.mempool = mempool && new Mempool({ rpc, clock, pollIntervalMs, ...mempool });
  }

  async network(): Promise<string> {
    return (await this.#info()).chain;
  }

  async tip(): Promise<BlockRef> {
    const { blocks, bestblockhash } = await this.#info();
    return { height: blocks, hash: bestblockhash };
  }

  async blockAt(height: number): Promise<BlockRef> {
    return { height, hash: await ask(this.#options.rpc, answers.hash, 'getblockhash', [height]) };
  }

  async blockTime(height: number): Promise<number> {
    const { hash } = await this.blockAt(height);
    return (await ask(this.#options.rpc, answers.blockTime, 'getblockheader', [hash])).time;
  }

  fetchBlock({ height, hash }: BlockRef): Promise<Block> {
    return fetchBlock(this.#options.rpc, hash, height);
  }

  follow(
    from: BlockRef | undefined,
    onEvent: (event: ChainEvent) => Promise<void>,
    onError: (error: Error) => void,
    onCaughtUp: () => void = () => {},
  ): () => void {
    const { rpc, clock, pollIntervalMs = DEFAULT_POLL_INTERVAL_MS, onAvailability = () => {}, notices } = this.#options;
    const options = { rpc, clock, pollIntervalMs, onAvailability, notices, onCaughtUp };
    const following = followChain(options, from, onEvent, onError);
    this.#followings.add(following);
    return () => {
      this.#followings.delete(following);
      following.stop();
    };
  }

  refresh(): void {
    this.#options.onRefresh?.();
    for (const following of this.#followings) following.refresh();
  }

  async broadcast(transaction: Transaction): Promise<void> {
    if ((await this.#version()) >= CORE_31 && (await this.#submitAlone(transaction))) return;
    const txid = transaction.getId();
    try {
      await this.#options.rpc.call('sendrawtransaction', [transaction.toHex(), ANY_FEERATE]);
    } catch (error) {
      if (!(error instanceof ChainRpcError)) throw error;
      const { rpcCode, message } = error;
      if (rpcCode === ALREADY_IN_UTXO_SET) return;
      if (rpcCode === TRANSACTION_REJECTED && saysAlreadyThere(message)) return;
      // The transaction may already be confirmed, so look it up. If a transaction is confirmed and all its outputs are
      // spent, `sendrawtransaction` reports missing inputs instead of saying that the transaction is already confirmed.
      if (rpcCode === TRANSACTION_ERROR && (await this.#isKnown(txid))) return;
      throw new BroadcastRejectedError(txid, message, { cause: error });
    }
  }

  async submitPackage(transactions: readonly Transaction[]): Promise<void> {
    const [first] = transactions;
    if (first === undefined) return;
    // Before version 29, bitcoind rejects a package that has only one transaction.
    if (transactions.length === 1) return this.broadcast(first);
    // Wait as long as `broadcast` does, so that transactions reach bitcoind in the order of the calls.
    await this.#version();
    const { message, refusals } = await this.#submit(transactions);
    if (refusals.size === 0) return;
    // If the child is in the mempool or confirmed, then so are its parents, and we are done. Checking the parents would
    // be unreliable, because bitcoind does not recognize a confirmed transaction once all its outputs are spent.
    const child = transactions.at(-1) ?? first;
    if (await this.#isThere(child, refusals.get(child.getId()))) return;
    const rest: Transaction[] = [];
    for (const transaction of transactions) {
      if (!(await this.#isThere(transaction, refusals.get(transaction.getId())))) rest.push(transaction);
    }
    // bitcoind treats a confirmed parent as a double spend and rejects the whole package. So resubmit without that
    // parent.
    if (rest.length < transactions.length) return this.submitPackage(rest);
    const refusalOf = (transaction: Transaction): Refusal => {
      const txid = transaction.getId();
      return { txid, reason: refusals.get(txid) ?? UNEVALUATED };
    };
    const { txid, reason } = causeOf(message, rest.slice(0, -1).map(refusalOf), refusalOf(child));
    throw new BroadcastRejectedError(txid, reason);
  }

  async outputAt(
    blockHeight: number,
    transactionIndex: number,
    outputIndex: number,
  ): Promise<(UnspentOutput & { txid: DisplayTxid }) | undefined> {
    const { rpc } = this.#options;
    const hash = await missingAs(INVALID_PARAMETER, ask(rpc, answers.hash, 'getblockhash', [blockHeight]));
    const txid = hash === undefined ? undefined : (await this.#txidsOf(hash))[transactionIndex];
    if (txid === undefined) return undefined;
    const output = await ask(rpc, answers.txOut, 'gettxout', [txid, outputIndex, false]);
    return output === null ? undefined : { txid, ...outputOf(`${txid}:${outputIndex}`, output) };
  }

  async unspentOutput(
    txid: DisplayTxid,
    outputIndex: number,
  ): Promise<(UnspentOutput & { tipHash: string }) | undefined> {
    const output = await ask(this.#options.rpc, answers.anyTxOut, 'gettxout', [txid, outputIndex, true]);
    if (output === null) return undefined;
    const found = { tipHash: output.bestblock, ...outputOf(`${txid}:${outputIndex}`, output) };
    return output.coinbase === true ? { ...found, isCoinbase: true } : found;
  }

  async mempoolSpends(outputs: readonly { txid: DisplayTxid; outputIndex: number }[]): Promise<Transaction[]> {
    if (outputs.length === 0) return [];
    const { rpc } = this.#options;
    const named = outputs.map(({ txid, outputIndex }) => ({ txid, vout: outputIndex }));
    // With `-txospenderindex`, bitcoind would also return confirmed spends, or fail while it builds the index.
    const options = (await this.#version()) >= CORE_31 ? [{ mempool_only: true }] : [];
    const spenders = await ask(rpc, answers.spenders, 'gettxspendingprevout', [named, ...options]);
    const transactions: Transaction[] = [];
    for (const txid of new Set(spenders.flatMap(({ spendingtxid }) => spendingtxid ?? []))) {
      // The transaction may have left the mempool since we called `gettxspendingprevout`. If bitcoind no longer finds
      // it, we skip it.
      const hex = await missingAs(NOT_FOUND, ask(rpc, answers.hex, 'getrawtransaction', [txid]));
      if (hex !== undefined) transactions.push(Transaction.fromHex(hex));
    }
    return transactions;
  }

  async feeratePerKw(targetBlocks: number, whenMissing?: () => number | undefined): Promise<number> {
    const { rpc, maxFeeratePerKw = DEFAULT_MAX_FEERATE_PER_KW } = this.#options;
    const options = (await this.#version()) >= CORE_32 ? FROM_BLOCKS_ONLY : [];
    const { feerate } = await ask(rpc, answers.smartFee, 'estimatesmartfee', [targetBlocks, ...options]);
    const estimate = feerate === undefined ? await this.#fallback(targetBlocks, whenMissing) : perKw(feerate);
    // Raise the estimate to the mempool minimum, since the backend would reject a transaction that pays less.
    return Math.max(
      FLOOR_FEERATE_PER_KW,
      Math.min(Math.max(estimate, await this.floorFeeratePerKw()), maxFeeratePerKw),
    );
  }

  async floorFeeratePerKw(): Promise<number> {
    const { mempoolminfee } = await ask(this.#options.rpc, answers.mempoolInfo, 'getmempoolinfo');
    return Math.max(FLOOR_FEERATE_PER_KW, perKw(mempoolminfee));
  }

  #info() {
    return ask(this.#options.rpc, answers.blockchainInfo, 'getblockchaininfo');
  }

  async #fallback(targetBlocks: number, whenMissing?: () => number | undefined): Promise<number> {
    const { fallbackFeeratePerKw } = this.#options;
    if (fallbackFeeratePerKw !== undefined) return fallbackFeeratePerKw;
    const network = await this.network();
    if (network === 'regtest') return REGTEST_FALLBACK_FEERATE_PER_KW;
    const lastPerKw = whenMissing?.();
    if (lastPerKw !== undefined) return lastPerKw;
    // A test network may have too few transactions for an estimate, so we fall back to the mempool minimum. On mainnet
    // we throw instead, because the mempool minimum does not tell us what feerate will confirm.
    if (network !== 'main') return this.floorFeeratePerKw();
    throw new FeeEstimateUnavailableError(targetBlocks);
  }

  /**
   * Submits a transaction as a package of one, which `-privatebroadcast` does not affect. With that option,
   * `sendrawtransaction` fails while Tor is down. It also skips bitcoind's own mempool, so that bitcoind would reject the
   * transaction's children.
   *
   * Returns false if `sendrawtransaction` must decide: either `submitpackage` is forbidden, or the transaction may be
   * confirmed already, which only `sendrawtransaction` checks against the whole UTXO set.
   */
  async #submitAlone(transaction: Transaction): Promise<boolean> {
    try {
      const txid = transaction.getId();
      const { message, refusals } = await this.#submit([transaction]);
      const reason = refusals.get(txid);
      if (reason === undefined || saysAlreadyThere(reason)) return true;
      if (reason.startsWith(MISSING_INPUTS)) return false;
      throw new BroadcastRejectedError(txid, causeOf(message, [], { txid, reason }).reason);
    } catch (error) {
      if (error instanceof ChainForbiddenError) return false;
      throw error;
    }
  }

  /**
   * Submits a package. Resolves with `message`, bitcoind's result for the whole package, and `refusals`, which maps the
   * txid of each rejected transaction to the reason.
   */
  async #submit(transactions: readonly Transaction[]) {
    try {
      const hex = transactions.map((transaction) => transaction.toHex());
      const { package_msg: message, 'tx-results': results } = await ask(
        this.#options.rpc,
        answers.package,
        'submitpackage',
        [hex, ANY_FEERATE],
      );
      const said = new Map(Object.values(results).map(({ txid, error }) => [txid, error]));
      const refusals = new Map<string, string>();
      for (const txid of transactions.map((transaction) => transaction.getId())) {
        // If the package is rejected as a whole, bitcoind returns no per-transaction results.
        const error = said.has(txid) ? said.get(txid) : UNEVALUATED;
        if (error !== undefined) refusals.set(txid, error);
      }
      return { message, refusals };
    } catch (error) {
      if (!(error instanceof ChainRpcError)) throw error;
      throw new BroadcastRejectedError(transactions.at(-1)?.getId() ?? '', error.message, { cause: error });
    }
  }

  /**
   * Returns whether a transaction from a submitted package is in the mempool or confirmed. `refusal` is bitcoind's
   * reason for rejecting that transaction, if any.
   */
  async #isThere(transaction: Transaction, refusal: string | undefined): Promise<boolean> {
    if (refusal === undefined || saysAlreadyThere(refusal)) return true;
    return refusal.startsWith(MISSING_INPUTS) && (await this.#isKnown(transaction.getId()));
  }

  /**
   * Returns whether a transaction is in the mempool or confirmed. bitcoind finds a confirmed transaction only if
   * `txindex` is enabled.
   */
  async #isKnown(txid: DisplayTxid): Promise<boolean> {
    const call = ask(this.#options.rpc, answers.transaction, 'getrawtransaction', [txid, 1]);
    return (await missingAs(NOT_FOUND, call)) !== undefined;
  }

  #txidsOf(hash: string): Promise<readonly string[]> {
    const known = this.#blockTxids.get(hash);
    if (known !== undefined) return known;
    const [oldest] = this.#blockTxids.keys();
    if (oldest !== undefined && this.#blockTxids.size >= REMEMBERED_BLOCKS) this.#blockTxids.delete(oldest);
    const txids = ask(this.#options.rpc, answers.blockTxids, 'getblock', [hash, 1]).then(({ tx }) => tx);
    this.#blockTxids.set(hash, txids);
    // Do not cache a failure, so that the next caller retries.
    txids.catch(() => this.#blockTxids.delete(hash));
    return txids;
  }
}

/** Converts BTC per 1,000 vbytes to satoshi per 1,000 weight units, rounded up. */
function perKw(btcPerKvb: number): number {
  const satPerKvb = btcToSat(btcPerKvb);
  if (satPerKvb === undefined || satPerKvb < 0n) {
    throw new ChainAnswerError(`the chain backend's feerate of ${btcPerKvb} BTC/kvB is invalid`);
  }
  return Number((satPerKvb + 3n) / 4n);
}

function saysAlreadyThere(message: string): boolean {
  return ALREADY_THERE.some((reason) => message.startsWith(reason));
}

function outputOf(outpoint: string, { value, scriptPubKey, confirmations }: TxOut): UnspentOutput {
  const amountSat = btcToSat(value);
  if (amountSat === undefined || amountSat < 0n)
    throw new ChainAnswerError(`the chain backend gives ${outpoint} an amount of ${value} BTC`);
  return { amountSat, script: bytesOf(scriptPubKey.hex), confirmations };
}
