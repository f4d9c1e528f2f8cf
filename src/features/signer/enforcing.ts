/**
 * Limits what the sweeper may pay, to the fees that `max-loss.ts` counts. The sweeper's own budgets grow with the amount
 * at stake, which a thief can choose: it offers a large HTLC, reveals its preimage, and takes the HTLC back after its
 * expiry, so that the signer has paid for nothing.
 */
import { claimTransactionWeight, pairedOutputs } from '../../../machines/onchain/claim-transaction.ts';
import { maxOf, minOf, toSatFloor, type Sat } from '../../../protocols/units.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import { isUrgent } from '../../bitcoin/sweep/grouping.ts';
import type { ChannelBump, ChannelClaim, SweepRequest } from '../../bitcoin/sweep/sweeper.ts';
import { PAYOUT } from '../../bitcoin/sweep/worth.ts';
import { INPUT_WEIGHT } from '../../bitcoin/wallet/coin-selection.ts';
import type { SignerContext } from './context.ts';
import { CLAIM_SHARE, CPFP_SHARE, packageBudgetSat } from './max-loss.ts';

export class SweepLimiter {
  readonly #context: () => SignerContext;
  /** The channels whose CPFP transactions have begun. They hold UTXOs, so the wallet looks poorer to them. */
  #begun = new Set<number>();

  constructor(context: () => SignerContext) {
    this.#context = context;
  }

  /**
   * Returns only what the policy allows, and so no fee bumps of funding transactions: the signer covers no forward over
   * an unconfirmed channel.
   */
  limit({ height, claims, bumps }: SweepRequest): SweepRequest {
    // The wallet pays the fee of an HTLC transaction. All other claims pay for themselves.
    const allowed = claims.filter(({ channelIndex, claim }) => !claim.pairedOutput || this.#isAdmitted(channelIndex));
    return {
      height,
      claims: allowed.map((each) => ({ ...each, maxFeeSat: this.#maxFeeSat(each, height) })),
      bumps: this.#bumps(bumps),
    };
  }

  #maxFeeSat({ claim, payoutScript = PAYOUT }: ChannelClaim, height: number): Sat | undefined {
    const { kind } = claim.witness;
    // The thief is about to get the whole output, so any fee is better.
    if (kind === 'revoked_delayed' && isUrgent(claim.deadline, height)) return undefined;
    const scripts = [...pairedOutputs([claim]).map(({ script }) => script), payoutScript];
    const weight = claimTransactionWeight([claim], scripts);
    const { estimatePerKw } = this.#context().feerates;
    // A revoked HTLC needs no race, since the output of the thief's HTLC transaction can be punished too.
    if (!kind.startsWith('htlc_')) return feeOf(weight, estimatePerKw);
    return maxOf(feeOf(weight + 2 * INPUT_WEIGHT, estimatePerKw), claim.amountSat / CLAIM_SHARE);
  }

  #bumps(wanted: readonly ChannelBump[]): ChannelBump[] {
    const { channels, feerates, policy, ledger, reserve, wallet } = this.#context();
    const coveredSats = new Map<number, Sat>();
    for (const { incoming, outgoing, valueMsat } of wanted.length === 0 ? [] : ledger.accepted())
      for (const { channelIndex = -1 } of outgoing ? [incoming, outgoing] : [incoming])
        coveredSats.set(channelIndex, (coveredSats.get(channelIndex) ?? 0n) + toSatFloor(valueMsat));
    let spareSat = maxOf(wallet.availableForFeesSat() - reserve.enforcement().neededSat, 0n);
    const bumps = wanted.flatMap(({ channelIndex, bump }): ChannelBump[] => {
      const channel = channels.get(channelIndex);
      if (channel === undefined || !this.#isAdmitted(channelIndex)) return [];
      // The sweeper bids at most half of this amount above the estimated feerate.
      const valueAtStakeSat = minOf(bump.valueAtStakeSat, policy.maxCommitmentFeeSat);
      const packageSat = maxOf(packageBudgetSat(feerates.sizeOf(channel)) - bump.feeSat, 0n);
      const maxFeeSat = packageSat + (coveredSats.get(channelIndex) ?? 0n) / CPFP_SHARE;
      if (coveredSats.size > 0 && !coveredSats.has(channelIndex) && !this.#begun.has(channelIndex)) {
        const costSat = minOf(feeOf(bump.commitment.weight(), reserve.feeratePerKw) + valueAtStakeSat / 2n, maxFeeSat);
        if (costSat > spareSat) return [];
        spareSat -= costSat;
      }
      return [{ channelIndex, bump: { ...bump, valueAtStakeSat }, maxFeeSat }];
    });
    this.#begun = new Set(bumps.map(({ channelIndex }) => channelIndex));
    return bumps;
  }

  #isAdmitted(channelIndex: number): boolean {
    return this.#context().store.channel(channelIndex)?.isAdmitted === true;
  }
}
