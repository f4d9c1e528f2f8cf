import type { Transaction } from 'bitcoinjs-lib';
import {
  claimInputWeight,
  claimLockTime,
  claimSighash,
  claimTransaction,
  claimTransactionWeight,
  claimWitness,
  pairedOutputs,
} from '../../machines/onchain/claim-transaction.ts';
import { remainderSat, type Claim, type ClaimWitness } from '../../machines/onchain/claim.ts';
import { inputSighashes } from '../../machines/onchain/input-sighashes.ts';
import { INCREMENTAL_FEERATE_PER_KW } from '../../protocols/feerate.ts';
import { displayTxid } from '../../protocols/hex.ts';
import { maxOf, type Sat } from '../../protocols/units.ts';
import type { OutputSigner, Signer } from '../keys/signer-api.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import type { Outpoint } from '../wallet/records.ts';
import { BudgetExceededError } from './errors.ts';
import { feeOf, feerateOf, replacementFee } from './fee-policy.ts';
import { type Job, parentGapSat } from './job.ts';
import type { FundedInputs, SweepWallet } from './sweep-wallet.ts';
import { type Sweep } from './sweep.ts';

/** The weight that rounding may add, since nodes count whole virtual bytes. */
const ROUNDING_WEIGHT = 3;

/** The number of channels whose keys are cached. */
const MAX_KEYS = 100;

/** A signed transaction and the job that it does. */
export interface BuiltSweep {
  readonly transaction: Transaction;
  readonly feeSat: Sat;
}

export interface SweepBuilderOptions {
  readonly wallet: SweepWallet;
  readonly signer: Signer;
}

/** Builds and signs the transactions of jobs, within the database transaction that also records them. */
export class SweepBuilder {
  readonly #wallet: SweepWallet;
  readonly #signer: Signer;
  readonly #keys = new Map<number, OutputSigner>();

  constructor({ wallet, signer }: SweepBuilderOptions) {
    this.#wallet = wallet;
    this.#signer = signer;
  }

  /**
   * Builds the transaction of a job at a feerate, or at the least feerate that a replacement needs. The wallet must
   * have dropped the replaced transaction before.
   *
   * Throws `BudgetExceededError`; `WalletError` `insufficient_funds`; `CommitmentError` `wrong_preimage` and
   * `KeysError` `commitment_revoked` if a claim cannot be signed.
   */
  build(job: Job, feeratePerKw: number, replaced: Sweep | undefined): BuiltSweep {
    const built = job.isFunded ? this.#funded(job, feeratePerKw, replaced) : this.#paying(job, feeratePerKw, replaced);
    if (built.feeSat > job.budgetSat) throw new BudgetExceededError(built.feeSat, job.budgetSat);
    const sighashes = inputSighashes(built.transaction);
    for (const [index, { channelIndex, claim }] of job.claims.entries()) {
      const sighash = claimSighash(built.transaction, index, claim, sighashes);
      const signature = this.#sign(channelIndex, claim, sighash);
      built.transaction.setWitness(index, claimWitness(claim, signature));
    }
    if (job.isFunded) this.#wallet.signInputs(built.transaction);
    return built;
  }

  #sign(channelIndex: number, claim: Claim, sighash: Uint8Array): Uint8Array {
    const { streams } = this.#signer;
    const { witness } = claim;
    switch (witness.kind) {
      case 'stream_closing':
        return streams.signClosing(sighash, witness.payeeSalt);
      case 'stream_refund':
      case 'stream_return':
        return streams.signRefund(sighash, channelIndex);
      default:
        return signOutput(this.#keysOf(channelIndex), witness, sighash);
    }
  }

  /** Caches a channel's keys, since deriving them takes longer than signing. */
  #keysOf(channelIndex: number): OutputSigner {
    const known = this.#keys.get(channelIndex);
    if (known !== undefined) return known;
    if (this.#keys.size >= MAX_KEYS) this.#keys.clear();
    const keys = this.#signer.channel(channelIndex);
    this.#keys.set(channelIndex, keys);
    return keys;
  }

  /** Builds a transaction whose claims pay its fee. */
  #paying(job: Job, feeratePerKw: number, replaced: Sweep | undefined): BuiltSweep {
    const claims = job.claims.map(({ claim }) => claim);
    const script = this.#wallet.payoutScript();
    const paired = pairedOutputs(claims);
    const weight = claimTransactionWeight(claims, [...paired.map((output) => output.script), script]);
    const leastSat = replaced === undefined ? 0n : replacementFee(old(replaced), weight);
    const feeSat = maxOf(feeOf(weight, feeratePerKw), leastSat);
    const totalSat = claims.reduce((sum, claim) => sum + remainderSat(claim), 0n);
    const spendableSat = totalSat - dustLimit(script);
    if (feeSat > spendableSat) throw new BudgetExceededError(feeSat, spendableSat);
    return { transaction: claimTransaction(claims, [...paired, { script, amountSat: totalSat - feeSat }]), feeSat };
  }

  /** Builds a transaction whose fee the wallet pays. */
  #funded(job: Job, feeratePerKw: number, replaced: Sweep | undefined): BuiltSweep {
    const extraFeeSat = parentGapSat(job, feeratePerKw) + feeOf(ROUNDING_WEIGHT, feeratePerKw);
    const wanted = this.#addFunds(job, feeratePerKw, extraFeeSat, replaced);
    if (replaced === undefined || suffices(wanted, replaced)) return wanted;
    // BIP 125, rules 3 and 4: a replacement pays the whole earlier fee, and the relay of the new transaction.
    const relaySat = feeOf(ROUNDING_WEIGHT, INCREMENTAL_FEERATE_PER_KW);
    const byFee = this.#addFunds(job, INCREMENTAL_FEERATE_PER_KW, replaced.feeSat + relaySat, replaced);
    if (suffices(byFee, replaced)) return byFee;
    const { feeSat, weight } = old(replaced);
    const least = feerateOf(feeSat, weight) + INCREMENTAL_FEERATE_PER_KW;
    return this.#addFunds(job, least, feeOf(ROUNDING_WEIGHT, least), replaced);
  }

  #addFunds({ claims }: Job, feeratePerKw: number, extraFeeSat: Sat, replaced: Sweep | undefined): FundedInputs {
    const all = claims.map(({ claim }) => claim);
    return this.#wallet.addFunds({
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
      extraFeeSat,
      keep: replaced === undefined ? [] : coinsOf(replaced),
    });
  }
}

type ChannelWitness = Exclude<ClaimWitness, { readonly kind: `stream_${string}` }>;

function signOutput(signer: OutputSigner, witness: ChannelWitness, sighash: Uint8Array): Uint8Array {
  switch (witness.kind) {
    case 'delayed':
      return signer.signDelayedOutput(sighash, witness.perCommitmentPoint);
    case 'to_remote':
      return signer.signToRemote(sighash);
    case 'anchor':
      return signer.signAnchor(sighash);
    case 'htlc_timeout':
    case 'htlc_success':
      return signer.signRemoteCommitmentHtlc(sighash, witness.perCommitmentPoint);
    case 'htlc_transaction':
      return signer.signLocalHtlcTransaction(sighash, witness.commitmentNumber, witness.lowestUnrevoked);
    case 'revoked_delayed':
    case 'revoked_htlc':
      return signer.signRevokedOutput(sighash, witness.perCommitmentSecret);
  }
}

/** Returns the wallet's coins in a transaction. They are the inputs after the claims. */
function coinsOf({ transaction, claimed }: Sweep): Outpoint[] {
  return transaction.ins
    .slice(claimed.length)
    .map(({ hash, index }) => ({ txid: displayTxid(hash), outputIndex: index }));
}

function suffices({ feeSat, weight }: FundedInputs, replaced: Sweep): boolean {
  return feeSat >= replacementFee(old(replaced), weight);
}

function old({ feeSat, transaction }: Sweep): { feeSat: Sat; weight: number } {
  return { feeSat, weight: transaction.weight() };
}
