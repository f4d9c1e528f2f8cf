/** Lets the deadline of an HTLC pass while blocks demand a steady feerate. */
import { isClosed } from '../endings/endings.ts';
import type { CommitmentCopy } from '../endings/revoked.ts';
import { mineAbove, mineOnly, mineUntil, type Trial } from '../mesh/adversity.ts';
import { fundingSpent } from './attacks.ts';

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
