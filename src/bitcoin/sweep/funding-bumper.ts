import type { Transaction } from 'bitcoinjs-lib';
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { AlarmCode } from '../../common/alarms/alarms.ts';
import type { RoundAlarms } from '../../common/alarms/round-alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Logger } from '../../common/logging.ts';
import { BroadcastRejectedError } from '../chain/errors.ts';
import { packageOf } from '../chain/packages.ts';
import { WalletError } from '../wallet/errors.ts';
import type { FeeBump, WaitingPackage } from '../wallet/types.ts';
import type { BroadcastChain } from './broadcaster.ts';
import { BudgetExceededError } from './errors.ts';
import {
  blocksLeft,
  budgetSat,
  estimateFor,
  type FeeEstimates,
  feerateOf,
  type DeadlineTiming,
  isWorthReplacing,
  wantedFeerate,
} from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import type { FundingBump } from './sweep.ts';

export interface FundingBumperOptions {
  readonly wallet: SweepWallet;
  readonly chain: BroadcastChain;
  readonly alarms: RoundAlarms;
  readonly logger: Logger;
}

/** The weight of a CPFP transaction with two inputs: the funding transaction's change output and one other UTXO. */
const CPFP_WEIGHT = 712;

interface Task {
  readonly timing: DeadlineTiming;
  readonly estimates: FeeEstimates;
  readonly alarm: (code: AlarmCode, trouble: string) => void;
}

const maxPackageFeerate = ({ feeSat, weight }: WaitingPackage, maxSat: Sat): number =>
  feerateOf(maxSat + feeSat, weight + CPFP_WEIGHT);

/**
 * Fee-bumps our unconfirmed funding transactions while HTLCs depend on them. Enforcing an HTLC requires a confirmed
 * commitment, and a commitment cannot confirm before its funding transaction.
 *
 * We bump by CPFP, spending the funding transaction's change output. The fee policy is the same as for claims: we pay
 * the estimated feerate at first, and up to half of the value at stake near the deadline.
 *
 * The CPFP transaction is stored in the wallet, as if `bumpfee` had created it. It therefore survives a restart, and is
 * rebroadcast with each block.
 */
export class FundingBumper {
  readonly #options: FundingBumperOptions;
  /** For each funding transaction, the height at which it first had a deadline. */
  readonly #since = new Map<DisplayTxid, number>();

  constructor(options: FundingBumperOptions) {
    this.#options = options;
  }

  /** Forgets the funding transactions that no longer have a deadline. */
  keepOnly(fundingBumps: readonly FundingBump[]): void {
    for (const txid of this.#since.keys())
      if (!fundingBumps.some((each) => each.txid === txid)) this.#since.delete(txid);
  }

  /**
   * Fee-bumps each funding transaction whose fee is too low to meet its deadline. A transaction that funds several
   * channels is bumped once for all of them.
   */
  async pay(
    fundingBumps: readonly FundingBump[],
    height: number,
    estimates: FeeEstimates,
    isStopped: () => boolean,
  ): Promise<void> {
    for (const txid of new Set(fundingBumps.toSorted((a, b) => a.deadline - b.deadline).map((each) => each.txid))) {
      if (isStopped()) return;
      const channels = fundingBumps.filter((each) => each.txid === txid);
      await this.#pay(txid, channels, height, estimates);
    }
  }

  async #pay(
    txid: DisplayTxid,
    channels: readonly FundingBump[],
    height: number,
    estimates: FeeEstimates,
  ): Promise<void> {
    const { wallet, alarms } = this.#options;
    const deadline = Math.min(...channels.map((each) => each.deadline));
    const stakeSat = sumOf(channels.map(({ valueAtStakeSat }) => valueAtStakeSat));
    const alarm = (code: AlarmCode, trouble: string): void => {
      const message = `HTLCs of ${formatSat(stakeSat)} need the funding transaction ${txid} to confirm before block ${deadline}, but ${trouble}`;
      if (isUrgent(deadline, height))
        for (const { channelIndex } of channels) alarms.raise(code, channelIndex, message);
    };
    const left = blocksLeft({ deadline, height });
    if ((left ?? 1) < 1) alarm('deadline_missed', 'it is still unconfirmed');
    const waiting = wallet.waitingPackage(txid);
    if (waiting === undefined)
      return alarm(
        'unconfirmed',
        "this node's wallet cannot fee-bump it: if another wallet created it, spend its change there (CPFP)",
      );

    const sinceHeight = this.#since.get(txid) ?? height;
    this.#since.set(txid, sinceHeight);
    const maxSat = budgetSat(stakeSat, false);
    if (Math.max(maxPackageFeerate(waiting, maxSat), waiting.feeratePerKw) < estimateFor(estimates, left))
      alarm('fee_budget_exceeded', 'the fee would cost more than the HTLCs are worth');
    const task = { timing: { height, deadline, sinceHeight }, estimates, alarm };
    const refusal = await this.#raise(txid, maxSat, task);
    if (refusal === undefined) return;
    alarm('broadcast_rejected', `its CPFP transaction was rejected: ${refusal}`);
    // The CPFP transaction was rejected, perhaps because the funding transaction has unconfirmed ancestors. A mempool
    // that rejects a long chain may still accept a package of one parent and one child. We therefore fee-bump the
    // oldest ancestors first, and work down the chain one generation per block.
    const shareSat = maxSat / BigInt(waiting.numAncestors + 1);
    for (const ancestor of waiting.firstAncestors) await this.#raise(ancestor, shareSat, { ...task, alarm: () => {} });
  }

  /**
   * Creates and broadcasts a CPFP transaction if `txid` pays too little. Returns the reason if the broadcast is
   * rejected.
   */
  async #raise(txid: DisplayTxid, maxSat: Sat, { timing, estimates, alarm }: Task): Promise<string | undefined> {
    const waiting = this.#options.wallet.waitingPackage(txid);
    if (waiting === undefined) return undefined;
    const max = maxPackageFeerate(waiting, maxSat);
    // A package has only two generations, so no CPFP brings back an evicted transaction that has an evicted parent. Such
    // a chain must not wait for lower fees.
    const soonest = waiting.numAncestors > 0 ? Math.min(estimateFor(estimates, 1), max) : 0;
    const wanted = Math.max(wantedFeerate(estimates, timing, { max, maxForUrgency: max }), soonest);
    // If we cannot afford the target feerate with the wallet's UTXOs and the fee budget, try a smaller fee bump. Each
    // iteration halves the feerate increase.
    for (let more = wanted - waiting.feeratePerKw; ; more >>= 1) {
      const feeratePerKw = waiting.feeratePerKw + more;
      if (!isWorthReplacing(waiting.feeratePerKw, feeratePerKw, blocksLeft(timing))) return undefined;
      const made = this.#cpfp(txid, feeratePerKw, maxSat);
      if (made instanceof BudgetExceededError) continue;
      if (!(made instanceof WalletError)) return this.#offer(made);
      if (made.code === 'fee_too_low') return undefined;
      alarm(made.code === 'insufficient_funds' ? 'no_fee_coins' : 'unconfirmed', made.message);
      if (made.code !== 'insufficient_funds') return undefined;
    }
  }

  #cpfp(txid: DisplayTxid, feeratePerKw: number, maxSat: Sat): FeeBump | WalletError | BudgetExceededError {
    try {
      const bump = this.#options.wallet.bumpTransaction(txid, feeratePerKw, { budgetSat: maxSat });
      if (bump.addsToChosen)
        this.#options.logger.warn({ txid }, 'an urgent fee bump spends other UTXOs than those that the owner chose');
      return bump;
    } catch (error) {
      if (error instanceof WalletError || error instanceof BudgetExceededError) return error;
      throw error;
    }
  }

  /**
   * Broadcasts the CPFP transaction, and returns the reason if it is rejected.
   *
   * We remove a rejected CPFP transaction from the wallet. Otherwise we would keep rebroadcasting it, and it could
   * waste its fee by confirming after the funding transaction has already confirmed. If the backend does not respond,
   * we keep the CPFP transaction, since it may have reached the mempool.
   */
  async #offer(bump: FeeBump): Promise<string | undefined> {
    const { wallet, logger } = this.#options;
    const { txid, feeSat, bumpedTxid } = bump;
    try {
      await this.#broadcast(bump.transaction);
      logger.info({ txid, feeSat, bumpedTxid }, 'fee-bumped a funding transaction on which HTLCs depend');
      return undefined;
    } catch (error) {
      logger.warn(
        { txid, err: error },
        'could not broadcast the CPFP transaction for a funding transaction on which HTLCs depend',
      );
      if (!(error instanceof BroadcastRejectedError)) return undefined;
      if (!wallet.isBuiltOn(txid)) wallet.undoBump(bump);
      return error.reason;
    }
  }

  /**
   * Broadcasts the CPFP transaction on its own, and falls back to submitting a package. We need both methods:
   * - The peer may have used its commitment to exhaust the funding transaction's descendant limit. The CPFP carve-out
   *   then allows one more child, but only if that child is submitted on its own.
   * - The funding transaction may have been evicted from the mempool. The CPFP transaction is then accepted only in a
   *   package with the funding transaction.
   */
  async #broadcast(cpfp: Transaction): Promise<void> {
    const { wallet, chain } = this.#options;
    const transactions = packageOf(cpfp, wallet.unconfirmedTransactions());
    try {
      if (chain.light === undefined) return await chain.broadcast(cpfp);
    } catch (error) {
      if (!(error instanceof BroadcastRejectedError)) throw error;
    }
    await chain.submitPackage(transactions);
  }
}
