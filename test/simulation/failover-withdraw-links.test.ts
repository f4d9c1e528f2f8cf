/** Wallets claim withdraw links from a node on several machines, whose leader is lost meanwhile. */
// @module-tag long
import { afterEach, expect, it } from 'vitest';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { nodeApi } from '../../src/features/all/node.ts';
import { Machines } from '../harness/failover/machines.ts';
import { secretOf, SERVED_AT } from '../harness/lnurl/withdraw-links.ts';
import { balanceOf } from '../harness/offers/offer-mesh.ts';

const amountMsat = 100_000n;
let site: Machines;

afterEach(() => site.end());

const give = (uses: number) =>
  site.mesh.outcome(site.leader!.api.createwithdrawlink({ amountMsat, uses, servedAt: SERVED_AT }));

async function claim(link: { link: string }, payee: MeshNode): Promise<() => Promise<unknown>> {
  const { invoice } = await site.mesh.outcome(nodeApi(payee.node).invoice({ amountMsat }));
  return () => site.leader!.api.paywithdrawlink({ secret: secretOf(link), invoice });
}

it.each(['before the append', 'before the answer', 'before the release'] as const)(
  'pays exactly its uses when the leader and its disk are lost %s',
  async (moment) => {
    site = await Machines.create(`links ${moment}`);
    const { mesh } = site;
    const [, bob] = mesh.nodes as [MeshNode, MeshNode];
    for (const passed of [0, 1, 2]) {
      const [leader, before, link] = [site.leader!, balanceOf(bob), await give(2)];
      const claims = [];
      while (claims.length < 6) claims.push(await claim(link, bob));
      let left = passed;
      leader.onMoment = (now) => (now === moment && left-- === 0 ? leader.kill({ losesDisk: true }) : undefined);
      for (const each of claims.slice(0, 3)) each().catch(() => {});
      await mesh.until('the leader is killed', () => !leader.isAlive);
      await site.untilLeader(leader);
      await mesh.runFor(5_000);
      for (const each of claims.toReversed()) await mesh.outcome(each().catch(() => {}));
      await mesh.runFor(5_000);
      expect(balanceOf(bob) - before).toBe(2n * amountMsat);
      const { links } = await mesh.outcome(site.leader!.api.withdrawlinks({ link: link.linkId }));
      expect(links).toMatchObject([{ status: 'used', paid: 2, inFlight: 0 }]);
      leader.start();
      await site.untilWitnessed();
    }
  },
);

it('does not pay again from an older log, before or after the peer has proved the data loss', async () => {
  site = await Machines.create('links in an old log');
  const { mesh, log } = site;
  const [, bob, carol] = mesh.nodes as [MeshNode, MeshNode, MeshNode];
  const [leader, link] = [site.leader!, await give(1)];
  const backup = log.backup();
  await mesh.outcome((await claim(link, bob))());
  await mesh.runFor(5_000);
  bob.crash();
  for (const machine of site.all) machine.kill({ losesDisk: true });
  log.restore(backup, { isCopyOfFiles: true });
  mesh.allowsHardship = true;
  leader.start();
  await site.untilLeader();
  await mesh.runFor(5_000);
  const again = await claim(link, carol);
  await expect(mesh.outcome(again())).rejects.toThrow('recovering from an outage');
  bob.start();
  await mesh.runFor(120_000);
  await expect(mesh.outcome(again())).rejects.toThrow('no longer works');
});
