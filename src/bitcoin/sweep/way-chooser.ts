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
  needsNoChild,
  obstacleBudgetSat,
  waitsForSplice,
  type Job,
} from './job.ts';
import type { SweepBook } from './sweep-book.ts';
import { type ChannelBump, outpointKey, type Sweep, type SweepRequest } from './sweep.ts';

export interface WayChooserOptions {
  readonly book: SweepBook;
  readonly broadcaster: Pick<Broadcaster, 'rejectionOf'>;
  readonly isLight: () => boolean;
  /** Returns what the wallet's free coins can pay in fees. */
  readonly coinsSat: () => Sat;
}

/** The owner asks for this feerate for the commitment with this txid. */
export interface Asked {
  readonly txid: DisplayTxid;
  readonly feeratePerKw: number;
}

/** What the chain has answered for one channel. The next block may change its answers, so they hold for one height. */
interface Trial {
  readonly height: number;
  /** The channel has had two ways since this height. */
  readonly sinceHeight: number;
  /** The mempool takes no child for the commitment that follows it, whatever the fee. */
  isBlocked: boolean;
  /** A replacement was refused, so the next one assumes that its rivals pay this much. */
  displacedSat: Sat;
  /** The replacement has been chosen at this height, by the node or for the owner. */
  wasChosen?: true;
  /** The last child that the chain refused. */
  refused?: { readonly txid: DisplayTxid; readonly rejection: Rejection };
  /** A light node has offered the replacement at this height. It hears no refusal, so it does that only once. */
  offeredHeight: number | undefined;
}

/**
 * Chooses the cheapest way to the chain that the mempool accepts, for a channel whose funding is spent there. One way
 * follows the mempool: it pays for the peer's commitment, or for a splice and a commitment on it. The other replaces
 * all that by our own commitment with its child.
 *
 * Only the mempool knows what descendants a replacement must outbid, and whether it can replace them at all. A refusal
 * costs nothing, so the offer doubles until it is taken, or until it is the dearer way or exceeds its budget.
 */
export class WayChooser {
  readonly #options: WayChooserOptions;
  #trials = new Map<number, Trial>();

  constructor(options: WayChooserOptions) {
    this.#options = options;
  }

  /** Returns the request with the chosen way as each channel's `bump`. */
  choose(request: SweepRequest, estimates: FeeEstimates, asked?: Asked): SweepRequest {
    const { height } = request;
    this.#trials = new Map(request.bumps.map(({ channelIndex }) => [channelIndex, this.#trial(channelIndex, height)]));
    const bumps = request.bumps.map((each) => {
      const bump = this.#replacement(each, height, estimates, asked) ?? ownTurn(each, asked);
      return bump === undefined ? each : { channelIndex: each.channelIndex, bump };
    });
    return { ...request, bumps };
  }

  /** Takes the chain's answers to the chosen ways. Returns true if another round would choose differently. */
  review(request: SweepRequest, chosen: SweepRequest): boolean {
    const changes = request.bumps.map((each, place) => this.#review(each, chosen.bumps[place]?.bump ?? each.bump));
    return changes.includes(true);
  }

  /** Returns why the chain refused this child of a replacement. */
  refusalOf(txid: DisplayTxid): Rejection | undefined {
    return [...this.#trials.values()].find(({ refused }) => refused?.txid === txid)?.refused?.rejection;
  }

  #trial(channelIndex: number, height: number): Trial {
    const known = this.#trials.get(channelIndex);
    if (known?.height === height) return known;
    const sinceHeight = known?.sinceHeight ?? height;
    return { height, sinceHeight, isBlocked: false, displacedSat: 0n, offeredHeight: known?.offeredHeight };
  }

  /** Returns the replacement if it is the way to take. */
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
    // A way with a child stays. No package replaces a splice with two descendants, and the owner may have chosen it.
    // A light node's ways take turns, so there that holds for one block only.
    const isLight = this.#options.isLight();
    const isOutbidding = (this.#childOf(own)?.feeratePerKw ?? -1) >= displacingFeerate(replacing);
    if (isOutbidding && (!isLight || trial.wasChosen)) return own;
    const child = this.#childOf(bump);
    if (child !== undefined && (isLight ? child.madeHeight === height : !trial.isBlocked)) return undefined;
    const isAsked = asked?.txid === own.ownTxid;
    if (!isAsked && (trial.offeredHeight ?? height) !== height) return undefined;

    const following = anchorJob({ channelIndex, claim: bump.anchor }, bump, { height, estimates });
    const haste = { height, deadline: own.deadline, sinceHeight: trial.sinceHeight };
    const feeratePerKw = isAsked ? asked.feeratePerKw : wantedFeerate(estimates, haste, budgetFeerates(replacing));
    const isDearer = displacingFeerate(replacing) > feeratePerKw;
    // The node would pay for a splice of its own anyway, so it may spend as much to replace that.
    const savedSat = bump.splice?.hasPeerPart === false ? childSat(following, feeratePerKw) : 0n;
    const mostSat = maxOf(obstacleBudgetSat(own, height), minOf(savedSat, replacing.budgetSat));
    if (!isAsked && isDearer && childSat(replacing, feeratePerKw) > mostSat) return undefined;
    // For the same price the mempool stays as it is.
    const marginSat = feeOf(own.commitment.weight(), INCREMENTAL_FEERATE_PER_KW);
    const isCheaper = priceSat(replacing, feeratePerKw) + marginSat < priceSat(following, feeratePerKw);
    // The peer's commitment may be the dearer one, and yet the only one that a node without coins can pay for.
    const lacksCoins = bump.balance !== undefined && this.#options.coinsSat() < priceSat(replacing, feeratePerKw);
    if ((!isCheaper || lacksCoins) && !trial.isBlocked && !waitsForSplice(bump)) return undefined;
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
    const ofChild = broadcaster.rejectionOf(outpointKey(chosen.anchor.outpoint));
    const rejection = broadcaster.rejectionOf(chosen.commitment.getId()) ?? ofChild;
    if (chosen === bump) {
      const isNews = rejection?.kind === 'other' && !trial.isBlocked;
      trial.isBlocked ||= isNews;
      return isNews;
    }
    if (rejection === undefined) return false;
    const child = this.#childOf(chosen);
    trial.displacedSat = 2n * maxOf(chosen.displacedSat ?? 0n, chosen.feeSat + (child?.feeSat ?? 0n));
    if (child === undefined) return true;
    trial.refused = { txid: child.txid, rejection };
    book.drop(child);
    return true;
  }

  #childOf({ anchor }: CommitmentBump): Sweep | undefined {
    return anchor && this.#options.book.takerOf(outpointKey(anchor.outpoint));
  }
}

/** In the turn of a light node's own commitment, the owner's fee must outbid the splice that the Bitcoin peers show. */
function ownTurn({ bump, other, replacement }: ChannelBump, asked: Asked | undefined): CommitmentBump | undefined {
  if (replacement !== undefined || asked?.txid !== bump.ownTxid || other?.splice === undefined) return undefined;
  return { ...bump, displacedSat: other.splice.feeSat };
}

const childSat = (job: Job, feeratePerKw: number): Sat =>
  needsNoChild(job, feeratePerKw) ? 0n : costSat(job, Math.max(feeratePerKw, displacingFeerate(job)));

/** The HTLCs of our commitment need transactions that the wallet pays for, and those of the peer's do not. */
const priceSat = (job: Job, feeratePerKw: number): Sat => childSat(job, feeratePerKw) + followingSat(job, feeratePerKw);
