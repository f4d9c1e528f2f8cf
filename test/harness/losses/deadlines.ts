/** Lets the deadline of an HTLC pass while blocks demand a steady feerate. */
import { expiryOf, hold } from '../crashes/flows.ts';
import { walletSat } from '../endings/books.ts';
import { isClosed } from '../endings/endings.ts';
import type { CommitmentCopy } from '../endings/revoked.ts';
import { copyOf } from '../endings/zero-fee.ts';
import { mineAbove, mineOnly, mineUntil, type Trial } from '../mesh/adversity.ts';
import { fundingSpent, pairOf, withCoins } from './attacks.ts';

/** The estimate is 10 sat/vB, and blocks take what pays 9.8. */
export const [ESTIMATE, ASKED] = [2_500, 2_450];

/** Mines until the funding output is spent or the HTLC has expired, and tells whether the spend came first. */
export async function isInTime(pair: Trial, expiry: number, asked = ASKED): Promise<boolean> {
  const { mesh } = pair;
  while (mesh.chain.height < expiry - 20) mesh.chain.mineAbove(asked);
  await mesh.everybodySees();
  while (mesh.chain.height < expiry && !fundingSpent(pair)) await mineAbove(mesh, asked);
  return fundingSpent(pair);
}

/** Mines until the accepter's channel is closed. */
export async function finish({ mesh, opener, accepter }: Trial, asked = 0): Promise<void> {
  const block = () => mineAbove(mesh, asked);
  await mineUntil(mesh, 'the channel is closed', () => isClosed(accepter, opener), block);
  await block();
}

/** The payer has its commitment mined, and its timeout as early as the scripts allow. */
export async function takeBack({ mesh }: Trial, { commitment, htlcTransactions }: CommitmentCopy): Promise<void> {
  if (commitment.version === 3) return mineOnly(mesh, [commitment, ...htlcTransactions]);
  await mineOnly(mesh, [commitment]);
  await mineOnly(mesh, htlcTransactions);
}

/** The accepter of a zero-fee channel has a balance of 400,000 sat, and holds a payment. `lean` is the payer's commitment. */
export async function withPayment(seed: string, sat = 100_000n, coins?: bigint[]) {
  const pair = await pairOf(seed, true, 400_000_000n);
  if (coins) await withCoins(pair.mesh, pair.accepter, coins);
  const before = walletSat(pair.accepter);
  const hash = await hold(pair, pair.opener, pair.accepterHolds, sat * 1_000n);
  const gainSat = () => walletSat(pair.accepter) - before - 400_000n;
  return {
    ...pair,
    pair,
    hash,
    gainSat,
    expiry: expiryOf(pair.opener, pair.accepter),
    lean: copyOf(pair.opener, pair.accepter),
  };
}
