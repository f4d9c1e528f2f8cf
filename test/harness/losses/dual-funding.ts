/** Sets up the attacks on a node that adds money to its peer's channel. */
import { expect } from 'vitest';
import type { Sat } from '../../../protocols/units.ts';
import { COIN_SAT, COINS_PER_NODE } from '../../../src/devnet/testing/simulated/mesh.ts';
import type { MeshNode } from '../../../src/devnet/testing/simulated/node.ts';
import { withParents } from '../../../src/lightning/channels/splicing/own-utxos.ts';
import { channelOf, isClosed, quiet, tell } from '../endings/endings.ts';
import { mineAbove, mineUntil } from '../mesh/adversity.ts';
import { attemptsAt, restartWith, type DualPair } from '../opening/dual.ts';
import { confirmedSat, meshOf } from './attacks.ts';

export const WALLET_SAT: Sat = COIN_SAT * BigInt(COINS_PER_NODE);

/** The accepter adds so much to the opener's channels, or to those of any peer. */
export async function contributingPair(
  seed: string,
  addedSat: Sat,
  { zeroFee = false, isUnknownPeer = false } = {},
): Promise<DualPair> {
  const policyOf = () => ({ toSelfDelay: 6, minimumDepth: 3, irrevocableDepth: 8 });
  const mesh = await meshOf(seed, ['opener', 'accepter'], { zeroFee, policyOf });
  const [opener, accepter] = mesh.nodes as [MeshNode, MeshNode];
  const amountsSat = new Map([[isUnknownPeer ? 'any' : opener.nodeId, addedSat]]);
  await restartWith(mesh, opener, { dualFunding: true });
  await restartWith(mesh, accepter, { dualFunding: true, contributions: { amountsSat } });
  await mesh.outcome(mesh.connect(opener, accepter));
  return { mesh, opener, accepter };
}

export async function mineEmpty({ mesh }: DualPair, count: number): Promise<void> {
  for (let blocks = 0; blocks < count; blocks++) mesh.chain.mineOnly([]);
  await mesh.everybodySees();
  await quiet(mesh);
}

/** Mines until the channel is closed, and returns what the accepter's wallet has lost. */
export async function lostAtTheEnd({ mesh, opener, accepter }: DualPair): Promise<Sat> {
  await mineUntil(mesh, 'the channel is over', () => isClosed(accepter, opener));
  await mineAbove(mesh);
  return WALLET_SAT - confirmedSat(accepter);
}

/** The opener replaces the funding by one in which it brings `moreSat` more, out of its change. */
export async function replaceWithMore(pair: DualPair, moreSat: Sat): Promise<void> {
  const { mesh, opener, accepter } = pair;
  const { contribution: old } = channelOf(opener, accepter).data.openingAttempts!.at(-1)!;
  const [first, ...others] = old.outputs.toSorted((a, b) => Number(b.amountSat - a.amountSat));
  const outputs = [{ ...first!, amountSat: first!.amountSat - moreSat - 1_000n }, ...others];
  const { wallet, options } = opener.node;
  const part = await mesh.outcome(
    withParents({ ...old, amountSat: old.amountSat + moreSat, outputs }, wallet, options.chain),
  );
  await tell(mesh, opener, accepter, { type: 'splice', ...part, feeratePerKw: 1_300, locktime: 0 });
  await mesh.runFor(5_000);
  expect(attemptsAt(accepter, opener)).toHaveLength(2);
}
