import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { TRUNK_SAT, type Edge } from '../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';

const TIMEOUT_MS = 600_000;
const TIP_MSAT = 1_000_001n;
const TIPS = 12;

const edges: readonly Edge[] = [
  { opener: 0, accepter: 1, capacitySat: TRUNK_SAT },
  { opener: 1, accepter: 2, capacitySat: TRUNK_SAT },
];

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster(3, edges);
}, TIMEOUT_MS);
afterAll(() => cluster?.stop());

async function received({ client }: NodeProcess): Promise<bigint> {
  const { invoices } = await client.invoices({ status: 'paid' });
  return invoices.reduce((sum, { receivedMsat = 0n }) => sum + receivedMsat, 0n);
}

// Tips leave once a minute, so this takes minutes.
it(
  'a listener who is killed while tipping pays host and app what was tipped, once',
  async () => {
    const [listener, host, app] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
    const to = [`${host.id}:90`, `${app.id}:10`];
    for (let tip = 0; tip < TIPS; tip++) {
      await listener.client.tip({ amountMsat: TIP_MSAT, to, podcast: 'Mere Mortals', ts: tip });
      if (tip % 4 === 3) {
        await listener.process.kill();
        await listener.restart();
      }
      await sleep(5_000);
    }
    await waitUntil('all tips are sent', TIMEOUT_MS, async () => {
      const { tips } = await listener.client.tips({});
      return tips.length === 0 ? undefined : tips.map(({ problem = 'no problem' }) => problem).join(', ');
    });
    // Each tip is split by itself: the host's 900,000.9 msat are rounded down, and the app gets the rest.
    expect([await received(host), await received(app)]).toEqual([900_000n * BigInt(TIPS), 100_001n * BigInt(TIPS)]);
    expect(cluster.failed).toEqual([]);
  },
  TIMEOUT_MS,
);
