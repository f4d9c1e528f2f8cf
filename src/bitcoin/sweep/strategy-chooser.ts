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

/** The broadcast results for one channel. They are valid for one height, since the next block may change them. */
interface Trial {
  readonly height: number;
  /** Both strategies have been available since this height. */
  readonly sinceHeight: number;
  /**
   * True if the "follow" strategy cannot work, because the mempool rejects its CPFP transaction at any fee.
   * `StrategyChooser` describes both strategies.
   */
  isBlocked: boolean;
  /** The assumed total fee of the conflicting transactions. It is raised each time our replacement is rejected. */
  displacedSat: Sat;
  /** True if the "replace" strategy was chosen at this height, automatically or for a manual fee bump. */
  wasChosen?: true;
  /** The last CPFP transaction that was rejected. */
  refused?: { readonly txid: DisplayTxid; readonly rejection: Rejection };
  /**
   * The height at which a light node broadcast the replacement. A light node sees no rejections, so it tries only once.
   */
  offeredHeight: number | undefined;
}

/**
 * Chooses the cheapest way to confirm a force close when a mempool transaction already spends the funding output. There
 * are two strategies:
 * - Follow: fee-bump the peer's commitment, or the splice together with a commitment that spends it.
 * - Replace: evict those transactions with our own commitment and its CPFP transaction.
 *
 * Only the mempool knows which descendants a replacement must outbid, and whether they are replaceable at all. A
 * rejection costs nothing, so we keep doubling our bid. We stop when the bid is accepted, exceeds the budget, or costs
 * more than the "follow" strategy.
 */
export class StrategyChooser {
  readonly #options: StrategyChooserOptions;
  #trials = new Map<number, Trial>();

  constructor(options: StrategyChooserOptions) {
    this.#options = options;
  }

  /** Returns the request with each channel's `bump` set according to the chosen strategy. */
  choose(request: SweepRequest, estimates: FeeEstimates, asked?: Asked): SweepRequest {
    const { height } = request;
    this.#trials = new Map(request.bumps.map(({ channelIndex }) => [channelIndex, this.#trial(channelIndex, height)]));
    const bumps = request.bumps.map((each) => {
      const bump = this.#replacement(each, height, estimates, asked) ?? ownTurn(each, asked);
      return bump === undefined ? each : { channelIndex: each.channelIndex, bump };
    });
    return { ...request, bumps };
  }

  /** Records the broadcast results of the chosen strategies. Returns true if another round would choose differently. */
  review(request: SweepRequest, chosen: SweepRequest): boolean {
    const changes = request.bumps.map((each, place) => this.#review(each, chosen.bumps[place]?.bump ?? each.bump));
    return changes.includes(true);
  }

  /** Returns the rejection of `txid`, if it is a CPFP transaction that the "replace" strategy has tried. */
  refusalOf(txid: DisplayTxid): Rejection | undefined {
    return [...this.#trials.values()].find(({ refused }) => refused?.txid === txid)?.refused?.rejection;
  }

  #trial(channelIndex: number, height: number): Trial {
    const known = this.#trials.get(channelIndex);
    if (known?.height === height) return known;
    const sinceHeight = known?.sinceHeight ?? height;
    return { height, sinceHeight, isBlocked: false, displacedSat: 0n, offeredHeight: known?.offeredHeight };
  }

  /** Returns our own commitment if replacing is the better strategy. */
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
    // Keep a strategy that already has a CPFP transaction. The owner may have chosen that strategy. Also, once a splice
    // has both a commitment and a CPFP transaction on top of it, no package can replace the splice. A light node
    // alternates between the strategies, so it keeps each for one block only.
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
    // We would have to fee-bump our own splice anyway, so we may spend the same amount to replace it.
    const savedSat = bump.splice?.hasPeerPart === false ? cpfpFeeSat(following, feeratePerKw) : 0n;
    const maxSat = maxOf(obstacleBudgetSat(own, height), minOf(savedSat, replacing.budgetSat));
    if (!isAsked && isMoreExpensive && cpfpFeeSat(replacing, feeratePerKw) > maxSat) return undefined;
    // If both strategies cost about the same, prefer to follow the mempool.
    const marginSat = feeOf(own.commitment.weight(), INCREMENTAL_FEERATE_PER_KW);
    const isCheaper = priceSat(replacing, feeratePerKw) + marginSat < priceSat(following, feeratePerKw);
    // If the wallet cannot pay for the replacement, we fee-bump the peer's commitment even if that costs more. Our
    // balance output in that commitment then pays the fee.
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
 * When the owner fee-bumps a light node's own commitment, the fee must outbid the splice that the Bitcoin peers report.
 */
function ownTurn({ bump, other, replacement }: ChannelBump, asked: Asked | undefined): CommitmentBump | undefined {
  if (replacement !== undefined || asked?.txid !== bump.ownTxid || other?.splice === undefined) return undefined;
  return { ...bump, displacedSat: other.splice.feeSat };
}

const cpfpFeeSat = (job: Job, feeratePerKw: number): Sat =>
  needsNoCpfp(job, feeratePerKw) ? 0n : costSat(job, Math.max(feeratePerKw, displacingFeerate(job)));

/**
 * The cost includes the wallet-funded HTLC transactions, which our commitment needs and the peer's commitment does not.
 */
const priceSat = (job: Job, feeratePerKw: number): Sat =>
  cpfpFeeSat(job, feeratePerKw) + followingSat(job, feeratePerKw);
