import type { Sat } from '../../../../protocols/units.ts';
import type { ChainState } from '../chain-state.ts';
import { type Coin, checkSpend, coinsOf, spentCoins } from '../consensus/coins.ts';
import { isFinal, sequenceLocksMet } from '../consensus/locks.ts';
import { WITNESS_SCALE_FACTOR } from '../consensus/params.ts';
import type { ScriptChecker } from '../consensus/script-checker.ts';
import { checkTransaction, sigopsCost, type ChainTransaction } from '../consensus/transaction.ts';
import { RejectedError, type RejectionKind } from '../rejection.ts';
import { checkClusterLimits } from './cluster-rules.ts';
import { checkDustSpent, checkDustWithoutFee } from './ephemeral-dust.ts';
import { feeAtRateSat, feerateSatPerKvb } from './feerate.ts';
import { MIN_RELAY_FEERATE_SAT_PER_KVB, type MempoolFloor } from './floor.ts';
import { type ChainLimits, DEFAULT_LIMITS, ancestorsWithCarveOut, ancestorsWithin } from './limits.ts';
import type { Mempool, MempoolEntry } from './pool.ts';
import { checkReplacement } from './replacement.ts';
import { checkStandard, checkStandardInputs } from './standard.ts';
import { type Newcomer, checkTruc, isTruc } from './truc.ts';

const MAX_STANDARD_SIGOPS_COST = 16_000;
const BYTES_PER_SIGOP = 20;

/**
 * Says how a transaction arrives.
 *
 * - `single`: from a call
 * - `reorg`: back from a disconnected block, so its fee and its topology are not checked again
 * - `restore`: from a snapshot of this mempool, so it may also leave its parent's dust unspent
 * - `package`: in a package
 * - `test_package`: in a package that is only tested, so it replaces nothing
 */
export type AcceptMode = 'single' | 'reorg' | 'restore' | 'package' | 'test_package';

/** Describes a transaction that passed every check except that of its scripts. */
export interface Candidate extends Newcomer {
  readonly coins: readonly Coin[];
  /** The other child of its version 3 parent, which it must replace. */
  readonly sibling: MempoolEntry | undefined;
}

export interface Accepted {
  readonly entry: MempoolEntry;
  /** The transactions that left the mempool because this one replaced them. */
  readonly replaced: readonly MempoolEntry[];
}

/** Decides which transactions enter the mempool, by bitcoind's rules, in its order and with its reasons. */
export class MempoolAcceptance {
  readonly #chain: ChainState;
  readonly #pool: Mempool;
  readonly #floor: MempoolFloor;
  readonly #scripts: ScriptChecker;

  constructor(chain: ChainState, pool: Mempool, floor: MempoolFloor, scripts: ScriptChecker) {
    this.#chain = chain;
    this.#pool = pool;
    this.#floor = floor;
    this.#scripts = scripts;
  }

  /**
   * Accepts one transaction. With `testOnly`, only checks whether it would be accepted. `maxFeerateSatPerKvb` is the
   * caller's own limit. Throws `RejectedError`.
   */
  accept(
    transaction: ChainTransaction,
    nowS: number,
    { mode = 'single', testOnly = false, maxFeerateSatPerKvb }: AcceptOptions = {},
  ): Accepted {
    const candidate = this.check(transaction, nowS, mode);
    const { entry, coins, conflicts, sibling } = candidate;
    if (maxFeerateSatPerKvb !== undefined) checkMaxFeerate(entry, maxFeerateSatPerKvb);
    if (mode !== 'restore') checkDustSpent(this.#pool, transaction);
    const replaced =
      conflicts.size === 0 && sibling === undefined
        ? new Set<MempoolEntry>()
        : checkReplacement(this.#pool, entry, conflicts, sibling);
    if (this.#pool.kind === 'cluster' && replaced.size === 0) checkClusterLimits(this.#pool, [entry]);
    this.checkScripts(transaction, coins);
    if (testOnly) return { entry, replaced: [...replaced] };

    this.#pool.removeWithDescendants(replaced);
    this.#pool.add(entry);
    if (mode === 'single') {
      this.#floor.trim(nowS);
      if (this.#pool.get(transaction.txid) === undefined) throw new RejectedError('reconsiderable', 'mempool full');
    }
    return { entry, replaced: [...replaced] };
  }

  /**
   * Makes every check except the spending of dust, replacement, cluster limits and scripts. `packageCoins` are the
   * outputs of earlier transactions in the same package. Throws `RejectedError`.
   */
  check(
    transaction: ChainTransaction,
    nowS: number,
    mode: AcceptMode,
    packageCoins: ReadonlyMap<string, Coin> = new Map(),
  ): Candidate {
    checkTransaction(transaction);
    if (transaction.isCoinbase) throw new RejectedError('consensus', 'coinbase');
    checkStandard(transaction);
    const next = this.#chain.nextBlock;
    if (!isFinal(transaction.transaction, next)) throw new RejectedError('premature', 'non-final');
    this.#checkUnknown(transaction);

    const conflicts = new Set<MempoolEntry>();
    for (const key of transaction.spends) {
      const spender = this.#pool.spender(key);
      if (spender === undefined) continue;
      if (mode === 'test_package') throw new RejectedError('policy', 'bip125-replacement-disallowed');
      conflicts.add(spender);
    }
    const coins = this.#coins(transaction, next.height, packageCoins);
    const heights = coins.map(({ height }) => height);
    const medianTimeAtS = (height: number) => this.#chain.medianTimeAtS(height);
    if (!sequenceLocksMet(transaction.transaction, heights, next, medianTimeAtS)) {
      throw new RejectedError('premature', 'non-BIP68-final');
    }
    const feeSat = checkSpend(transaction, coins, next.height);
    checkStandardInputs(transaction, coins);

    const sigops = sigopsCost(
      transaction,
      coins.map(({ script }) => script),
    );
    if (sigops > MAX_STANDARD_SIGOPS_COST) throw new RejectedError('policy', 'bad-txns-too-many-sigops', `${sigops}`);
    checkDustWithoutFee(transaction, feeSat);
    const weight = Math.max(transaction.weight, sigops * BYTES_PER_SIGOP);
    const vsize = Math.ceil(weight / WITNESS_SCALE_FACTOR);
    const height = this.#chain.tip.height;
    const entry: MempoolEntry = { transaction, feeSat, vsize, weight, sigopsCost: sigops, timeS: nowS, height };
    if (!isReturning(mode)) this.#checkFee(entry, nowS, mode);

    const ancestors = this.#ancestors(transaction, vsize, conflicts, mode);
    const sibling = isReturning(mode)
      ? undefined
      : checkTruc(this.#pool, { entry, ancestors, conflicts }, mode === 'single');
    const own = [...conflicts].find((conflict) => ancestors.has(conflict));
    if (own !== undefined) {
      const debug = `${transaction.txid} spends conflicting transaction ${own.transaction.txid}`;
      throw new RejectedError('consensus', 'bad-txns-spends-conflicting-tx', debug);
    }
    return { entry, coins, ancestors, conflicts, sibling };
  }

  /** Checks the transaction's scripts by the rules of the mempool and of blocks. Throws `RejectedError`. */
  checkScripts(transaction: ChainTransaction, coins: readonly Coin[]): void {
    this.#scripts.checkStandard(transaction, coins);
  }

  /**
   * Throws `RejectedError` if the fee of a transaction or a package is below the mempool's own floor or the relay fee.
   * While the mempool has room, its floor is 0.
   */
  checkFeerate(feeSat: Sat, vsize: number, nowS: number): void {
    const leastSat = feeAtRateSat(this.#floor.feerate(nowS), vsize);
    if (feeSat < leastSat) {
      throw new RejectedError('reconsiderable', 'mempool min fee not met', `${feeSat} < ${leastSat}`);
    }
    checkRelayFee(feeSat, vsize, 'reconsiderable');
  }

  #checkUnknown({ txid, wtxid }: ChainTransaction): void {
    const known = this.#pool.get(txid);
    if (known === undefined) return;
    const reason = known.transaction.wtxid === wtxid ? 'txn-already-in-mempool' : 'txn-same-nonwitness-data-in-mempool';
    throw new RejectedError('conflict', reason);
  }

  #coins(transaction: ChainTransaction, nextHeight: number, packageCoins: ReadonlyMap<string, Coin>): Coin[] {
    const view = this.#pool.coins(this.#chain.coins, nextHeight);
    try {
      return spentCoins(transaction, { get: (key) => packageCoins.get(key) ?? view.get(key) });
    } catch (error) {
      const made = coinsOf(transaction, nextHeight);
      if (made.some(([key]) => this.#chain.coins.has(key))) throw new RejectedError('conflict', 'txn-already-known');
      throw error;
    }
  }

  #checkFee({ transaction, feeSat, vsize }: MempoolEntry, nowS: number, mode: AcceptMode): void {
    // A child that pays for its parent may be dropped later, and its parent would stay. So a package can make up for
    // the relay fee only in version 3. A cluster mempool evicts such a parent first, and needs no such rule.
    if (this.#pool.kind !== 'cluster' && !isTruc(transaction)) checkRelayFee(feeSat, vsize, 'policy');
    if (mode !== 'package') this.checkFeerate(feeSat, vsize, nowS);
  }

  #ancestors(
    transaction: ChainTransaction,
    vsize: number,
    conflicts: ReadonlySet<MempoolEntry>,
    mode: AcceptMode,
  ): Set<MempoolEntry> {
    if (this.#pool.kind === 'cluster') return this.#pool.ancestors(transaction);
    if (mode === 'package' || mode === 'test_package') {
      return ancestorsWithin(this.#pool, transaction, vsize, DEFAULT_LIMITS);
    }
    const [conflict] = conflicts;
    let limits: ChainLimits = DEFAULT_LIMITS;
    if (conflict !== undefined && conflicts.size === 1) {
      // A replacement takes the place of the transactions that it replaces. The counts below still include those.
      const gone = [...this.#pool.descendants(conflict)].reduce((sum, entry) => sum + entry.vsize, 0);
      const { descendants, descendantVsize } = DEFAULT_LIMITS;
      limits = { ...DEFAULT_LIMITS, descendants: descendants + 1, descendantVsize: descendantVsize + gone };
    }
    return ancestorsWithCarveOut(this.#pool, transaction, vsize, limits);
  }
}

function isReturning(mode: AcceptMode): boolean {
  return mode === 'reorg' || mode === 'restore';
}

function checkRelayFee(feeSat: Sat, vsize: number, kind: RejectionKind): void {
  const relayFeeSat = feeAtRateSat(MIN_RELAY_FEERATE_SAT_PER_KVB, vsize);
  if (feeSat < relayFeeSat) throw new RejectedError(kind, 'min relay fee not met', `${feeSat} < ${relayFeeSat}`);
}

export interface AcceptOptions {
  readonly mode?: AcceptMode;
  readonly testOnly?: boolean;
  readonly maxFeerateSatPerKvb?: bigint | undefined;
}

/** Throws `RejectedError` if an entry pays more per vbyte than its sender intended. */
export function checkMaxFeerate(entry: MempoolEntry, maxFeerateSatPerKvb: bigint): void {
  if (feerateSatPerKvb(entry.feeSat, entry.vsize) > maxFeerateSatPerKvb) {
    throw new RejectedError('policy', 'max feerate exceeded');
  }
}
