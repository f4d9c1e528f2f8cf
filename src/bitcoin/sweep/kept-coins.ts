/** These rules keep the wallet's coins for deadlines. Every job of the sweeper that the wallet pays for passes them. */
import { maxOf, minOf, sumOf, type Sat } from '../../../protocols/units.ts';
import { WalletError } from '../wallet/errors.ts';
import { blocksLeft, URGENT_BLOCKS } from './fee-policy.ts';
import { followingSat, type Job, paysForObstacle } from './job.ts';
import type { Round } from './round.ts';
import type { SweepWallet } from './sweep-wallet.ts';
import { isFundedByWallet } from './worth.ts';

/**
 * Throws `WalletError` `insufficient_funds` if a job's fee would take what HTLCs may need.
 *
 * A job without a deadline leaves what the HTLCs of all other channels may need, also of those that are still open. So
 * does a commitment's child that pays more than its own deadline is worth, or pays for a peer's obstacle.
 *
 * Our commitment is of no use in a block if nothing is left for its HTLC transactions. So the HTLCs of the job's own
 * channel keep what they need, or half of the wallet.
 */
export function checkKeptCoins({ reserve }: SweepWallet, job: Job, feeratePerKw: number, feeSat: Sat): void {
  const canWait = job.deadline === undefined;
  const mustYield = canWait || (job.parent && (feeSat > job.hasteBudgetSat || paysForObstacle(job, feeratePerKw)));
  const othersSat = mustYield ? reserve.htlcNeedSat(job.claims[0]?.channelIndex) : 0n;
  const ownSat = canWait ? maxOf(reserve.htlcNeedSat() - othersSat, 0n) : followingSat(job, feeratePerKw);
  if (othersSat + ownSat === 0n) return;
  const availableSat = reserve.availableSat();
  const neededSat = feeSat + othersSat + minOf(ownSat, availableSat / 2n);
  if (neededSat <= availableSat) return;
  const message = `the fee and the claims of the HTLCs in flight need ${feeSat + othersSat + ownSat} sat in confirmed coins, and the wallet has ${availableSat} sat: deposit more`;
  throw new WalletError('insufficient_funds', message, { neededSat, availableSat });
}

/**
 * Tells whether a job without a deadline must leave the wallet alone. It must while the free coins are less than what
 * urgent jobs have at stake: fees that it has offered are lost to them, since a replacement has to pay those too.
 */
export function mustWait(wallet: SweepWallet, job: Job, { claims, parents, height }: Round): boolean {
  if (!job.isFunded || job.deadline !== undefined) return false;
  const stakes = [...claims].map(([key, { claim }]) => {
    const left = blocksLeft({ deadline: claim.deadline, height }) ?? Infinity;
    // A claim that is long overdue must not hold up the others for ever.
    if (Math.abs(left) > URGENT_BLOCKS) return 0n;
    return parents.get(key)?.valueAtStakeSat ?? (isFundedByWallet(claim) ? claim.amountSat : 0n);
  });
  const stakeSat = sumOf(stakes);
  return stakeSat > 0n && wallet.balance().confirmedSat < stakeSat;
}
