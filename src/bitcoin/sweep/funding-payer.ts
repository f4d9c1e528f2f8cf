import type { Transaction } from 'bitcoinjs-lib';
import { sumOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { AlarmCode } from '../../common/alarms/alarms.ts';
import type { RoundAlarms } from '../../common/alarms/round-alarms.ts';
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
  type Haste,
  isWorthReplacing,
  wantedFeerate,
} from './fee-policy.ts';
import { isUrgent } from './grouping.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import type { FundingBump } from './sweep.ts';

export interface FundingPayerOptions {
  readonly wallet: SweepWallet;
  readonly chain: BroadcastChain;
  readonly alarms: RoundAlarms;
  readonly logger: Logger;
}

/** The weight of a child that spends the change and one more coin. */
const CHILD_WEIGHT = 712;

interface Task {
  readonly haste: Haste;
  readonly estimates: FeeEstimates;
  readonly alarm: (code: AlarmCode, trouble: string) => void;
}

const mostFeerate = ({ feeSat, weight }: WaitingPackage, mostSat: Sat): number =>
  feerateOf(mostSat + feeSat, weight + CHILD_WEIGHT);

/**
 * Gets our own fundings into blocks while HTLCs depend on them, since no commitment can confirm before its funding. A child
 * spends the change, and pays as a claim does: the estimate, and near the deadline up to half of what is at stake.
 *
 * The child is a transaction of the wallet, like one of `bumpfee`. So it outlives a restart, and is offered to the chain
 * again with each block.
 */
export class FundingPayer {
  readonly #options: FundingPayerOptions;
  /** The height since which each funding has had a deadline. */
  readonly #since = new Map<DisplayTxid, number>();

  constructor(options: FundingPayerOptions) {
    this.#options = options;
  }

  /** Forgets the fundings that have no deadline any more. */
  keepOnly(fundings: readonly FundingBump[]): void {
    for (const txid of this.#since.keys()) if (!fundings.some((each) => each.txid === txid)) this.#since.delete(txid);
  }

  /** Raises the fee of each funding that pays too little for its deadline. Several channels may share a funding. */
  async pay(
    fundings: readonly FundingBump[],
    height: number,
    estimates: FeeEstimates,
    isStopped: () => boolean,
  ): Promise<void> {
    for (const txid of new Set(fundings.toSorted((a, b) => a.deadline - b.deadline).map((each) => each.txid))) {
      if (isStopped()) return;
      const channels = fundings.filter((each) => each.txid === txid);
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
      const message = `HTLCs of ${stakeSat} sat need the funding ${txid} in a block below ${deadline}, but ${trouble}`;
      if (isUrgent(deadline, height))
        for (const { channelIndex } of channels) alarms.raise(code, channelIndex, message);
    };
    const left = blocksLeft({ deadline, height });
    if ((left ?? 1) < 1) alarm('deadline_missed', 'no block has taken it yet');
    const waiting = wallet.waitingPackage(txid);
    if (waiting === undefined)
      return alarm(
        'unconfirmed',
        "this node's wallet cannot pay for it: if another wallet made it, spend its change there",
      );

    const sinceHeight = this.#since.get(txid) ?? height;
    this.#since.set(txid, sinceHeight);
    const mostSat = budgetSat(stakeSat, false);
    if (Math.max(mostFeerate(waiting, mostSat), waiting.feeratePerKw) < estimateFor(estimates, left))
      alarm('fee_budget_exceeded', 'that would cost more than they are worth');
    const task = { haste: { height, deadline, sinceHeight }, estimates, alarm };
    const refusal = await this.#raise(txid, mostSat, task);
    if (refusal === undefined) return;
    alarm('broadcast_rejected', `the chain refuses its child: ${refusal}`);
    // A mempool takes one parent with its child where it refuses a longer chain. So the ancestors go first, block by block.
    const shareSat = mostSat / BigInt(waiting.numAncestors + 1);
    for (const ancestor of waiting.firstAncestors) await this.#raise(ancestor, shareSat, { ...task, alarm: () => {} });
  }

  /** Makes and offers a child if the transaction pays too little. Returns the reason if the chain refuses that child. */
  async #raise(txid: DisplayTxid, mostSat: Sat, { haste, estimates, alarm }: Task): Promise<string | undefined> {
    const waiting = this.#options.wallet.waitingPackage(txid);
    if (waiting === undefined) return undefined;
    const most = mostFeerate(waiting, mostSat);
    const wanted = wantedFeerate(estimates, haste, { most, inHaste: most });
    // If the coins or the budget do not allow the feerate, the child pays what they allow.
    for (let more = wanted - waiting.feeratePerKw; ; more >>= 1) {
      const feeratePerKw = waiting.feeratePerKw + more;
      if (!isWorthReplacing(waiting.feeratePerKw, feeratePerKw, blocksLeft(haste))) return undefined;
      const made = this.#child(txid, feeratePerKw, mostSat);
      if (made instanceof BudgetExceededError) continue;
      if (!(made instanceof WalletError)) return this.#offer(made);
      if (made.code === 'fee_too_low') return undefined;
      alarm(made.code === 'insufficient_funds' ? 'no_fee_coins' : 'unconfirmed', made.message);
      if (made.code !== 'insufficient_funds') return undefined;
    }
  }

  #child(txid: DisplayTxid, feeratePerKw: number, mostSat: Sat): FeeBump | WalletError | BudgetExceededError {
    try {
      return this.#options.wallet.bumpTransaction(txid, feeratePerKw, { budgetSat: mostSat });
    } catch (error) {
      if (error instanceof WalletError || error instanceof BudgetExceededError) return error;
      throw error;
    }
  }

  /**
   * Returns the reason if the chain refuses the child. That child is then forgotten, since it would pay for nothing once a
   * block holds the funding. If the chain does not answer, it may have taken the child.
   */
  async #offer(bump: FeeBump): Promise<string | undefined> {
    const { wallet, logger } = this.#options;
    const { txid, feeSat, bumpedTxid } = bump;
    try {
      await this.#broadcast(bump.transaction);
      logger.info({ txid, feeSat, bumpedTxid }, 'raised the fee of a funding on which HTLCs depend');
      return undefined;
    } catch (error) {
      logger.warn({ txid, err: error }, 'the chain has not taken the child of a funding on which HTLCs depend');
      if (!(error instanceof BroadcastRejectedError)) return undefined;
      if (!wallet.isBuiltOn(txid)) wallet.undoBump(bump);
      return error.reason;
    }
  }

  /**
   * The peer can give the funding all the descendants that it may have, through a commitment. bitcoind then takes one more
   * child, but not as part of a package (the CPFP carve-out). A funding that the mempool has dropped needs the package.
   */
  async #broadcast(child: Transaction): Promise<void> {
    const { wallet, chain } = this.#options;
    const transactions = packageOf(child, wallet.unconfirmedTransactions());
    try {
      if (chain.light === undefined) return await chain.broadcast(child);
    } catch (error) {
      if (!(error instanceof BroadcastRejectedError)) throw error;
    }
    await chain.submitPackage(transactions);
  }
}
