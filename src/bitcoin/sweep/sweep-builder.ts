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
  readonly book?: Pick<SweepBook, 'heldSat'>;
}

/**
 * Builds and signs sweep transactions. Each sweep is built inside the same database transaction that stores the sweep.
 */
export class SweepBuilder {
  readonly #options: SweepBuilderOptions;

  constructor(options: SweepBuilderOptions) {
    this.#options = options;
  }

  get #wallet(): SweepWallet {
    const { wallet } = this.#options;
    if (wallet === undefined) throw new TypeError('expected claims that need no wallet');
    return wallet;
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
    const kept = job.isFunded ? this.#kept(job, replaced) : undefined;
    const built = kept ? this.#avoiding(job, feeratePerKw, replaced, kept) : this.#paying(job, feeratePerKw, replaced);
    if (built.feeSat > job.budgetSat) throw new BudgetExceededError(built.feeSat, job.budgetSat);
    this.check(job, feeratePerKw, built, kept);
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
    checkKeptFunds(this.#wallet, job, { utxos, changeSat, feeratePerKw }, feeSat, kept ?? this.#kept(job));
  }

  #kept({ claims }: Job, replaced?: Sweep): KeptFunds {
    const heldSat = this.#options.book?.heldSat(replaced);
    return keptFunds(this.#wallet.reserve.enforcement(heldSat), claims[0]?.channelIndex, heldSat);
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

const spentOutputOf = ({ claim }: ChannelClaim): Payment => ({
  amountSat: claim.amountSat,
  script: scriptPubkeyOf(claim.witnessScript),
});

/** Returns a function that gives the minimum fee for replacing `replaced` with a transaction of a given weight. */
function minRbfFee(replaced: Sweep | undefined): (weight: number) => Sat {
  const old = replaced && { feeSat: replaced.feeSat, weight: replaced.transaction.weight() };
  return (weight) => (old ? replacementFee(old, weight) : 0n);
}
