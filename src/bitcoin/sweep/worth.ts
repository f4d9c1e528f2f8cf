import { claimInputWeight, claimTransactionWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { remainderSat, type Claim } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import { budgetSat, feeOf, replacementFee } from './fee-policy.ts';
import type { ChannelClaim, Sweep } from './sweep.ts';

/** An example of the script to which sweeps pay (P2WPKH), for its length. */
export const PAYOUT = Uint8Array.of(0, 20, ...new Uint8Array(20));

/** Returns true if the claim spends a revoked output, in which case its whole value is a gain. */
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
 * Returns the maximum fee for these claims. Unless the wallet adds UTXOs, an output above the dust limit must remain.
 * `mayTakeAll` selects the claims whose whole value may go to fees.
 */
export function claimsBudgetSat(claims: readonly Claim[], mayTakeAll = isAllOrNothing): Sat {
  const budget = claims.reduce((sum, claim) => sum + budgetSat(valueSat(claim), mayTakeAll(claim)), 0n);
  const max = claims.reduce((sum, claim) => sum + valueSat(claim), -dustLimit(PAYOUT));
  return budget < max || claims.some(isFundedByWallet) ? budget : max;
}

/**
 * Whether the wallet must pay the claim's fee: an HTLC transaction's whole input goes into an output that the peer
 * signed.
 */
export const isFundedByWallet = (claim: Claim): boolean => remainderSat(claim) === 0n;

/**
 * Returns the claim's value to us. This includes the paired output of an HTLC transaction. When a stream channel
 * closes, the paired output belongs to the payer, so it is not included.
 */
export const valueSat = (claim: Claim): Sat => (isFundedByWallet(claim) ? claim.amountSat : remainderSat(claim));

/**
 * Returns true if the output is worth the fee that it adds to a batch. The output of an HTLC transaction needs a second
 * sweep. The budget is only half of the value, so the other half can pay for that sweep.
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
 * Stream channels may receive more payments after their sweep was built. Returns true if those payments exceed the
 * extra fee of an RBF attempt. Each payer's output has the same index as the channel's input.
 */
export function isOutpaid({ transaction, feeSat }: Sweep, claims: readonly ChannelClaim[]): boolean {
  const addedSat = claims.reduce((sum, { claim: { pairedOutput } }, index) => {
    const before = transaction.outs[index]?.value ?? 0n;
    return pairedOutput === undefined ? sum : sum + before - pairedOutput.amountSat;
  }, 0n);
  const weight = transaction.weight();
  return addedSat > replacementFee({ feeSat, weight }, weight) - feeSat;
}
