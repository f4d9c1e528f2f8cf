import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import type { Claim, CommitmentBump, Outpoint } from '../../../machines/onchain/claim.ts';
import { FLOOR_FEERATE_PER_KW } from '../../../protocols/feerate.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import type { DisplayTxid, Sat } from '../../../protocols/units.ts';
import type { Alarms } from '../../common/alarms/alarms.ts';
import { RoundAlarms } from '../../common/alarms/round-alarms.ts';
import type { Logger } from '../../common/logging.ts';
import { inSlices, type Steps } from '../../common/runtime/slices.ts';
import type { Database } from '../../common/storage/database.ts';
import type { Chain } from '../chain/chain.ts';
import { failsScript } from '../chain/errors.ts';
import { Broadcaster, type BroadcastChain, type Offer, type Rejection } from './broadcaster.ts';
import { EmptyCloses } from './empty-closes.ts';
import { type FeeEstimates, feerateOf, minFeerate } from './fee-policy.ts';
import { FeeSource } from './fee-source.ts';
import { FundingBumper } from './funding-bumper.ts';
import { isUrgent } from './grouping.ts';
import { parentFeerate, waitsForSplice } from './job.ts';
import { freeRefused, refusalOf, type RejectionOf } from './refused-sweeps.ts';
import { jobOfSweep, type Round, roundOf } from './round.ts';
import { StrategyChooser } from './strategy-chooser.ts';
import type { UtxoChain } from './suspect-utxos.ts';
import { SweepBook } from './sweep-book.ts';
import { SweepBuilder, type SweepBuilderOptions } from './sweep-builder.ts';
import { type RaiseEstimate, SweepPlanner, type SweepPlannerOptions } from './sweep-planner.ts';
import {
  outpointKey,
  walletInputsOf,
  type ChannelBump,
  type RaisedFee,
  type Sweep,
  type SweepRequest,
} from './sweep.ts';
import { UtxoSupply, type UtxoSupplyOptions } from './utxo-supply.ts';

export type { ChannelBump, ChannelClaim, FundingBump, SweepRequest } from './sweep.ts';

export interface SweeperOptions
  extends SweepBuilderOptions, Pick<SweepPlannerOptions, 'lacksCarveOut'>, Pick<UtxoSupplyOptions, 'splitBudget'> {
  readonly database: Database;
  readonly chain: BroadcastChain & UtxoChain & Pick<Chain, 'feeratePerKw'>;
  readonly alarms: Pick<Alarms, 'raise' | 'clear'>;
  readonly logger: Logger;
  /** Runs the next slice of a long round. By default, the round continues at once. */
  readonly schedule?: (run: () => void) => void;
}

/** The state of an unconfirmed sweep. */
export interface SweepStatus {
  readonly txid: DisplayTxid;
  /** For a commitment's CPFP transaction, this is the package feerate. */
  readonly feeratePerKw: number;
  readonly feeSat: Sat;
  /**
   * The height at which we first tried to sweep the output. That first sweep may have been replaced by RBF since then.
   */
  readonly firstHeight: number;
}

/** Transactions that are broadcast together. */
interface ToOffer {
  readonly channelIndex: number;
  readonly transactions: readonly Offer[];
  readonly isUrgent: boolean;
}

/**
 * We raise an alarm once the mempool has kept rejecting a transaction for `PATIENCE_BLOCKS` blocks. If the
 * transaction's deadline is near, we wait only `URGENT_PATIENCE_BLOCKS` blocks.
 */
const PATIENCE_BLOCKS = 6;
const URGENT_PATIENCE_BLOCKS = 2;
/**
 * An alarm is raised once a sweep has been unconfirmed for two days. Such a delay is unusual, because even a sweep
 * without a deadline has a confirmation target of one day.
 */
const CONFIRMATION_BLOCKS = 288;

/**
 * Turns claims into transactions and gets them confirmed (BOLT 5). At each block, the sweeper batches the remaining
 * claims, and then funds, signs, stores and broadcasts the transactions. Fees rise as a deadline nears.
 *
 * Each request lists everything that can be claimed, so the sweeper only has to store its own transactions. It writes
 * each transaction to disk before the broadcast. Given the same request after a crash, the sweeper therefore continues
 * with the same transactions.
 */
export class Sweeper {
  readonly #logger: Logger;
  readonly #schedule: (run: () => void) => void;
  readonly #chain: SweeperOptions['chain'];
  readonly #wallet: SweeperOptions['wallet'];
  readonly #fees: FeeSource;
  readonly #book: SweepBook;
  readonly #planner: SweepPlanner;
  readonly #broadcaster: Broadcaster;
  readonly #alarms: RoundAlarms;
  readonly #strategies: StrategyChooser;
  readonly #fundingBumper: FundingBumper | undefined;
  readonly #stopping = new AbortController();
  /**
   * For each unconfirmed force close, the height since which every round has been rejected. A close can alternate between
   * two strategies, and the rejections of its transactions then begin anew with each change.
   */
  #closeRejectedSince = new Map<number, number>();
  #next: SweepRequest | undefined;
  /**
   * The latest request, and the fee estimates used for it. Undefined until the transactions for that request are built.
   * We do not keep the previous request in the meantime, because it may list outputs that are now spent.
   */
  #last: { readonly request: SweepRequest; readonly estimates: FeeEstimates } | undefined;
  #running: Promise<void> | undefined;

  constructor({
    database,
    chain,
    wallet,
    sign,
    lacksCarveOut,
    splitBudget,
    alarms,
    logger,
    schedule = (run) => run(),
  }: SweeperOptions) {
    this.#logger = logger;
    this.#schedule = schedule;
    this.#chain = chain;
    this.#wallet = wallet;
    this.#fees = new FeeSource(chain, logger, () => wallet?.reserve.lastEstimatePerKw());
    this.#book = new SweepBook(database, wallet);
    this.#broadcaster = new Broadcaster(chain, logger);
    this.#alarms = new RoundAlarms(alarms);
    const isLight = (): boolean => chain.light !== undefined;
    const utxosSat = (): Sat => wallet?.reserve.availableSat() ?? 0n;
    this.#strategies = new StrategyChooser({ book: this.#book, broadcaster: this.#broadcaster, isLight, utxosSat });
    this.#fundingBumper = wallet && new FundingBumper({ wallet, chain, alarms: this.#alarms, logger });
    const rejectionOf: RejectionOf = (name) => this.#broadcaster.rejectionOf(name);
    this.#planner = new SweepPlanner({
      book: this.#book,
      builder: new SweepBuilder({ wallet, sign, book: this.#book }),
      supply: wallet && new UtxoSupply({ book: this.#book, wallet, logger, splitBudget, rejectionOf }),
      emptyCloses: wallet && new EmptyCloses(database, this.#book, wallet),
      lacksCarveOut,
      rejectionOf,
      alarms: this.#alarms,
      logger,
    });
  }

  /**
   * Builds and broadcasts the transactions that `request` calls for. A newer request may supersede `request`. The
   * promise resolves after the broadcasts, and never rejects.
   */
  update(request: SweepRequest): Promise<void> {
    this.#next = request;
    this.#running ??= this.#run().finally(() => (this.#running = undefined));
    return this.#running;
  }

  /**
   * Fee-bumps a sweep or an unconfirmed commitment, and broadcasts the new transaction. Returns undefined if `txid`
   * matches no such transaction. Throws `BudgetExceededError`, `FeeTooLowError` and `WalletError` `insufficient_funds`.
   */
  async raiseFee(
    txid: DisplayTxid,
    feeratePerKw: number,
  ): Promise<(RaisedFee & { readonly refusal: string | undefined }) | undefined> {
    // Wait until the sweeper is idle. Otherwise it could still broadcast the transaction that we are about to replace.
    while (this.#running !== undefined) await this.#running;
    if (this.#last === undefined) return undefined;
    const { request, estimates } = this.#last;
    const raised = this.#planner.raise(txid, feeratePerKw, this.#askedRound(request, estimates, txid, feeratePerKw));
    if (raised === undefined) return undefined;
    const key = raised.sweep.claimed[0]?.key ?? '';
    await this.update(request);
    const rejection = this.#strategies.refusalOf(raised.sweep.txid) ?? this.#broadcaster.rejectionOf(key);
    await this.#raiseOther(request, key, feeratePerKw);
    // Do not report `unrelayed` as a refusal. It is too early to tell whether the new transaction will be relayed.
    return { ...raised, refusal: rejection?.kind === 'unrelayed' ? undefined : rejection?.reason };
  }

  /**
   * Returns what `raiseFee` would cost, without changing anything. Returns undefined or throws in the same cases as
   * `raiseFee`.
   */
  async estimateRaise(txid: DisplayTxid, feeratePerKw: number): Promise<RaiseEstimate | undefined> {
    while (this.#running !== undefined) await this.#running;
    if (this.#last === undefined) return undefined;
    const { request, estimates } = this.#last;
    return this.#planner.estimateRaise(txid, feeratePerKw, this.#askedRound(request, estimates, txid, feeratePerKw));
  }

  /** Returns the outputs that can be swept now, with the anchors of unconfirmed commitments. */
  async claims(): Promise<Claim[]> {
    while (this.#running !== undefined) await this.#running;
    const { claims = [], bumps = [] } = this.#last?.request ?? {};
    return [...claims.map(({ claim }) => claim), ...bumps.flatMap(({ bump }) => bump.anchor ?? [])];
  }

  /**
   * Returns the status of our sweep of `outpoint`, or undefined if there is no such sweep. `outpoint` may be the anchor
   * of our commitment while we are fee-bumping the peer's commitment instead. In that case the status describes our
   * CPFP transaction for the peer's commitment.
   */
  status(outpoint: Outpoint): SweepStatus | undefined {
    const anchor = this.#planner.anchorOf(displayTxid(outpoint.txid));
    const sweep = this.#book.takerOf(anchor ?? outpointKey(outpoint));
    if (sweep === undefined) return undefined;
    const { txid, feeratePerKw, feeSat, firstHeight } = sweep;
    return { txid, feeratePerKw, feeSat, firstHeight };
  }

  /**
   * Returns true if the channel's CPFP transaction spends our balance output in the peer's commitment. `txid` is the
   * txid of our own commitment, and serves only to identify the channel.
   */
  takesBalance(txid: DisplayTxid): boolean {
    return (this.#book.takerOf(this.#planner.anchorOf(txid) ?? '')?.claimed.length ?? 0) > 1;
  }

  /** See `SweepBook.hasSweepOf`. */
  hasSweepOf(outpoint: Outpoint): boolean {
    return this.#book.hasSweepOf(outpointKey(outpoint));
  }

  /** See `SweepBook.heldSat`. */
  heldSat(): ReadonlyMap<number, Sat> {
    return this.#book.heldSat();
  }

  /** See `SweepBook.replacedInputs`. */
  replacedInputs(): ReturnType<SweepBook['replacedInputs']> {
    return this.#book.replacedInputs();
  }

  /** Returns true if sweeping the output is postponed because it is currently uneconomical. */
  isPostponed(outpoint: Outpoint): boolean {
    return this.#planner.isPostponed(outpointKey(outpoint));
  }

  /** Stops the sweeper. After the promise resolves, the sweeper writes and broadcasts nothing more. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  get #isStopped(): boolean {
    return this.#stopping.signal.aborted;
  }

  /**
   * Returns the planner's input for a manual fee bump of `txid`. If a mempool transaction conflicts with our
   * commitment, we either fee-bump or replace that transaction, whichever is cheaper at `feeratePerKw`.
   */
  #askedRound(request: SweepRequest, estimates: FeeEstimates, txid: DisplayTxid, feeratePerKw: number): Round {
    return roundOf(this.#strategies.choose(request, estimates, { txid, feeratePerKw }), estimates);
  }

  /**
   * Repeats a manual fee bump for the channel's other commitment, at the same feerate. A light node alternates between
   * fee-bumping two conflicting commitments, because miners may have either commitment in their mempools. `key`
   * identifies the anchor that the first fee bump spent.
   *
   * Does nothing if the other commitment spends a peer's splice, since the user has seen no cost estimate for that fee
   * bump. Stops early if the sweeper receives a newer `SweepRequest`.
   */
  async #raiseOther(request: SweepRequest, key: string, feeratePerKw: number): Promise<void> {
    const due = request.bumps.find(({ bump: { anchor } }) => anchor && outpointKey(anchor.outpoint) === key);
    if (due?.other === undefined || due.other.splice?.hasPeerPart === true) return;
    const { channelIndex, other: bump } = due;
    const swapped = { ...request, bumps: request.bumps.map((each) => (each === due ? { channelIndex, bump } : each)) };
    if (this.#last?.request === request) await this.update(swapped);
    if (this.#last?.request !== swapped) return;
    try {
      this.#planner.raise(bump.ownTxid, feeratePerKw, roundOf(swapped, this.#last.estimates));
    } catch (error) {
      this.#logger.warn({ err: error, txid: bump.commitment.getId() }, 'could not fee-bump the conflicting commitment');
    }
    await this.update(swapped);
    if (this.#last?.request === swapped) await this.update(request);
  }

  async #run(): Promise<void> {
    for (let request = this.#take(); request !== undefined; request = this.#take()) {
      try {
        await this.#round(request);
      } catch (error) {
        if (this.#isStopped && error === this.#stopping.signal.reason) return;
        this.#logger.error(
          { err: error },
          'could not sweep all outputs of closed channels; retrying at the next block',
        );
      }
    }
  }

  #take(): SweepRequest | undefined {
    const request = this.#next;
    this.#next = undefined;
    return this.#isStopped ? undefined : request;
  }

  async #round(request: SweepRequest): Promise<void> {
    this.#last = undefined;
    const { height, claims, bumps, fundingBumps = [] } = request;
    this.#fundingBumper?.keepOnly(fundingBumps);
    if (claims.length + bumps.length + fundingBumps.length === 0 && this.#book.isEmpty) return this.#alarms.settle();
    const estimates = await this.#fees.estimates(height);
    if (estimates === undefined || this.#isStopped || this.#next !== undefined) return;
    const chosen = this.#strategies.choose(request, estimates);
    await inSlices(this.#planner.plan(chosen, estimates), this.#schedule, this.#stopping.signal);
    this.#last = { request, estimates };
    // Stop here if the chain backend is unavailable. The remaining steps depend on which broadcasts were rejected, and
    // without the backend that information may be outdated.
    if (!(await this.#offer(chosen, estimates))) return;
    const rejectionOf: RejectionOf = (name) => this.#broadcaster.rejectionOf(name);
    const round = roundOf(chosen, estimates);
    // The UTXOs come first, since the strategies take every rejection for the work of a conflicting transaction.
    const hasSuspect = this.#hasNewSuspect(round) || (await this.#findsWrongUtxo(round, rejectionOf));
    if (hasSuspect || this.#strategies.review(request, chosen)) this.#next ??= request;
    await freeRefused(this.#book, this.#chain, rejectionOf, round).catch((error: unknown) =>
      this.#logger.warn({ err: error }, 'the UTXOs of rejected transactions stay locked until the next round'),
    );
    await this.#fundingBumper?.pay(fundingBumps, height, estimates, () => this.#isStopped);
    this.#alarms.settle();
  }

  /** Returns true if a CPFP transaction is invalid, and none of its earlier attempts was. */
  #hasNewSuspect({ parents }: Round): boolean {
    return [...parents.keys()].some((key) => {
      const [cpfp, rejection] = [this.#book.takerOf(key), this.#broadcaster.rejectionOf(key)];
      return cpfp && rejection && failsScript(rejection.reason) && this.#planner.suspects.isFirstFailure(cpfp);
    });
  }

  async #findsWrongUtxo(round: Round, rejectionOf: RejectionOf): Promise<boolean> {
    // A split may spend unconfirmed change, which the backend need not know.
    const spendsConfirmed = (split: Sweep): boolean =>
      walletInputsOf(split).every(({ txid }) => this.#wallet?.waitingPackage(txid) === undefined);
    const rejected = this.#book
      .active()
      .filter((sweep) =>
        sweep.claimed.length > 0
          ? refusalOf(jobOfSweep(sweep, round), rejectionOf)
          : rejectionOf(sweep.txid) && spendsConfirmed(sweep),
      );
    if (this.#wallet === undefined || rejected.length === 0) return false;
    return this.#planner.suspects.verify(rejected, this.#wallet, this.#chain, round.height).catch((error: unknown) => {
      this.#logger.warn(
        { err: error },
        'could not check the UTXOs of rejected transactions: the next round asks again',
      );
      return false;
    });
  }

  /**
   * Broadcasts the unconfirmed commitments and sweeps. Returns false if the chain backend is unavailable or the sweeper
   * was stopped.
   */
  async #offer({ height, bumps }: SweepRequest, estimates: FeeEstimates): Promise<boolean> {
    const offers = await inSlices(this.#offers(bumps, height, estimates), this.#schedule, this.#stopping.signal);
    this.#watchConfirmations(height);
    const names = new Set(offers.flatMap(({ transactions }) => transactions.map(({ name }) => name)));
    this.#broadcaster.keepOnly((name) => names.has(name));
    const { split } = this.#book;
    if (split && (this.#isStopped || !(await this.#broadcaster.offer([{ name: split.txid, ...split }], height))))
      return false;
    const rejectedSince = new Map<number, number>();
    for (const { channelIndex, transactions, isUrgent } of offers) {
      if (this.#isStopped || !(await this.#broadcaster.offer(transactions, height))) return false;
      for (const rejection of transactions.flatMap(({ name }) => this.#planner.rejectionOf(name) ?? [])) {
        const sinceHeight = Math.min(rejection.sinceHeight, this.#closeRejectedSince.get(channelIndex) ?? height);
        rejectedSince.set(channelIndex, sinceHeight);
        this.#alarm(rejection, channelIndex, height - sinceHeight, isUrgent);
      }
    }
    const closing = new Set(bumps.map(({ channelIndex }) => channelIndex));
    this.#closeRejectedSince = new Map([...rejectedSince].filter(([index]) => closing.has(index)));
    return true;
  }

  /**
   * Returns all unconfirmed transactions in order of creation. The order matters because an RBF attempt may have freed
   * a UTXO that a later transaction spends. The mempool must receive the RBF attempt first.
   */
  *#offers(bumps: readonly ChannelBump[], height: number, estimates: FeeEstimates): Steps<ToOffer[]> {
    const children = new Set<string>();
    const offers: ToOffer[] = [];
    for (const { channelIndex, bump } of bumps) {
      const { commitment, isInMempool, anchor, deadline } = bump;
      const feeratePerKw = feerateOf(bump.feeSat, commitment.weight());
      const key = anchor === undefined ? '' : outpointKey(anchor.outpoint);
      const cpfp = this.#book.takerOf(key);
      if (cpfp !== undefined) children.add(cpfp.txid);
      const isHeldBack = cpfp === undefined && !goesAlone(bump, estimates);
      // If the commitment is already in the mempool, broadcast the CPFP transaction alone. The peer may have exhausted
      // the commitment's descendant limit. We would then depend on the CPFP carve-out, which does not apply to
      // packages.
      const transactions = [
        ...(isInMempool || isHeldBack ? [] : [{ name: commitment.getId(), transaction: commitment, feeratePerKw }]),
        ...(cpfp === undefined ? [] : [{ name: key, transaction: cpfp.transaction, feeratePerKw: cpfp.feeratePerKw }]),
      ];
      offers.push({ channelIndex, transactions, isUrgent: isUrgent(deadline, height) });
      yield;
    }
    for (const sweep of this.#book.active()) {
      const [first] = sweep.claimed;
      if (children.has(sweep.txid) || first === undefined) continue;
      const transactions = [{ name: first.key, transaction: sweep.transaction, feeratePerKw: sweep.feeratePerKw }];
      offers.push({ channelIndex: first.channelIndex, transactions, isUrgent: this.#planner.isUrgent(sweep.txid) });
    }
    const places = new Map(this.#book.active().map(({ claimed }, place) => [claimed[0]?.key, place]));
    const placeOf = ({ transactions }: ToOffer): number => places.get(transactions.at(-1)?.name) ?? -1;
    return offers.sort((a, b) => placeOf(a) - placeOf(b));
  }

  #watchConfirmations(height: number): void {
    for (const {
      txid,
      firstHeight,
      claimed: [first],
    } of this.#book.active()) {
      if (first === undefined || height - firstHeight < CONFIRMATION_BLOCKS) continue;
      this.#alarms.raise(
        'unconfirmed',
        first.channelIndex,
        `transaction ${txid} of a closed channel has been unconfirmed for ${height - firstHeight} blocks`,
      );
    }
  }

  #alarm(rejection: Rejection, channelIndex: number, blocks: number, isUrgent: boolean): void {
    if (blocks < (isUrgent ? URGENT_PATIENCE_BLOCKS : PATIENCE_BLOCKS) && !failsScript(rejection.reason)) return;
    const fate = rejection.kind === 'unrelayed' ? 'not been relayed' : 'been rejected';
    const message = `a closed channel's transaction has ${fate}${blocks > 0 ? ` for ${blocks} blocks` : ''}: ${rejection.reason}`;
    this.#alarms.raise('broadcast_rejected', channelIndex, message);
  }
}

/** Returns true if a commitment is worth broadcasting without a CPFP transaction. */
function goesAlone(bump: CommitmentBump, estimates: FeeEstimates): boolean {
  // If the commitment spends an unconfirmed splice, hold the commitment back while the splice is stuck. Broadcasting
  // the commitment would gain nothing, and would make the splice harder to replace.
  if (bump.splice !== undefined) return !waitsForSplice(bump) && parentFeerate(bump) >= minFeerate(estimates);
  return bump.commitment.version !== TRUC_VERSION || parentFeerate(bump) >= FLOOR_FEERATE_PER_KW;
}
