// @module-tag long
import { expect, it } from 'vitest';
import { MeshTower } from '../../src/devnet/testing/simulated/tower.ts';
import { walletSat } from '../harness/backup/lossy-mesh.ts';
import { mine, quiet, settled } from '../harness/endings/endings.ts';
import { commitmentsOn } from '../harness/endings/splices.ts';
import { spenderOf } from '../harness/mesh/adversity.ts';
import { restartWith } from '../harness/opening/dual.ts';
import { openOn, pendingPair, replace } from '../harness/opening/replaced.ts';
import { pays } from '../harness/opening/trio.ts';
import { stolenSat } from '../harness/towers/guarded.ts';

it("the owner's tower punishes on the first attempt of a dual funding, which has confirmed in place of the last", async () => {
  const pair = await pendingPair('tower');
  const { mesh, opener, accepter } = pair;
  const attic = await MeshTower.create(mesh, 'attic');
  await attic.watchFor(accepter);
  const [first] = await replace(pair);
  await openOn(pair, first!);
  const commitment = commitmentsOn(opener, accepter)[0]!;
  expect(await pays(mesh, opener, accepter, 300_000_000n)).toBe('succeeded');
  await settled(mesh, opener, accepter);
  await restartWith(mesh, accepter, accepter.options);
  expect(mesh.problems).toEqual([]);

  const beforeSat = walletSat(accepter);
  for (const node of mesh.nodes) node.crash();
  mesh.chain.mineOnly([commitment]);
  await mesh.everybodySees();
  await quiet(mesh);
  await mine(mesh);
  const place = commitment.outs.findIndex(({ value }) => value === stolenSat({ commitment }));
  expect([...attic.broadcasts]).toContain(spenderOf(mesh, commitment.getHash(), place)?.transaction.getId());
  accepter.start();
  await mesh.everybodySees();
  for (let blocks = 0; blocks < 3; blocks++) await mine(mesh);
  expect(walletSat(accepter) - beforeSat).toBeGreaterThan(1_390_000n);
});
