import { claimInputWeight, claimTransactionWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { remainderSat, type Claim } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import { budgetSat, feeOf, replacementFee } from './fee-policy.ts';
import type { ChannelClaim, Sweep } from './sweep.ts';

/** A placeholder for the P2WPKH output script of a sweep. It is used to compute weights and dust limits. */
export const PAYOUT = Uint8Array.of(0, 20, ...new Uint8Array(20));

/** Returns true if the claim spends a revoked output. We count the whole value of such an output as a gain. */
export function isPenalty({ witness: { kind } }: Claim): boolean {
  return kind === 'revoked_delayed' || kind === 'revoked_htlc';
}

/**
 * Returns true if the channel stays unresolved until the claim's output is spent. Applies only to closes without a
 * breach.
 */
export const holdsUpClose = ({ witness: { kind } }: Claim): boolean =>
  ['delayed', 'to_remote', 'htlc_timeout', 'htlc_success', 'htlc_transaction'].includes(kind);

/** Returns true if the claim's whole value may go to fees, because we would otherwise lose all of it. */
const isAllOrNothing = (claim: Claim): boolean => isPenalty(claim) || claim.isLastChance === true;

/**
 * Returns the maximum fee for these claims. If the fee comes out of the claims themselves, it must leave enough for an
 * output above the dust limit. `mayTakeAll` returns true if a claim's whole value may go to fees.
 */
export function claimsBudgetSat(claims: readonly Claim[], mayTakeAll = isAllOrNothing): Sat {
  const budget = claims.reduce((sum, claim) => sum + budgetSat(valueSat(claim), mayTakeAll(claim)), 0n);
  const max = claims.reduce((sum, claim) => sum + valueSat(claim), -dustLimit(PAYOUT));
  return budget < max || claims.some(isFundedByWallet) ? budget : max;
}

/**
 * Returns true if the wallet must pay the claim's fee. This applies to HTLC transactions: the peer's signature commits
 * to an output of the full input amount, which leaves nothing for the fee.
 */
export const isFundedByWallet = (claim: Claim): boolean => remainderSat(claim) === 0n;

/**
 * Returns the claim's value to us. For an HTLC transaction, the value includes `pairedOutput`. For the close of a
 * stream channel, the value excludes `pairedOutput`, because that output belongs to the payer.
 */
export const valueSat = (claim: Claim): Sat => (isFundedByWallet(claim) ? claim.amountSat : remainderSat(claim));

/**
 * Returns true if the claim's budget covers the fee that the claim adds to a batch. An HTLC transaction needs a second
 * sweep later, which we can ignore here. Its budget is only half of the HTLC's value, so the other half remains to pay
 * for the second sweep.
 */
export function isEconomical(claim: Claim, feeratePerKw: number): boolean {
  const output = claim.pairedOutput === undefined ? 0 : outputWeight(claim.pairedOutput.script);
  return feeOf(claimInputWeight(claim) + output, feeratePerKw) < budgetSat(valueSat(claim), isAllOrNothing(claim));
}

/** Whether the claim is worth a transaction of its own. */
export function isWorthAlone(claim: Claim, feeratePerKw: number): boolean {
  return feeOf(claimTransactionWeight([claim], [PAYOUT]), feeratePerKw) <= claimsBudgetSat([claim]);
}

/**
 * Returns true if the sweep is worth replacing because its stream channels have received more payments since it was
 * built. The new payments must exceed the extra fee of an RBF attempt. We measure them by how much each payer's output
 * has shrunk. That output has the same index as the channel's input.
 */
export function isOutpaid({ transaction, feeSat }: Sweep, claims: readonly ChannelClaim[]): boolean {
  const addedSat = claims.reduce((sum, { claim: { pairedOutput } }, index) => {
    const before = transaction.outs[index]?.value ?? 0n;
    return pairedOutput === undefined ? sum : sum + before - pairedOutput.amountSat;
  }, 0n);
  const weight = transaction.weight();
  return addedSat > replacementFee({ feeSat, weight }, weight) - feeSat;
}
