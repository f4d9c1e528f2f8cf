import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitForChannels } from '../../src/devnet/cluster/open-channels.ts';
import { channelBalance, takeSnapshot } from '../../src/devnet/cluster/snapshot.ts';
import { TRUNK_SAT, range, type Edge } from '../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';
import { expectedGains, Traffic } from '../harness/cluster/traffic.ts';
import { askedSeed, effort } from '../harness/effort.ts';

/** `RUNNEL_CASES=…` for more, `RUNNEL_SEED=…` for other moments. */
const KILLS = effort({ usual: 4, thorough: 20 });
const seed = askedSeed ?? '1';

const edges: readonly Edge[] = [
  { opener: 0, accepter: 1, capacitySat: TRUNK_SAT },
  { opener: 1, accepter: 2, capacitySat: TRUNK_SAT },
];

let cluster: TestCluster;
let alice: NodeProcess;
let bob: NodeProcess;
let carol: NodeProcess;

beforeAll(async () => {
  cluster = await startTestCluster(3, edges);
  [alice, bob, carol] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
});
afterAll(() => cluster?.stop());

describe('a forwarding node that is killed while payments flow through it', () => {
  it(`and restarted, ${KILLS} times over: each payment ends alike on both ends, no msat is lost, no channel closes`, async ({
    annotate,
  }) => {
    const before = await takeSnapshot(cluster);
    const height = await cluster.chain.height();
    const random = new HashSeeded(`${seed} kills`);
    const traffic = new Traffic(alice, carol, seed);
    traffic.start();
    let caught = 0;
    for (const kill of range(0, KILLS)) {
      // Every fourth kill or so comes while the channels are still being reestablished after the one before.
      if (kill === 0 || random.below(4) > 0) await flow(traffic, kill);
      await sleep(random.below(400));
      caught += traffic.inFlight;
      await bob.process.kill();
      await bob.restart();
    }
    await waitForChannels(cluster, edges);
    await traffic.stop();
    const after = await takeSnapshot(cluster);

    const outcomes = await traffic.outcomes();
    const paid = outcomes.filter(({ isPaid }) => isPaid);
    await annotate(
      `${outcomes.length} payments tried, ${paid.length} arrived; ${KILLS} kills caught ${caught} in flight`,
    );
    expect(caught).toBeGreaterThan(KILLS);
    expect(outcomes.filter(({ isPaid, isReceived }) => isPaid !== isReceived)).toEqual([]);
    expect(paid.length).toBeGreaterThan(KILLS);

    // What each gained in its channels, to the msat.
    const gains = after.map((node, index) => channelBalance(node) - channelBalance(before[index]!));
    expect(gains).toEqual(expectedGains(outcomes, cluster.nodes, bob));

    const channelsOf = (snapshot: typeof after): string[] =>
      snapshot.flatMap(({ channels }) => channels.map(({ channelId }) => channelId));
    expect(channelsOf(after)).toEqual(channelsOf(before));
    expect(await cluster.chain.mempool()).toEqual([]);
    expect(await cluster.chain.height()).toBe(height);
    expect(cluster.failed).toEqual([]);
  });
});

async function flow(traffic: Traffic, kill: number): Promise<void> {
  const before = traffic.succeeded;
  await waitUntil(`payments flow before kill ${kill + 1}`, 60_000, async () => {
    if (traffic.succeeded > before + 5) return undefined;
    const { channels } = await bob.client.channels({});
    const states = channels.map(({ connection, stateValue }) => `${connection} ${JSON.stringify(stateValue)}`);
    return `${traffic.succeeded - before} arrived. Bob's channels: ${states.join(', ')}. Last failure: ${traffic.lastFailure}`;
  });
}
