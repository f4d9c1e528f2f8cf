import type { CommitmentBump } from '../../../machines/onchain/claim.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { maxOf, minOf, type DisplayTxid, type Sat } from '../../../protocols/units.ts';
import type { Broadcaster, Rejection } from './broadcaster.ts';
import { type FeeEstimates, feeOf, wantedFeerate } from './fee-policy.ts';
import {
  anchorJob,
  budgetFeerates,
  costSat,
  displacingFeerate,
  followingSat,
  needsNoCpfp,
  obstacleBudgetSat,
  waitsForSplice,
  type Job,
} from './job.ts';
import type { SweepBook } from './sweep-book.ts';
import { type ChannelBump, outpointKey, type Sweep, type SweepRequest } from './sweep.ts';

export interface StrategyChooserOptions {
  readonly book: SweepBook;
  readonly broadcaster: Pick<Broadcaster, 'rejectionOf'>;
  readonly isLight: () => boolean;
  /** Returns the amount that the wallet's free UTXOs can pay in fees. */
  readonly utxosSat: () => Sat;
}

/** The owner's request to bump the commitment `txid` to this feerate. */
export interface Asked {
  readonly txid: DisplayTxid;
  readonly feeratePerKw: number;
}

/**
 * What we have learned from broadcasting one channel's force close. The results apply only at `height`, because the
 * mempool may respond differently after the next block.
 */
interface Trial {
  readonly height: number;
  /** The height at which `choose` first saw this force close. */
  readonly sinceHeight: number;
  /**
   * True if the mempool rejected our CPFP transaction, and a higher fee would not help. This applies only to the
   * "follow" strategy, in which we fee-bump the peer's commitment or a splice: see `StrategyChooser`.
   */
  isBlocked: boolean;
  /**
   * Our guess at the total fee of the conflicting transactions. We raise the guess each time the mempool rejects our
   * replacement.
   */
  displacedSat: Sat;
  /**
   * True if, at this height, we chose to replace the conflicting transaction with our own commitment. The choice may be
   * automatic or the result of a manual fee bump.
   */
  wasChosen?: true;
  /** The last CPFP transaction that was rejected. */
  refused?: { readonly txid: DisplayTxid; readonly rejection: Rejection };
  /**
   * In light mode, the height at which we broadcast our commitment to replace the conflicting transactions. We try this
   * only once, because a light node is not told whether the replacement was rejected.
   */
  offeredHeight: number | undefined;
}

/**
 * Chooses the cheapest way to confirm a force close when a mempool transaction already spends the funding output. That
 * transaction is either the peer's commitment or a splice. There are two strategies:
 * - Follow: fee-bump the transaction in the mempool. For a splice, we fee-bump a commitment that spends the splice.
 * - Replace: evict the transaction in the mempool by broadcasting our own commitment with a CPFP transaction.
 *
 * A replacement must also outbid the descendants of the evicted transaction. We do not know those descendants, or
 * whether they can be replaced at all. A rejected broadcast costs nothing, so we find out by doubling our bid after
 * each rejection. We stop when the bid is accepted, exceeds the budget, or costs more than the "follow" strategy.
 */
export class StrategyChooser {
  readonly #options: StrategyChooserOptions;
  #trials = new Map<number, Trial>();

  constructor(options: StrategyChooserOptions) {
    this.#options = options;
  }

  /**
   * Chooses a fee-bumping strategy for each force close in `request`. Returns a copy of `request` in which each `bump`
   * is the commitment that we chose to fee-bump.
   */
  choose(request: SweepRequest, estimates: FeeEstimates, asked?: Asked): SweepRequest {
    const { height } = request;
    this.#trials = new Map(request.bumps.map(({ channelIndex }) => [channelIndex, this.#trial(channelIndex, height)]));
    const bumps = request.bumps.map((each) => {
      const bump = this.#replacement(each, height, estimates, asked) ?? ownTurn(each, asked);
      return bump === undefined ? each : { channelIndex: each.channelIndex, bump, maxFeeSat: each.maxFeeSat };
    });
    return { ...request, bumps };
  }

  /**
   * Records whether the mempool accepted the fee bumps in `chosen`. Returns true if the sweeper should run again,
   * because a rejection may change our strategy or our bid.
   */
  review(request: SweepRequest, chosen: SweepRequest): boolean {
    const changes = request.bumps.map((each, place) => this.#review(each, chosen.bumps[place]?.bump ?? each.bump));
    return changes.includes(true);
  }

  /**
   * Returns the reason why the mempool rejected the CPFP transaction `txid`. The reason is known only if the CPFP
   * transaction was part of an attempt to replace a conflicting transaction with our own commitment.
   */
  refusalOf(txid: DisplayTxid): Rejection | undefined {
    return [...this.#trials.values()].find(({ refused }) => refused?.txid === txid)?.refused?.rejection;
  }

  #trial(channelIndex: number, height: number): Trial {
    const known = this.#trials.get(channelIndex);
    if (known?.height === height) return known;
    const sinceHeight = known?.sinceHeight ?? height;
    return { height, sinceHeight, isBlocked: false, displacedSat: 0n, offeredHeight: known?.offeredHeight };
  }

  /**
   * Decides whether our own commitment should replace the conflicting transaction in the mempool. If so, returns the
   * `CommitmentBump` for our commitment. Otherwise returns undefined.
   */
  #replacement(
    { channelIndex, bump, replacement }: ChannelBump,
    height: number,
    estimates: FeeEstimates,
    asked: Asked | undefined,
  ): CommitmentBump | undefined {
    const trial = this.#trials.get(channelIndex);
    if (replacement?.anchor === undefined || bump.anchor === undefined || trial === undefined) return undefined;
    const own = { ...replacement, displacedSat: maxOf(replacement.displacedSat ?? 0n, trial.displacedSat) };
    const replacing = anchorJob({ channelIndex, claim: replacement.anchor }, own, { height, estimates });
    // There are two strategies: fee-bump the conflicting mempool transaction, or replace it with our own commitment.
    // Once we have built a CPFP transaction for one strategy, we do not switch, for these reasons:
    // - The node's owner may have chosen the strategy through a manual fee bump.
    // - No package can replace a splice that has both a commitment and a CPFP transaction as descendants.
    // A light node alternates between the strategies, so it keeps a strategy only until the next block.
    const isLight = this.#options.isLight();
    const isOutbidding = (this.#cpfpOf(own)?.feeratePerKw ?? -1) >= displacingFeerate(replacing);
    if (isOutbidding && (!isLight || trial.wasChosen)) return own;
    const cpfp = this.#cpfpOf(bump);
    if (cpfp !== undefined && (isLight ? cpfp.madeHeight === height : !trial.isBlocked)) return undefined;
    const isAsked = asked?.txid === own.ownTxid;
    if (!isAsked && (trial.offeredHeight ?? height) !== height) return undefined;

    const following = anchorJob({ channelIndex, claim: bump.anchor }, bump, { height, estimates });
    const timing = { height, deadline: own.deadline, sinceHeight: trial.sinceHeight };
    const feeratePerKw = isAsked ? asked.feeratePerKw : wantedFeerate(estimates, timing, budgetFeerates(replacing));
    const isMoreExpensive = displacingFeerate(replacing) > feeratePerKw;
    // Suppose that we initiated the splice and the peer contributed nothing. Unless we replace the splice with our
    // commitment, we must fee-bump the splice by CPFP at our own expense. Replacing the splice saves that CPFP fee, so
    // we may spend up to the same amount on the replacement.
    const savedSat = bump.splice?.hasPeerPart === false ? cpfpFeeSat(following, feeratePerKw) : 0n;
    const maxSat = maxOf(obstacleBudgetSat(own, height), minOf(savedSat, replacing.budgetSat));
    if (!isAsked && isMoreExpensive && cpfpFeeSat(replacing, feeratePerKw) > maxSat) return undefined;
    // If both strategies cost about the same, prefer fee-bumping the transaction in the mempool to replacing it.
    const marginSat = feeOf(own.commitment.weight(), INCREMENTAL_FEERATE_PER_KW);
    const isCheaper = priceSat(replacing, feeratePerKw) + marginSat < priceSat(following, feeratePerKw);
    // If the wallet cannot afford to replace the peer's commitment with ours, fee-bump the peer's commitment, even if
    // that costs more. We can pay for that fee bump from our `to_remote` output instead of from the wallet.
    const lacksUtxos = bump.balance !== undefined && this.#options.utxosSat() < priceSat(replacing, feeratePerKw);
    if ((!isCheaper || lacksUtxos) && !trial.isBlocked && !waitsForSplice(bump)) return undefined;
    trial.wasChosen = true;
    return own;
  }

  #review({ channelIndex, bump, replacement }: ChannelBump, chosen: CommitmentBump): boolean {
    const { book, broadcaster, isLight } = this.#options;
    const trial = this.#trials.get(channelIndex);
    if (replacement === undefined || chosen.anchor === undefined || trial === undefined) return false;
    if (isLight()) {
      if (chosen !== bump) trial.offeredHeight ??= trial.height;
      return false;
    }
    const cpfpRejection = broadcaster.rejectionOf(outpointKey(chosen.anchor.outpoint));
    const rejection = broadcaster.rejectionOf(chosen.commitment.getId()) ?? cpfpRejection;
    if (chosen === bump) {
      const isNews = rejection?.kind === 'other' && !trial.isBlocked;
      trial.isBlocked ||= isNews;
      return isNews;
    }
    if (rejection === undefined) return false;
    const cpfp = this.#cpfpOf(chosen);
    trial.displacedSat = 2n * maxOf(chosen.displacedSat ?? 0n, chosen.feeSat + (cpfp?.feeSat ?? 0n));
    if (cpfp === undefined) return true;
    trial.refused = { txid: cpfp.txid, rejection };
    book.drop(cpfp);
    return true;
  }

  #cpfpOf({ anchor }: CommitmentBump): Sweep | undefined {
    return anchor && this.#options.book.takerOf(outpointKey(anchor.outpoint));
  }
}

/**
 * Handles a special case in light mode: the user fee-bumps our own commitment while Bitcoin peers report a conflicting
 * splice. Returns `bump` with `displacedSat` set to the splice's fee, so that we outbid the splice. Returns undefined
 * in all other cases.
 */
function ownTurn({ bump, other, replacement }: ChannelBump, asked: Asked | undefined): CommitmentBump | undefined {
  if (replacement !== undefined || asked?.txid !== bump.ownTxid || other?.splice === undefined) return undefined;
  return { ...bump, displacedSat: other.splice.feeSat };
}

const cpfpFeeSat = (job: Job, feeratePerKw: number): Sat =>
  needsNoCpfp(job, feeratePerKw) ? 0n : costSat(job, Math.max(feeratePerKw, displacingFeerate(job)));

/**
 * Returns the total cost of a strategy: the CPFP fee plus the fees of our HTLC transactions. We need HTLC transactions
 * only if our own commitment confirms.
 */
const priceSat = (job: Job, feeratePerKw: number): Sat =>
  cpfpFeeSat(job, feeratePerKw) + followingSat(job, feeratePerKw);
