/** A dual funding that is replaced, and whose attempts a test gives to the miners as it likes. */
import type { Transaction } from 'bitcoinjs-lib';
import { onTestFinished } from 'vitest';
import { apiOfNode } from '../api/api-of.ts';
import { quiet, usable } from '../endings/endings.ts';
import { attemptsAt, dualPair, openDual, type DualPair } from './dual.ts';

export const ADDED_SAT = 400_000n;
/** So much leaves the opener no change, so a replacement lowers its contribution. */
export const WHOLE_COIN_SAT = 2_999_200n;

/** Returns two nodes that have signed their first attempt. */
export async function pendingPair(seed: string, openerSat = 1_000_000n, accepterSat = ADDED_SAT): Promise<DualPair> {
  const pair = await dualPair(seed, accepterSat > 0n ? accepterSat : undefined);
  onTestFinished(() => pair.mesh.end());
  await openDual(pair, openerSat);
  return pair;
}

/** The opener replaces the funding. Returns all attempts. */
export async function replace({ mesh, opener, accepter }: DualPair, feeratePerKw = 1_500): Promise<Transaction[]> {
  const txid = attemptsAt(opener, accepter).at(-1)!.getId();
  await mesh.outcome(apiOfNode(opener.node).bumpfee({ txid, feeratePerKw }));
  await quiet(mesh);
  return attemptsAt(opener, accepter);
}

/** A block takes this attempt, and the channel becomes ready on it. */
export async function openOn({ mesh }: DualPair, attempt: Transaction): Promise<void> {
  mesh.chain.mineOnly([attempt]);
  await mesh.mine(2);
  await usable(mesh);
}
