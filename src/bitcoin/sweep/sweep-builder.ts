import type { Transaction } from 'bitcoinjs-lib';
import { TRUC_VERSION } from '../../../machines/commitment/formats.ts';
import { scriptPubkeyOf } from '../../../machines/commitment/scripts.ts';
import {
  claimInputWeight,
  claimLockTime,
  claimSighash,
  claimTransaction,
  claimTransactionWeight,
  claimVersion,
  claimWitness,
  pairedOutputs,
} from '../../../machines/onchain/claim-transaction.ts';
import { remainderSat } from '../../../machines/onchain/claim.ts';
import { inputSighashes } from '../../../machines/onchain/input-sighashes.ts';
import { displayTxid } from '../../../protocols/hex.ts';
import { maxOf, sumOf, type Sat } from '../../../protocols/units.ts';
import { formatSat } from '../../common/amounts.ts';
import type { Steps } from '../../common/runtime/slices.ts';
import { dustLimit, type Payment } from '../wallet/coin-selection.ts';
import { WalletError } from '../wallet/errors.ts';
import type { Outpoint } from '../wallet/records.ts';
import type { ClaimSigner } from './claim-signer.ts';
import { MAX_TRUC_CHILD_WEIGHT } from './enforcement.ts';
import { BudgetExceededError } from './errors.ts';
import { feeOf, replacementFee } from './fee-policy.ts';
import { displacingFeerate, type Job, parentGapSat } from './job.ts';
import { keptFunds, type KeptFunds } from './kept-funds.ts';
import { checkKeptFunds } from './spending-rules.ts';
import type { SweepBook } from './sweep-book.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import { walletInputsOf, type ChannelClaim, type Sweep } from './sweep.ts';

/** Bitcoin nodes round a transaction's size up to whole virtual bytes, which adds at most this much weight. */
const ROUNDING_WEIGHT = 3;
/** The maximum weight that Bitcoin nodes relay for a version 3 (TRUC) transaction (BIP 431, rule 4). */
const MAX_TRUC_WEIGHT = 40_000;

/** A signed sweep transaction and its fee. */
export interface BuiltSweep {
  readonly transaction: Transaction;
  readonly feeSat: Sat;
}

export interface SweepBuilderOptions {
  /** Undefined in a watchtower. A tower pays fees from the claimed outputs, and sets `payoutScript` on every claim. */
  readonly wallet: SweepWallet | undefined;
  readonly sign: ClaimSigner;
  readonly book?: Pick<SweepBook, 'heldSat' | 'version'>;
}

/** The wallet's UTXOs and their division among the channels, at one moment. Reading them visits every HTLC in flight. */
interface Funds {
  readonly bookVersion: number | undefined;
  readonly replaced: Sweep | undefined;
  /** Builds an unsigned transaction from these funds, or throws. */
  readonly draft: (job: Job, feeratePerKw: number) => BuiltSweep;
}

/** Dividing the funds among this many channels takes about as long as an attempt to build a sweep. */
const CHANNELS_PER_STEP = 32;

/**
 * Builds and signs sweep transactions. Each sweep is built inside the same database transaction that stores the sweep.
 */
export class SweepBuilder {
  readonly #options: SweepBuilderOptions;
  /**
   * The funds that did not suffice for the last attempt. A round may try many feerates for each of hundreds of sweeps, and
   * these funds refuse most of them at little cost. They may be out of date, so no sweep is ever built from them.
   */
  #short: Funds | undefined;
  #numSteps = 0;

  constructor(options: SweepBuilderOptions) {
    this.#options = options;
  }

  get #wallet(): SweepWallet {
    const { wallet } = this.#options;
    if (wallet === undefined) throw new TypeError('expected claims that need no wallet');
    return wallet;
  }

  /** Call this before each round and each manual fee bump, since the wallet may have more funds by then. */
  begin(): void {
    this.#short = undefined;
  }

  /** Yields in proportion to the work since the last call, so that a slice takes as long in a round of any size. */
  *steps(): Steps {
    for (this.#numSteps++; this.#numSteps > 0; this.#numSteps--) yield;
  }

  /**
   * Builds and signs the sweep that `job` describes. The feerate is `wantedPerKw`, or higher if RBF requires it. The
   * caller must first remove `replaced` from the wallet.
   *
   * Throws:
   * - `BudgetExceededError` if the fee exceeds the job's budget.
   * - `WalletError` `insufficient_funds` if the wallet cannot pay the fee.
   * - `CommitmentError` `wrong_preimage` or `KeysError` `commitment_revoked` if a claim cannot be signed.
   */
  build(job: Job, wantedPerKw: number, replaced: Sweep | undefined): BuiltSweep {
    const feeratePerKw = Math.max(wantedPerKw, displacingFeerate(job));
    this.#numSteps++;
    const built = job.isFunded
      ? this.#fromWallet(job, feeratePerKw, replaced)
      : withinBudget(job, this.#paying(job, feeratePerKw, replaced));
    this.#numSteps += built.transaction.ins.length;
    const sighashes = inputSighashes(built.transaction);
    for (const [index, { channelIndex, claim }] of job.claims.entries()) {
      const sighash = claimSighash(built.transaction, index, claim, sighashes);
      const signature = this.#options.sign(channelIndex, claim, sighash);
      built.transaction.setWitness(index, claimWitness(claim, signature));
    }
    if (job.isFunded) this.#wallet.signInputs(built.transaction, job.claims.map(spentOutputOf));
    return built;
  }

  /**
   * Throws `WalletError` `insufficient_funds` if the transaction would use wallet funds that are reserved for enforcing
   * HTLCs. Call this method before the transaction's wallet inputs are marked as spent.
   */
  check(job: Job, feeratePerKw: number, { transaction, feeSat }: BuiltSweep, kept?: KeptFunds): void {
    const utxos = walletInputsOf({ transaction, claimed: job.claims });
    if (utxos.length === 0) return;
    // Count only the change from wallet UTXOs. The value of the claims does not belong to the wallet yet.
    const changeSat = sumOf(utxos.map((utxo) => this.#wallet.utxoSat(utxo))) - feeSat;
    checkKeptFunds(
      this.#wallet,
      job,
      { utxos, changeSat, feeratePerKw },
      feeSat,
      kept ?? this.#keptFunds(undefined)(job),
    );
  }

  #fromWallet(job: Job, feeratePerKw: number, replaced: Sweep | undefined): BuiltSweep {
    const short = this.#short;
    if (short !== undefined && short.bookVersion === this.#options.book?.version && short.replaced === replaced)
      short.draft(job, feeratePerKw);
    this.#short = this.#funds(replaced);
    const built = this.#short.draft(job, feeratePerKw);
    this.#short = undefined;
    return built;
  }

  #funds(replaced: Sweep | undefined): Funds {
    const withUtxos = this.#wallet.snapshot();
    const keptFor = withUtxos(() => this.#keptFunds(replaced));
    const draft = (job: Job, feeratePerKw: number): BuiltSweep =>
      withUtxos(() => {
        const kept = keptFor(job);
        const built = withinBudget(job, this.#avoiding(job, feeratePerKw, replaced, kept));
        this.check(job, feeratePerKw, built, kept);
        return built;
      });
    return { bookVersion: this.#options.book?.version, replaced, draft };
  }

  #keptFunds(replaced: Sweep | undefined): (job: Job) => KeptFunds {
    const heldSat = this.#options.book?.heldSat(replaced);
    const all = this.#wallet.reserve.enforcement(heldSat);
    this.#numSteps += Math.floor((all?.shares.size ?? 0) / CHANNELS_PER_STEP);
    let last: readonly [Job['claims'], KeptFunds] | undefined;
    return ({ claims }) => {
      if (last?.[0] !== claims) last = [claims, keptFunds(all, claims[0]?.channelIndex, heldSat)];
      return last[1];
    };
  }

  /** Builds a transaction that pays its fee from the claimed outputs, without wallet inputs. */
  #paying(job: Job, feeratePerKw: number, replaced: Sweep | undefined): BuiltSweep {
    const claims = job.claims.map(({ claim }) => claim);
    const script = job.claims[0]?.payoutScript ?? this.#wallet.payoutScript();
    const paired = pairedOutputs(claims);
    const weight = claimTransactionWeight(claims, [...paired.map((output) => output.script), script]);
    const feeSat = maxOf(feeOf(weight, feeratePerKw), minRbfFee(replaced)(weight));
    const totalSat = claims.reduce((sum, claim) => sum + remainderSat(claim), 0n);
    const spendableSat = totalSat - dustLimit(script);
    if (feeSat > spendableSat) throw new BudgetExceededError(feeSat, spendableSat);
    return { transaction: claimTransaction(claims, [...paired, { script, amountSat: totalSat - feeSat }]), feeSat };
  }

  /** Like `funded`, but leaves out the suspect UTXOs if the others can pay the fee. */
  #avoiding(job: Job, feeratePerKw: number, replaced: Sweep | undefined, kept: KeptFunds): BuiltSweep {
    for (const avoid of job.suspects ?? []) {
      try {
        const built = this.#funded(job, feeratePerKw, replaced, kept, avoid);
        this.check(job, feeratePerKw, built, kept);
        if (built.feeSat <= job.budgetSat) return built;
      } catch (error) {
        if (!(error instanceof WalletError)) throw error;
      }
    }
    return this.#funded(job, feeratePerKw, replaced, kept, []);
  }

  /**
   * Builds a transaction that pays its fee from wallet UTXOs. An RBF attempt reuses the UTXO of `replaced` if that UTXO
   * covers the new fee.
   */
  #funded(
    job: Job,
    feeratePerKw: number,
    replaced: Sweep | undefined,
    kept: KeptFunds,
    avoid: readonly Outpoint[],
    keep = replaced ? walletInputsOf(replaced) : [],
  ): BuiltSweep {
    const all = job.claims.map(({ claim }) => claim);
    const funded = this.#wallet.addFunds({
      inputs: all.map((claim) => ({
        txid: displayTxid(claim.outpoint.txid),
        outputIndex: claim.outpoint.outputIndex,
        sequence: claim.sequence,
        amountSat: claim.amountSat,
        weight: claimInputWeight(claim),
      })),
      outputs: pairedOutputs(all),
      lockTime: claimLockTime(all),
      feeratePerKw,
      extraFeeSat: parentGapSat(job, feeratePerKw) + feeOf(ROUNDING_WEIGHT, feeratePerKw),
      minFeeSat: minRbfFee(replaced),
      keep,
      avoid,
      singlesSat: kept.singlesSat,
    });
    funded.transaction.version = claimVersion(all);
    const maxWeight = job.parent === undefined ? MAX_TRUC_WEIGHT : MAX_TRUC_CHILD_WEIGHT;
    // If we reused the UTXOs of `replaced` and ended up with several wallet inputs, repeat the coin selection from
    // scratch. Fewer inputs may suffice, and each extra input uses up part of the fee budget. The extra weight also
    // makes it more expensive to beat the feerate of a tiny pinning transaction.
    if (funded.utxos.length > 1 && keep.length > 0) return this.#funded(job, feeratePerKw, replaced, kept, avoid, []);
    if (funded.transaction.version !== TRUC_VERSION || funded.weight <= maxWeight) return funded;
    const message = `the fee needs ${funded.utxos.length} UTXOs, which would make the transaction too large to relay: deposit a single UTXO of ${formatSat(funded.feeSat)} or more`;
    throw new WalletError('insufficient_funds', message, { neededSat: funded.feeSat });
  }
}

function withinBudget({ budgetSat }: Job, built: BuiltSweep): BuiltSweep {
  if (built.feeSat > budgetSat) throw new BudgetExceededError(built.feeSat, budgetSat);
  return built;
}

const spentOutputOf = ({ claim }: ChannelClaim): Payment => ({
  amountSat: claim.amountSat,
  script: scriptPubkeyOf(claim.witnessScript),
});

/** Returns a function that gives the minimum fee for replacing `replaced` with a transaction of a given weight. */
function minRbfFee(replaced: Sweep | undefined): (weight: number) => Sat {
  const old = replaced && { feeSat: replaced.feeSat, weight: replaced.transaction.weight() };
  return (weight) => (old ? replacementFee(old, weight) : 0n);
}
