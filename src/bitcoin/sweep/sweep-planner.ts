import { FLOOR_FEERATE_PER_KW, INCREMENTAL_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { RoundAlarms } from '../../common/alarms/round-alarms.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Logger } from '../../common/logging.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { WalletError } from '../wallet/errors.ts';
import type { Rejection } from './broadcaster.ts';
import { attachEarlyCpfps } from './early-cpfp.ts';
import type { EmptyCloses } from './empty-closes.ts';
import { BudgetExceededError, FeeTooLowError } from './errors.ts';
import {
  blocksLeft,
  estimateFor,
  type FeeEstimates,
  isWorthReplacing,
  minFeerate,
  wantedFeerate,
} from './fee-policy.ts';
import { FirstBroadcasts } from './first-broadcasts.ts';
import {
  byDeadline,
  groupClaims,
  hasOnlyBenignConflicts,
  isUrgent,
  mayStayTogether,
  type BatchContext,
} from './grouping.ts';
import {
  anchorJob,
  budgetFeerates,
  claimJob,
  costSat,
  displacingFeerate,
  effectiveFeerate,
  highestBid,
  forOneHtlc,
  isDivisible,
  isTooEarly,
  largerHalf,
  needsNoCpfp,
  parentFeerate,
  paysItself,
  worthSat,
  type Job,
} from './job.ts';
import { isBidding, refusalOf, type RejectionOf } from './refused-sweeps.ts';
import { byPriority, hasPriority, isWanted, jobOf, jobOfSweep, roundOf, type Round } from './round.ts';
import { SuspectUtxos } from './suspect-utxos.ts';
import type { SweepBook } from './sweep-book.ts';
import type { BuiltSweep, SweepBuilder } from './sweep-builder.ts';
import { outpointKey, type ChannelClaim, type RaisedFee, type Sweep, type SweepRequest } from './sweep.ts';
import type { BumpSweep, Shortage, UtxoSupply } from './utxo-supply.ts';
import { isEconomical, isOutpaid, isPenalty } from './worth.ts';

export interface SweepPlannerOptions {
  readonly book: SweepBook;
  readonly builder: SweepBuilder;
  /** Undefined in a watchtower, which has no wallet. */
  readonly supply: UtxoSupply | undefined;
  readonly emptyCloses: EmptyCloses | undefined;
  /**
   * Returns the reason why a broadcast was rejected. A commitment is looked up by its txid, and a sweep by the
   * `outpointKey` of its first claim.
   */
  readonly rejectionOf: RejectionOf;
  /** Returns true if miners may lack the CPFP carve-out: see `attachEarlyCpfps`. Default: false. */
  readonly lacksCarveOut?: (() => boolean) | undefined;
  readonly alarms: RoundAlarms;
  readonly logger: Logger;
}

/** If the mempool keeps rejecting a sweep and the fee is not the cause, we rebuild the sweep after this many blocks. */
const STUCK_BLOCKS = 3;
/** If a conflicting transaction outbids a batch for this many blocks, we sweep the batch's claims separately. */
const OUTBID_BLOCKS = 2;

const TOO_EXPENSIVE =
  'confirming a transaction of a closed channel before its deadline would cost more than it is worth';

const NEEDS_SECOND_UTXO =
  "a force close waits, since its fee would tie up the funds that other channels' HTLCs need: deposit more, or run `runnel bumpfee` with the commitment's txid";

/** The result of a dry run of a fee bump. `amountSat` is the value at stake in the transaction. */
export interface RaiseEstimate extends BuiltSweep {
  readonly amountSat: Sat;
}

type Outcome = 'made' | 'no_utxos' | 'too_expensive' | 'failed';

const mayHaveConflict = (rejection?: Rejection): boolean =>
  rejection?.isOutbid === true || rejection?.kind === 'unrelayed';
const mayBeLost = ({ claim }: ChannelClaim): boolean => claim.isContested || claim.deadline !== undefined;

/** Decides which sweep transactions each `SweepRequest` needs. Builds, replaces and drops sweeps accordingly. */
export class SweepPlanner {
  readonly suspects: SuspectUtxos = new SuspectUtxos();
  readonly #options: SweepPlannerOptions;
  /** The claims that must not be batched, because their earlier batch was rejected. */
  readonly #apart = new Set<string>();
  /**
   * The maximum size of the batch that each claim may join. When a confirmed transaction double-spends one input of a
   * batch, each remaining claim of that batch gets an entry here.
   */
  readonly #maxBatchSizes = new Map<string, number>();
  readonly #since = new FirstBroadcasts();
  /**
   * The planned sweeps for which the wallet had too few UTXOs. The key is the sweep's first claim. Each call of `plan`
   * starts with an empty map.
   */
  readonly #shortages = new Map<ChannelClaim | undefined, Shortage>();
  #postponed = new Set<string>();
  #urgent = new Set<string>();
  #round: Round | undefined;

  constructor(options: SweepPlannerOptions) {
    this.#options = options;
  }

  isPostponed(key: string): boolean {
    return this.#postponed.has(key);
  }

  isUrgent(txid: DisplayTxid): boolean {
    return this.#urgent.has(txid);
  }

  /**
   * Returns the `outpointKey` of the anchor through which we fee-bump a force close. `txid` is the txid of our own
   * commitment, and identifies the force close. `round` defaults to the sweeper's latest round.
   */
  anchorOf(txid: DisplayTxid, round = this.#round): string | undefined {
    return round?.anchors.get(txid);
  }

  /**
   * Returns the reason why a broadcast was rejected. `name` is the txid of a commitment, or the `outpointKey` of a
   * sweep's first claim.
   *
   * Returns undefined if the rejection points to a conflicting transaction that would achieve the same result as our
   * sweep. An example is a penalty transaction from one of our watchtowers. See `hasOnlyBenignConflicts`.
   */
  rejectionOf(name: string): Rejection | undefined {
    const rejection = this.#options.rejectionOf(name);
    const round = this.#round;
    const sweep = this.#options.book.takerOf(name);
    if (!mayHaveConflict(rejection) || round === undefined || sweep === undefined) return rejection;
    const claims = sweep.claimed.flatMap(({ key }) => round.claims.get(key) ?? []);
    return hasOnlyBenignConflicts(claims, round.height) ? undefined : rejection;
  }

  /**
   * Builds, replaces and drops sweeps to match `request`. After the last step, every new transaction is on disk.
   */
  *plan(request: SweepRequest, estimates: FeeEstimates): Steps {
    const requested = roundOf(request, estimates);
    const { book, builder, supply } = this.#options;
    const { claims, parents, height } = requested;
    builder.begin();
    this.#postponed = new Set();
    this.#shortages.clear();
    for (const key of this.#apart) if (!claims.has(key)) this.#apart.delete(key);
    this.#divideBroken(claims);
    this.suspects.begin(requested);
    this.#options.emptyCloses?.advanceTo(height);
    yield* book.settle((key, sweep) => isWanted(key, sweep, requested), height);
    if (book.split && this.suspects.review(book.split, this.rejectionOf(book.split.txid), false)) book.drop(book.split);
    const unaffordable = supply && (yield* supply.unaffordableAnchors(requested));
    const round = (this.#round = { ...requested, unaffordable });
    this.#since.begin(round);
    for (const { claimed, firstHeight } of book.active())
      for (const { key } of claimed) this.#since.note(key, firstHeight);
    const sweeps = book.active().filter(({ claimed }) => claimed.length > 0);
    // Handle suspended sweeps last, unless they have priority. A suspended sweep has released its wallet UTXOs, and other
    // sweeps should get the first chance to use those UTXOs.
    const last = new Set(
      sweeps.filter((each) => book.isSuspended(each) && !hasPriority(jobOfSweep(each, round), round)),
    );
    for (const sweep of sweeps) {
      if (last.has(sweep)) continue;
      this.#improve(sweep, round);
      yield* builder.steps();
    }

    const free = [...claims].filter(([key]) => book.takerOf(key) === undefined);
    const anchors = free.flatMap(([key, anchor]) => {
      const parent = parents.get(key);
      return parent === undefined ? [] : [anchorJob(anchor, parent, round)];
    });
    const others = free.flatMap(([key, each]) => (parents.has(key) || !this.#isWorthIt(each, round) ? [] : [each]));
    const jobs = [...anchors, ...groupClaims(others, this.#batchContext(round)).map(claimJob)];
    const sharing = new Set(jobs.filter((job) => job.isFunded && job.parent === undefined && hasPriority(job, round)));
    for (const job of jobs.sort((a, b) => byPriority(a, b, round))) {
      const isShared = sharing.delete(job) && sharing.size > 0;
      this.#start(job, round, isShared ? supply?.fairFeerate(job, sharing.size + 1, round) : undefined);
      yield* builder.steps();
    }
    for (const sweep of last) {
      this.#improve(sweep, round);
      yield* builder.steps();
    }
    const bump: BumpSweep = (sweep, perKw, extraSat) => this.#bumpSweep(sweep, perKw, extraSat, round);
    supply?.provide([...this.#shortages.values()], round, bump, this.suspects);
    if (this.#shortages.size === 0 && this.#options.lacksCarveOut?.() === true)
      yield* attachEarlyCpfps(anchors, this.#options, (job, perKw) => this.#build(job, perKw, round, undefined));
    this.#watchDeadlines(round);
    this.suspects.raiseAlarms(claims, this.#options.alarms);
  }

  /**
   * Fee-bumps a sweep or an unconfirmed commitment at the user's request. The fee may be as high as the whole value at
   * stake. Returns undefined if `txid` matches no sweep or commitment in `round`. Throws `FeeTooLowError` and the
   * errors of `SweepBuilder.build`.
   */
  raise(txid: DisplayTxid, feeratePerKw: number, round: Round): RaisedFee | undefined {
    const raising = this.#raising(txid, feeratePerKw, round);
    if (raising === undefined) return undefined;
    const { job, replaced } = raising;
    return { sweep: this.#build(job, feeratePerKw, round, replaced), replaced };
  }

  /** A dry run of `raise`. Returns the fee and the value at stake, and throws the same errors as `raise`. */
  estimateRaise(txid: DisplayTxid, feeratePerKw: number, round: Round): RaiseEstimate | undefined {
    const raising = this.#raising(txid, feeratePerKw, round);
    if (raising === undefined) return undefined;
    const { job, replaced } = raising;
    const { book, builder } = this.#options;
    const built = book.dryRun(replaced, () => builder.build(this.suspects.markedIn(job), feeratePerKw, replaced));
    return { ...built, amountSat: worthSat(job) };
  }

  /** Plans a manual fee bump of `txid`. Returns the sweep job to build, and the existing sweep to replace, if any. */
  #raising(txid: DisplayTxid, feeratePerKw: number, round: Round) {
    const { book, builder } = this.#options;
    builder.begin();
    const anchor = this.anchorOf(txid, round);
    const replaced = anchor === undefined ? book.active().find((sweep) => sweep.txid === txid) : book.takerOf(anchor);
    const keys = replaced?.claimed.map(({ key }) => key) ?? (anchor === undefined ? [] : [anchor]);
    const claims = keys.flatMap((key) => round.claims.get(key) ?? []);
    if (claims.length === 0) return undefined;
    const job = jobOf(claims, round);
    const paid = replaced?.feeratePerKw ?? (job.parent && needsNoCpfp(job, 0) ? parentFeerate(job.parent) : 0);
    if (feeratePerKw <= paid) throw new FeeTooLowError(txid, paid + INCREMENTAL_FEERATE_PER_KW);
    return { job: { ...job, budgetSat: worthSat(job), maxSubsidySat: undefined }, replaced };
  }

  /**
   * Halves the batch size after a peer has double-spent an input of a batch. The peer could otherwise invalidate the
   * batch in every block by spending one more input, until our remaining claims miss their deadlines. Halving the batch
   * each time limits the delay to a few blocks.
   */
  #divideBroken(claims: Round['claims']): void {
    for (const key of this.#maxBatchSizes.keys()) if (!claims.has(key)) this.#maxBatchSizes.delete(key);
    for (const { claimed } of this.#options.book.active()) {
      const left = claimed.filter(({ key }) => claims.has(key));
      if (left.length === claimed.length) continue;
      for (const { key } of left) this.#maxBatchSizes.set(key, Math.ceil(left.length / 2));
    }
  }

  /**
   * Reviews an unconfirmed sweep. Replaces the sweep if it needs a higher fee or its batch must be broken up. Drops the
   * sweep if the mempool keeps rejecting it.
   */
  #improve(sweep: Sweep, round: Round): void {
    const { book, supply } = this.#options;
    const job = jobOfSweep(sweep, round);
    const refusal = refusalOf(job, this.#options.rejectionOf);
    if (refusal !== undefined) this.#since.refused(job, refusal, round.height);
    const rejection = this.rejectionOf(sweep.claimed[0]?.key ?? '');
    const isStuck = rejection?.kind === 'other' && round.height - rejection.sinceHeight >= STUCK_BLOCKS;
    const isInvalid = this.suspects.review(sweep, rejection, isStuck);
    const wasSuspended = book.isSuspended(sweep);
    if (wasSuspended && !this.#resume(sweep, job, round)) return this.#start(job, round);
    if (rejection?.hasUtxoConflict === true && supply?.reclaimUtxo(sweep, job, round) === true) return;
    if (isStuck || isInvalid) {
      if (isStuck && sweep.claimed.length > 1) for (const { key } of sweep.claimed) this.#apart.add(key);
      book.drop(sweep);
      // `plan` handles such a sweep last, and would leave it out of this round. Its rejection would then be forgotten
      // before it could raise an alarm.
      if (wasSuspended && !hasPriority(job, round) && !isDivisible(job)) this.#start(job, round);
      return;
    }
    const claims = sweep.claimed.flatMap(({ key }) => round.claims.get(key) ?? []);
    // In light mode, `unrelayed` means that our Bitcoin peers do not appear to relay the sweep. Misbehaving peers can
    // fake this result, so we do not raise the fee in response. The fee still rises as the deadline nears. We break up
    // an unrelayed batch only if somebody else can spend one of the claimed outputs.
    const hasConflict = rejection?.kind === 'unrelayed' ? claims.some(mayBeLost) : rejection?.isOutbid === true;
    if (hasConflict && rejection !== undefined && round.height - rejection.sinceHeight >= OUTBID_BLOCKS) {
      for (const { key } of sweep.claimed) this.#apart.add(key);
    }
    if (!mayStayTogether(claims, this.#batchContext(round)) && this.#split(sweep, claims, round)) return;
    const wanted = this.#wanted(job, round);
    this.#watchBudget(job, round);
    if (rejection?.kind === 'fee') {
      // The sweep was rejected because its fee is too low. We do not know how much a conflicting transaction pays, so
      // we raise our feerate by 50% per block until the sweep is accepted.
      if (sweep.madeHeight >= round.height) return;
      const raised = Math.max(wanted, Math.min(Math.ceil(sweep.feeratePerKw * 1.5), highestBid(job, rejection)));
      // A suspended sweep is not in the mempool, so there is no fee to outbid (BIP 125, rule 3). That fee can be far
      // higher than the next attempt needs, if many small UTXOs paid it.
      const replaced = wasSuspended && !rejection.isOutbid ? { ...sweep, feeSat: 0n } : sweep;
      if (raised > sweep.feeratePerKw) this.#make(job, raised, round, replaced);
    } else if (isOutpaid(sweep, claims)) {
      this.#make(job, Math.max(wanted, sweep.feeratePerKw), round, sweep);
    } else if (isWorthReplacing(sweep.feeratePerKw, wanted, blocksLeft({ ...round, deadline: job.deadline }))) {
      this.#make(job, wanted, round, sweep);
    }
  }

  #bumpSweep(sweep: Sweep, feeratePerKw: number, extraSat: Sat, round: Round): boolean {
    const job = jobOfSweep(sweep, round);
    const refusal = refusalOf(job, this.#options.rejectionOf);
    if (refusal !== undefined && !isBidding(sweep, job, refusal, round.height)) return false;
    if (sweep.feeratePerKw >= feeratePerKw) return true;
    const isJustified =
      feeratePerKw <= budgetFeerates(job).maxForUrgency || costSat(job, feeratePerKw) <= sweep.feeSat + extraSat;
    return isJustified && this.#try(job, feeratePerKw, round, sweep) === 'made';
  }

  #resume(sweep: Sweep, job: Job, { height }: Round): boolean {
    const { book, builder, emptyCloses } = this.#options;
    return book.resume(sweep, () => {
      builder.check(job, sweep.feeratePerKw, sweep);
      emptyCloses?.charge(job, sweep, height);
    });
  }

  /**
   * Breaks up a batch. We replace the batch by RBF with a sweep of only the most urgent claims, which frees the other
   * claims for separate sweeps.
   *
   * The most urgent claims may be too small to pay the RBF fee. In that case the new sweep keeps half of the batch's
   * claims, and the sweeper breaks it up further in the next round.
   */
  #split(sweep: Sweep, claims: readonly ChannelClaim[], round: Round): boolean {
    const [first = []] = groupClaims(claims, this.#batchContext(round));
    const half = [...claims].sort(byDeadline).slice(0, Math.ceil(claims.length / 2));
    return [first, half].some((part) => {
      const job = claimJob(part);
      return this.#make(job, this.#wanted(job, round), round, sweep) === 'made';
    });
  }

  #batchContext({ height, estimates }: Round): BatchContext {
    return { height, apart: this.#apart, maxBatchSizes: this.#maxBatchSizes, feeratePerKw: minFeerate(estimates) };
  }

  #start(job: Job, round: Round, maxPerKw = Infinity): void {
    const { parent } = job;
    const wanted = Math.min(this.#wanted(job, round), maxPerKw);
    this.#watchBudget(job, round);
    if (parent !== undefined) {
      const isRefused = this.#options.rejectionOf(parent.commitment.getId())?.kind === 'fee';
      if (!isRefused && needsNoCpfp(job, wanted)) return;
      if (isTooEarly(parent, this.#since.of(job, round.height), round.height)) return;
    }
    if (wanted < (parent === undefined ? minFeerate(round.estimates) : FLOOR_FEERATE_PER_KW))
      return this.#postpone(job);
    const outcome = this.#make(job, wanted, round, undefined);
    if (outcome === 'no_utxos') this.#since.unfunded(job, round.height);
    if (outcome !== 'failed' || !isDivisible(job)) return;
    // One claim of the batch cannot be signed. Sweep each claim separately, so that the rest can still succeed.
    for (const each of job.claims) {
      if (this.#make(claimJob([each]), wanted, round, undefined) === 'no_utxos') return;
    }
  }

  /**
   * Returns the feerate that a sweep needs now. The result exceeds the fee budget only if replacing a conflicting
   * transaction requires more.
   */
  #wanted(job: Job, { estimates, height }: Round): number {
    // The deadline of a CPFP transaction leaves time for the claims, and the budget of a penalty is all that it claims.
    const isFinal = job.parent === undefined && !job.claims.some(({ claim }) => isPenalty(claim));
    const timing = { height, deadline: job.deadline, sinceHeight: this.#since.of(job, height), isFinal };
    return Math.max(wantedFeerate(estimates, timing, budgetFeerates(job)), displacingFeerate(job));
  }

  /**
   * Builds and records the sweep that `job` describes. Falls back to a lower feerate if `feeratePerKw` costs more than
   * the wallet's UTXOs or the fee budget allow.
   */
  #make(job: Job, feeratePerKw: number, round: Round, replaced: Sweep | undefined): Outcome {
    const awaited = paysItself(job, feeratePerKw) ? undefined : this.#options.supply?.awaited(job, round);
    if (awaited !== undefined) {
      if (awaited === 'second_utxo') this.#alarm('no_fee_coins', job, NEEDS_SECOND_UTXO);
      if (isUrgent(job.deadline, round.height)) this.#shortages.set(job.claims[0], { job, feeratePerKw });
      return 'no_utxos';
    }
    const floor = replaced?.feeratePerKw ?? minFeerate(round.estimates);
    const isShort = (outcome: Outcome): boolean => outcome === 'no_utxos' || outcome === 'too_expensive';
    let outcome = this.#try(job, feeratePerKw, round, replaced, floor);
    if (outcome === 'no_utxos') {
      this.#shortages.set(job.claims[0], { job, feeratePerKw });
      const estimate = Math.min(feeratePerKw, estimateFor(round.estimates, blocksLeft({ ...round, ...job })));
      // The wallet cannot pay the wanted feerate for the whole batch. First retry at the estimated feerate. If that is
      // unaffordable too, sweep only the more valuable half of the claims. Confirming some claims is better than
      // leaving all of them stuck in the mempool.
      const isBelowEstimate = (replaced?.feeratePerKw ?? 0) < estimate;
      if (isBelowEstimate && isDivisible(job)) {
        outcome = this.#try(job, estimate, round, replaced);
        if (outcome === 'no_utxos') return this.#make(largerHalf(job), estimate, round, replaced);
      }
      // For the same reason, an urgent CPFP transaction pays the estimate even if only one HTLC can be claimed after it.
      if (isBelowEstimate && (job.parent?.numHtlcTransactions ?? 0) > 1 && isUrgent(job.deadline, round.height))
        outcome = this.#try(forOneHtlc(job), estimate, round, replaced);
    }
    for (let over = (feeratePerKw - floor) >> 1; isShort(outcome) && over > 0; over >>= 1) {
      outcome = this.#try(job, floor + over, round, replaced);
    }
    if (isShort(outcome) && replaced === undefined) outcome = this.#try(job, floor, round, replaced);
    if (outcome === 'too_expensive' && replaced === undefined) this.#postpone(job);
    return outcome;
  }

  /** If the fee exceeds the budget, tries once more at the feerate that fits, provided that this is above `floorPerKw`. */
  #try(job: Job, feeratePerKw: number, round: Round, replaced: Sweep | undefined, floorPerKw = Infinity): Outcome {
    const { logger } = this.#options;
    try {
      this.#build(job, feeratePerKw, round, replaced);
      return 'made';
    } catch (error) {
      if (error instanceof WalletError && error.code === 'insufficient_funds') {
        this.#alarm(
          'no_fee_coins',
          job,
          `not enough on-chain funds for the fees of a closed channel: ${error.message}`,
        );
        return 'no_utxos';
      }
      if (error instanceof BudgetExceededError) {
        // The wanted feerate assumes one wallet UTXO and no rounding, so it overshoots at the end of each ramp.
        const fittingPerKw = error.fittingPerKw(feeratePerKw);
        return fittingPerKw > floorPerKw ? this.#try(job, fittingPerKw, round, replaced) : 'too_expensive';
      }
      logger.error(
        { err: error, claims: job.claims.map(({ claim }) => outpointKey(claim.outpoint)) },
        'could not build a sweep transaction',
      );
      return 'failed';
    }
  }

  /**
   * Builds and records the transaction for the planned sweep `job`. The transaction pays `feeratePerKw`, or more if the
   * RBF rules require a higher fee. Throws the same errors as `SweepBuilder.build`.
   */
  #build(job: Job, feeratePerKw: number, { height }: Round, replaced: Sweep | undefined): Sweep {
    const { book, builder, emptyCloses, logger } = this.#options;
    const details = {
      claimed: job.claims.map(({ channelIndex, claim }) => ({ key: outpointKey(claim.outpoint), channelIndex })),
      firstHeight: this.#since.of(job, height),
      madeHeight: height,
    };
    const marked = this.suspects.markedIn(job);
    const sweep = book.make(details, replaced, () => {
      const built = builder.build(marked, feeratePerKw, replaced);
      emptyCloses?.charge(job, built, height);
      return { ...built, feeratePerKw: effectiveFeerate(job, built.feeSat, built.transaction.weight()) };
    });
    // Other sweeps may hold the sound UTXOs.
    if (this.suspects.isLastResort(sweep, marked)) this.#shortages.set(job.claims[0], { job, feeratePerKw });
    for (const { key } of details.claimed) this.#since.note(key, height);
    logger.info({ txid: sweep.txid, feeSat: sweep.feeSat, replaces: replaced?.txid }, 'built a sweep transaction');
    return sweep;
  }

  #isWorthIt(each: ChannelClaim, { estimates }: Round): boolean {
    if (isEconomical(each.claim, minFeerate(estimates))) return true;
    this.#postponed.add(outpointKey(each.claim.outpoint));
    return false;
  }

  #postpone({ claims }: Job): void {
    for (const { claim } of claims) this.#postponed.add(outpointKey(claim.outpoint));
  }

  #watchBudget(job: Job, { estimates, height }: Round): void {
    const { deadline } = job;
    if (!isUrgent(deadline, height)) return;
    if (budgetFeerates(job).max >= estimateFor(estimates, blocksLeft({ height, deadline }))) return;
    this.#alarm('fee_budget_exceeded', job, TOO_EXPENSIVE);
  }

  #watchDeadlines({ claims, height }: Round): void {
    this.#urgent = new Set();
    for (const [key, { channelIndex, claim }] of claims) {
      if (!isUrgent(claim.deadline, height)) continue;
      const sweep = this.#options.book.takerOf(key);
      if (sweep !== undefined) this.#urgent.add(sweep.txid);
      if ((blocksLeft({ height, deadline: claim.deadline }) ?? 1) > 0 || this.#postponed.has(key)) continue;
      const message = `our sweep of ${key} (${formatSat(claim.amountSat)}) is unconfirmed past its deadline: the peer can now spend that output`;
      this.#options.alarms.raise('deadline_missed', channelIndex, message);
    }
  }

  #alarm(code: 'no_fee_coins' | 'fee_budget_exceeded', { claims }: Job, message: string): void {
    for (const { channelIndex } of claims) this.#options.alarms.raise(code, channelIndex, message);
  }
}
