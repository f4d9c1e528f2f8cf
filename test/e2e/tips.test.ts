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
});
afterAll(() => cluster?.stop());

async function received({ client }: NodeProcess): Promise<bigint> {
  const { invoices } = await client.invoices({ status: 'paid' });
  return invoices.reduce((sum, { receivedMsat = 0n }) => sum + receivedMsat, 0n);
}

/** Tips leave at the end of a minute. Kills the node, and starts it with a clock that is so many seconds before that. */
async function crashBeforeSending(node: NodeProcess, seconds: number): Promise<void> {
  const { tips } = await node.client.tips({});
  await node.process.kill();
  const nowSeconds = Math.floor(Date.now() / 1_000);
  const { group } = cluster;
  group.warpedSeconds = Math.max(group.warpedSeconds, ...tips.map(({ nextAt }) => nextAt - seconds - nowSeconds));
  await Promise.all([node.restart(), sleep(seconds * 1_000)]);
}

it('a listener who is killed while tipping pays host and app what was tipped, once', async () => {
  const [listener, host, app] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  const to = [`${host.id}:90`, `${app.id}:10`];
  for (let tip = 0; tip < TIPS; tip++) {
    await listener.client.tip({ amountMsat: TIP_MSAT, to, podcast: 'Mere Mortals', ts: tip });
    if (tip % 4 === 3) await crashBeforeSending(listener, 4);
  }
  let seconds = 4;
  await waitUntil('all tips are sent', TIMEOUT_MS, async () => {
    await sleep(1_000);
    const { tips } = await listener.client.tips({});
    // A tip that was due before the peer was back waits for a later minute.
    if (tips.length > 0) await crashBeforeSending(listener, (seconds += 2));
    return tips.length === 0 ? undefined : tips.map(({ problem = 'no problem' }) => problem).join(', ');
  });
  // Each tip is split by itself: the host's 900,000.9 msat are rounded down, and the app gets the rest.
  expect([await received(host), await received(app)]).toEqual([900_000n * BigInt(TIPS), 100_001n * BigInt(TIPS)]);
  expect(cluster.failed).toEqual([]);
});
