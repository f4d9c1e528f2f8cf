import { claimInputWeight, claimTransactionWeight, outputWeight } from '../../../machines/onchain/claim-transaction.ts';
import { remainderSat, type Claim } from '../../../machines/onchain/claim.ts';
import type { Sat } from '../../../protocols/units.ts';
import { dustLimit } from '../wallet/coin-selection.ts';
import { budgetSat, feeOf, replacementFee } from './fee-policy.ts';
import type { ChannelClaim, Sweep } from './sweep.ts';

/** An example of the script to which sweeps pay (P2WPKH), for its length. */
export const PAYOUT = Uint8Array.of(0, 20, ...new Uint8Array(20));

/** Whether the claim takes from a peer that cheated. All of it is then a gain. */
export function isPenalty({ witness: { kind } }: Claim): boolean {
  return kind === 'revoked_delayed' || kind === 'revoked_htlc';
}

/** Whether a channel that was closed honestly cannot end before somebody has taken the claim's output. */
export const holdsUpClose = ({ witness: { kind } }: Claim): boolean =>
  ['delayed', 'to_remote', 'htlc_timeout', 'htlc_success', 'htlc_transaction'].includes(kind);

/** Whether all that the claim brings may be paid in fees: without the transaction, nothing of it is ours. */
const isAllOrNothing = (claim: Claim): boolean => isPenalty(claim) || claim.isLastChance === true;

/**
 * Returns the most that a transaction may pay for these claims. Unless the wallet adds coins, an output above dust must
 * be left. `mayTakeAll` says for which claims all of the value may be paid.
 */
export function claimsBudgetSat(claims: readonly Claim[], mayTakeAll = isAllOrNothing): Sat {
  const budget = claims.reduce((sum, claim) => sum + budgetSat(valueSat(claim), mayTakeAll(claim)), 0n);
  const most = claims.reduce((sum, claim) => sum + valueSat(claim), -dustLimit(PAYOUT));
  return budget < most || claims.some(isFundedByWallet) ? budget : most;
}

/** Whether the wallet must pay the claim's fee: an HTLC transaction's whole input goes into an output that the peer signed. */
export const isFundedByWallet = (claim: Claim): boolean => remainderSat(claim) === 0n;

/** Returns what the claim brings us. The output of an HTLC transaction is ours too, and that of a stream is the payer's. */
export const valueSat = (claim: Claim): Sat => (isFundedByWallet(claim) ? claim.amountSat : remainderSat(claim));

/**
 * Whether taking the output is worth its part of the fee. The output of an HTLC transaction must be swept in turn
 * before it is ours. The budget, which is half of the value, leaves room for that.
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
 * Whether stream channels were paid more since the transaction was made, and that is worth the fee of a replacement. The
 * output of each channel's payer has the index of its claim.
 */
export function isOutpaid({ transaction, feeSat }: Sweep, claims: readonly ChannelClaim[]): boolean {
  const addedSat = claims.reduce((sum, { claim: { pairedOutput } }, index) => {
    const before = transaction.outs[index]?.value ?? 0n;
    return pairedOutput === undefined ? sum : sum + before - pairedOutput.amountSat;
  }, 0n);
  const weight = transaction.weight();
  return addedSat > replacementFee({ feeSat, weight }, weight) - feeSat;
}
