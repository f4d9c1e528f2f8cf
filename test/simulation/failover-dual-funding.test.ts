/** The leader and its disk are lost at each write of a dual-funded opening, whose channel has zero-fee commitments. */
// @module-tag long
import { describe, expect, it } from 'vitest';
import { formatOf } from '../../machines/channel/opening/channel-type.ts';
import type { MeshNode } from '../../src/devnet/testing/simulated/node.ts';
import { apiOfNode } from '../harness/api/api-of.ts';
import { Machines, type Moment } from '../harness/failover/machines.ts';
import { reservedAt, restartWith } from '../harness/opening/dual.ts';

const MOMENTS: readonly Moment[] = ['before the append', 'before the release'];
const OPTIONS: MeshNode['options'] = {
  opensZeroFee: true,
  dualFunding: true,
  contributions: { amountsSat: new Map([['any', 300_000n]]) },
};

/** Returns whether the channel has opened, or undefined if the opening has fewer writes. */
async function opensDespiteLoss(opener: string, moment: Moment, write: number): Promise<boolean | undefined> {
  const site = await Machines.create(`dual ${moment}`, 2, (each) => (each.optionsOf = () => OPTIONS));
  try {
    const { mesh } = site;
    const [leader, bob] = [site.leader!, mesh.named('bob')];
    await restartWith(mesh, bob, OPTIONS);
    await mesh.runFor(10_000);
    let writes = 0;
    leader.onMoment = (now) => (now === moment && ++writes === write ? leader.kill({ losesDisk: true }) : undefined);
    const [from, to] = opener === 'bob' ? [bob, leader.program] : [leader.program, bob];
    const request = { nodeId: to.nodeId, amountSat: 1_000_000n, feeratePerKw: 1_000, private: true };
    // The call ends with the leader or with the connection.
    apiOfNode(from.node)
      .open(request)
      .catch(() => {});
    await mesh.runFor(5_000);
    if (leader.isAlive) return undefined;
    const { program: alice } = await site.untilLeader(leader);
    leader.start();
    await mesh.runFor(60_000);
    await mesh.mine(6);
    await mesh.runFor(60_000);
    const opened = [...alice.node.channels.all()].filter(({ data, isUsable }) => data.dualFunding && isUsable);
    for (const { data } of opened) expect([formatOf(data), data.fundingSatoshis]).toEqual(['zero_fee', 1_300_000n]);
    site.startTraffic();
    await site.paymentsGoOn();
    expect(await site.faults(2 + opened.length), `write ${write}`).toEqual([]);
    expect([reservedAt(alice), reservedAt(bob)], `write ${write}`).toEqual([0, 0]);
    return opened.length === 1;
  } finally {
    site.end();
  }
}

describe.each(['alice', 'bob'])('a dual funding that %s begins', (opener) => {
  it.each(MOMENTS)('opens on the standby or frees all coins, if the leader is lost %s', async (moment) => {
    const outcomes: boolean[] = [];
    for (let write = 1; ; write++) {
      const isOpen = await opensDespiteLoss(opener, moment, write);
      if (isOpen === undefined) break;
      outcomes.push(isOpen);
    }
    expect([outcomes[0], outcomes.at(-1)]).toEqual([false, true]);
  });
});
