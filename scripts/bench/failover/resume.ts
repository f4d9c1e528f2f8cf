/** Measures how soon payments resume after the leader is killed, and after a handover. */
import { findProblems } from '../../../src/devnet/cluster/check.ts';
import { takeSnapshot } from '../../../src/devnet/cluster/snapshot.ts';
import { SteadyPayments } from '../../../src/devnet/cluster/standby/steady-payments.ts';
import { Seeded } from '../../../src/devnet/testing/seeded.ts';
import { median, table } from '../shared/figures.ts';
import { ROUNDS } from './rate.ts';
import { withSite } from './site.ts';

const GOAL_SECONDS = { 'kill -9': 10, handover: 2 };

export function measureResuming(): Promise<void> {
  return withSite({ hops: 1, standbys: 1 }, async ({ cluster, machines, peer }) => {
    const { node } = machines;
    const payments = new SteadyPayments([[peer, node]], new Seeded('resume'));
    const before = await takeSnapshot(cluster);
    const secondsOf = async (fault: () => Promise<unknown>): Promise<number> => {
      await machines.untilFollowed();
      await payments.goOn();
      const startMs = performance.now();
      await fault();
      await payments.goOn();
      return (performance.now() - startMs) / 1_000;
    };
    const seconds: Record<keyof typeof GOAL_SECONDS, number[]> = { 'kill -9': [], handover: [] };
    try {
      payments.start();
      for (let round = 0; round < ROUNDS; round++) {
        const { leader } = node;
        seconds['kill -9'].push(await secondsOf(() => leader.kill()));
        await leader.restart();
        seconds.handover.push(await secondsOf(() => node.client.handover()));
      }
      await payments.finish();
    } finally {
      payments.close();
    }
    const rows = (['kill -9', 'handover'] as const).map((name) => [
      name,
      median(seconds[name]).toFixed(2),
      seconds[name].map((value) => value.toFixed(2)).join(' '),
      String(GOAL_SECONDS[name]),
      (median(seconds[name]) / GOAL_SECONDS[name]).toFixed(2),
    ]);
    console.log(`\n${table([['payments resume after', 'seconds', 'each round', 'goal', 'ratio'], ...rows])}`);
    const problems = findProblems(before, await takeSnapshot(cluster), payments.paid);
    if (problems.length > 0) throw new Error(problems.join('\n'));
    console.log(`All ${payments.paid.length} payments arrived once, and every balance is right to the msat.`);
  });
}
