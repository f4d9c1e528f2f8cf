/**
 * Finds the mempool transactions that pay a wallet. bitcoind cannot list what is new in its mempool, so we list all
 * txids, and fetch each transaction that the previous list lacked.
 */
import { Transaction } from 'bitcoinjs-lib';
import { fromString } from 'uint8arrays';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { sleep } from '../../common/runtime/tasks.ts';
import { btcToSat } from './amounts.ts';
import { answers, ask, missingAs, NOT_FOUND } from './answers.ts';
import type { ChainRpc } from './chain.ts';
import { ChainForbiddenError } from './errors.ts';
import { TxidList } from './txid-list.ts';

const MIN_INTERVAL_MS = 2_000;
/** A longer list is fetched less often, which keeps the cost of a second constant: 100,000 txids take 10 seconds. */
const INTERVAL_MS_PER_TXID = 0.1;
/** Listing takes at most one part in so many of the time, which protects a slow bitcoind and a slow connection. */
const INTERVAL_PER_LISTING = 20;
/** One response that was slow by accident must not stop the watch for long. */
const MAX_SLOW_INTERVAL_MS = 120_000;
/** bitcoind logs a warning for each forbidden call. */
const FORBIDDEN_PAUSE_MS = 600_000;
/** So many standard transactions fit in one response, even if all have the maximum size. */
const BATCH = 50;

export interface MempoolListener {
  /** Tells whether a transaction with an output to this script is wanted. */
  wants(script: Uint8Array): boolean;
  /**
   * Called for each batch of wanted transactions, and once without any after each list of the mempool. Resolves with
   * false if the listener cannot take the news yet. The news then comes again after the next list.
   */
  onNews(found: readonly Transaction[], isListed: (txid: DisplayTxid) => boolean): Promise<boolean>;
  /** If bitcoind forbids a call, the watch pauses, and then finds all transactions anew. */
  onError(error: unknown): void;
}

export interface FeeAndWeight {
  readonly feeSat: Sat;
  readonly weight: number;
}

export interface MempoolEntry extends FeeAndWeight {
  readonly withAncestors: FeeAndWeight;
}

export interface MempoolOptions {
  readonly rpc: ChainRpc;
  readonly clock: Clock;
  /** The interval of the polls for new blocks. The mempool is listed no more often than that. */
  readonly pollIntervalMs: number;
  /** Resolves once the mempool may have changed. A simulation uses it to skip the hours in which nothing happens. */
  readonly nextChange?: (() => Promise<void>) | undefined;
}

/** Reads the mempool of a bitcoind. */
export class Mempool {
  readonly #options: MempoolOptions;

  constructor(options: MempoolOptions) {
    this.#options = options;
  }

  /** Returns undefined if the transaction is not in the mempool. */
  async entry(txid: DisplayTxid): Promise<MempoolEntry | undefined> {
    const entry = await missingAs(NOT_FOUND, ask(this.#options.rpc, answers.mempoolEntry, 'getmempoolentry', [txid]));
    if (entry === undefined) return undefined;
    const { vsize, ancestorsize, fees } = entry;
    return {
      feeSat: btcToSat(fees.base) ?? 0n,
      weight: 4 * vsize,
      withAncestors: { feeSat: btcToSat(fees.ancestor) ?? 0n, weight: 4 * ancestorsize },
    };
  }

  /** Watches the mempool until `signal` aborts. It makes one request at a time, so blocks always have a connection. */
  async watch(listener: MempoolListener, signal: AbortSignal): Promise<void> {
    const { rpc, clock, pollIntervalMs, nextChange } = this.#options;
    const minMs = Math.max(MIN_INTERVAL_MS, pollIntervalMs);
    let list = new TxidList();
    /** The newest txids are at the end, so that a new deposit does not wait for the backlog after a start. */
    let unread: DisplayTxid[] = [];
    while (!signal.aborted) {
      const beganMs = clock.now();
      let [dueMs, changed] = [beganMs + minMs, nextChange?.()];
      try {
        const json = await listOf(rpc).finally(() => {
          const slowMs = Math.min((clock.now() - beganMs) * INTERVAL_PER_LISTING, MAX_SLOW_INTERVAL_MS);
          dueMs = Math.max(dueMs, beganMs + slowMs);
        });
        const added = list.replace(json);
        dueMs = Math.max(dueMs, beganMs + list.size * INTERVAL_MS_PER_TXID);
        unread = unread.concat(added);
        // The oldest are dropped only if fetching fails for so long that the mempool turns over.
        unread.splice(0, unread.length - 2 * list.size);
        const isListed = remembering((txid) => list.has(txid));
        const tell = async (found: Transaction[]): Promise<boolean> =>
          !signal.aborted && listener.onNews(found, isListed);
        while (unread.length > 0 && clock.now() < dueMs && !signal.aborted) {
          const found = await this.#wanted(unread.slice(-BATCH), listener);
          if (found.length > 0 && !(await tell(found))) break;
          unread.splice(-BATCH);
        }
        if (!(await tell([]))) changed = undefined;
      } catch (error) {
        if (signal.aborted) return;
        listener.onError(error);
        const isForbidden = error instanceof ChainForbiddenError;
        if (isForbidden) [list, unread] = [new TxidList(), []];
        [dueMs, changed] = [Math.max(dueMs, clock.now() + (isForbidden ? FORBIDDEN_PAUSE_MS : minMs)), undefined];
      }
      await sleep(clock, Math.max(0, dueMs - clock.now()), signal);
      if (unread.length === 0) await changed;
    }
  }

  async #wanted(txids: readonly DisplayTxid[], listener: MempoolListener): Promise<Transaction[]> {
    const hexes = await Promise.all(
      txids.map((txid) => missingAs(NOT_FOUND, ask(this.#options.rpc, answers.hex, 'getrawtransaction', [txid]))),
    );
    return hexes
      .flatMap((hex) => (hex === undefined ? [] : Transaction.fromHex(hex)))
      .filter(({ outs }) => outs.some(({ script }) => listener.wants(script)));
  }
}

async function listOf(rpc: ChainRpc): Promise<readonly Uint8Array[]> {
  return rpc.callUnparsed?.('getrawmempool') ?? [fromString(JSON.stringify(await rpc.call('getrawmempool')))];
}

function remembering(test: (txid: DisplayTxid) => boolean): (txid: DisplayTxid) => boolean {
  const results = new Map<DisplayTxid, boolean>();
  return (txid) => results.get(txid) ?? results.set(txid, test(txid)).get(txid) === true;
}
