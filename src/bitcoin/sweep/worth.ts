import { claimInputWeight, claimTransactionWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { remainderSat, type Claim } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import { budgetSat, feeOf, replacementFee } from './fee-policy.ts';
import type { ChannelClaim, Sweep } from './sweep.ts';

/** A placeholder for the P2WPKH output script of a sweep. It is used to compute weights and dust limits. */
export const PAYOUT = Uint8Array.of(0, 20, ...new Uint8Array(20));

/**
 * Returns true if the claim spends a revoked output. The fee budget of such a claim is the output's whole value,
 * because we count anything that we take from the cheating peer as a gain.
 */
export function isPenalty({ witness: { kind } }: Claim): boolean {
  return kind === 'revoked_delayed' || kind === 'revoked_htlc';
}

/**
 * Returns true if the channel stays unresolved until the claimed output is spent. Always returns false for a revoked
 * output.
 */
export const holdsUpClose = ({ witness: { kind } }: Claim): boolean =>
  ['delayed', 'to_remote', 'htlc_timeout', 'htlc_success', 'htlc_transaction'].includes(kind);

/**
 * Returns true if we may spend the claim's whole value on fees. We allow this for claims that we would lose entirely
 * unless our sweep confirms in time.
 */
const isAllOrNothing = (claim: Claim): boolean => isPenalty(claim) || claim.isLastChance === true;

/**
 * Returns the maximum fee for sweeping these claims. If the fee is deducted from the claimed amount, the remainder must
 * be above the dust limit. `mayTakeAll` returns true if a claim's whole value may go to fees.
 */
export function claimsBudgetSat(claims: readonly Claim[], mayTakeAll = isAllOrNothing): Sat {
  const budget = claims.reduce((sum, claim) => sum + budgetSat(valueSat(claim), mayTakeAll(claim)), 0n);
  const max = claims.reduce((sum, claim) => sum + valueSat(claim), -dustLimit(PAYOUT));
  return budget < max || claims.some(isFundedByWallet) ? budget : max;
}

/**
 * Returns true if the wallet must pay the claim's fee. This applies to HTLC transactions. The peer's signature requires
 * the whole input amount to go to the output, so nothing is left for the fee.
 */
export const isFundedByWallet = (claim: Claim): boolean => remainderSat(claim) === 0n;

/**
 * Returns the claim's value to us. Some claims require a matching output (`pairedOutput`) in the spending transaction.
 * In an HTLC transaction, that output is ours and counts towards the value. In the close of a stream channel, that
 * output belongs to the payer and does not count.
 */
export const valueSat = (claim: Claim): Sat => (isFundedByWallet(claim) ? claim.amountSat : remainderSat(claim));

/**
 * Returns true if the claim's fee budget covers the cost of adding the claim to a batch.
 *
 * For an HTLC transaction, we ignore the cost of sweeping its output later. The fee budget is only half of the HTLC's
 * value, so the other half remains to pay for that later sweep.
 */
export function isEconomical(claim: Claim, feeratePerKw: number): boolean {
  const output = claim.pairedOutput === undefined ? 0 : outputWeight(claim.pairedOutput.script);
  return feeOf(claimInputWeight(claim) + output, feeratePerKw) < budgetSat(valueSat(claim), isAllOrNothing(claim));
}

/** Returns true if the claim's fee budget is enough to sweep the claim in a separate transaction. */
export function isWorthAlone(claim: Claim, feeratePerKw: number): boolean {
  return feeOf(claimTransactionWeight([claim], [PAYOUT]), feeratePerKw) <= claimsBudgetSat([claim]);
}

/**
 * Returns true if we should rebuild a transaction that closes stream channels, in order to collect newer payments.
 * Rebuilding is worthwhile if the payments received since we built the transaction exceed the extra fee for RBF.
 *
 * For each stream channel, the new payments equal the amount by which the payer's output has shrunk. The payer's output
 * has the same index in the transaction as the stream channel's input.
 */
export function isOutpaid({ transaction, feeSat }: Sweep, claims: readonly ChannelClaim[]): boolean {
  const addedSat = claims.reduce((sum, { claim: { pairedOutput } }, index) => {
    const before = transaction.outs[index]?.value ?? 0n;
    return pairedOutput === undefined ? sum : sum + before - pairedOutput.amountSat;
  }, 0n);
  const weight = transaction.weight();
  return addedSat > replacementFee({ feeSat, weight }, weight) - feeSat;
}
