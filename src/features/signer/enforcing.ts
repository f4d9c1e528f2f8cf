/**
 * Limits what the sweeper may pay from the wallet. A thief can offer a large HTLC, reveal its preimage, and take the
 * HTLC back after its expiry, so that the signer has paid a CPFP transaction for nothing.
 */
import { maxOf, minOf } from '../../../protocols/units.ts';
import { feeOf } from '../../bitcoin/sweep/fee-policy.ts';
import type { ChannelBump, SweepRequest } from '../../bitcoin/sweep/sweeper.ts';
import type { SignerContext } from './context.ts';

/** Returns a function that reduces each request for the sweeper to what the policy allows. */
export function sweepLimiter(context: () => SignerContext): (request: SweepRequest) => SweepRequest {
  /** The channels whose CPFP transactions have begun. They hold UTXOs, so the wallet looks poorer to them. */
  let begun = new Set<number>();
  return (request) => {
    const { store, rules, policy, ledger, reserve, wallet } = context();
    if (!rules.applies('close_fees')) return request;
    const isAdmitted = (channelIndex: number): boolean => store.channel(channelIndex)?.isAdmitted === true;
    const forwarding = new Set(
      ledger.accepted().flatMap(({ incoming, outgoing }) => [incoming.channelIndex, outgoing?.channelIndex]),
    );
    let spareSat = maxOf(wallet.availableForFeesSat() - reserve.enforcement().neededSat, 0n);
    const bumps = request.bumps.flatMap(({ channelIndex, bump }): ChannelBump[] => {
      if (!isAdmitted(channelIndex)) return [];
      // The sweeper bids at most half of this amount above the estimated feerate.
      const valueAtStakeSat = minOf(bump.valueAtStakeSat, policy.maxCommitmentFeeSat);
      if (forwarding.size > 0 && !forwarding.has(channelIndex) && !begun.has(channelIndex)) {
        const costSat = feeOf(bump.commitment.weight(), reserve.feeratePerKw) + valueAtStakeSat / 2n;
        if (costSat > spareSat) return [];
        spareSat -= costSat;
      }
      return [{ channelIndex, bump: { ...bump, valueAtStakeSat } }];
    });
    begun = new Set(bumps.map(({ channelIndex }) => channelIndex));
    // The wallet pays the fee of an HTLC transaction. All other claims pay for themselves.
    const claims = request.claims.filter(({ channelIndex, claim }) => !claim.pairedOutput || isAdmitted(channelIndex));
    return { ...request, claims, bumps };
  };
}
