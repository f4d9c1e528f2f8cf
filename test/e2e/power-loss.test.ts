import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitForChannels } from '../../src/devnet/cluster/open-channels.ts';
import type { ManagedProcess } from '../../src/devnet/cluster/process.ts';
import { channelBalance, takeSnapshot, type NodeSnapshot } from '../../src/devnet/cluster/snapshot.ts';
import { TRUNK_SAT, range, type Edge } from '../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';
import { expectedGains, Traffic } from '../harness/cluster/traffic.ts';
import { askedSeed, effort } from '../harness/effort.ts';

/** `RUNNEL_CASES=…` for more, `RUNNEL_SEED=…` for other moments. */
const LOSSES = effort({ usual: 3, thorough: 16 });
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
  const disk = new URL('../harness/storage/forgetful-disk.mjs', import.meta.url);
  vi.stubEnv('NODE_OPTIONS', `${process.env.NODE_OPTIONS ?? ''} --import ${disk.href}`);
  cluster = await startTestCluster(3, edges);
  [alice, bob, carol] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster?.stop();
});

const fileOf = (node: NodeProcess, name: string): string => join(node.options.dataDir, name);
const breakDisk = (node: NodeProcess): void => writeFileSync(fileOf(node, 'disk-fault'), '');
const mendDisk = (node: NodeProcess): void => rmSync(fileOf(node, 'disk-fault'));

async function losePower(nodes: readonly NodeProcess[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.kill()));
  await Promise.all(nodes.map((node) => node.restart()));
}

/** Resolves when some more payments have succeeded. */
function flow(traffic: Traffic): Promise<void> {
  const wanted = traffic.succeeded + 10;
  return waitUntil('payments flow', 60_000, () =>
    traffic.succeeded >= wanted ? undefined : `the last failure was: ${traffic.lastFailure}`,
  );
}

/** Runs `trouble` while payments flow, and then holds the nodes to all that they have answered. */
async function expectNothingLost(trouble: (traffic: Traffic) => Promise<void>): Promise<void> {
  const before = await takeSnapshot(cluster);
  const traffic = new Traffic(alice, carol, seed, { mayEndsCrash: true });
  traffic.start();
  try {
    await trouble(traffic);
    await waitForChannels(cluster, edges);
  } finally {
    await traffic.close();
  }
  await traffic.stop();
  const after = await takeSnapshot(cluster);

  const outcomes = await traffic.outcomes();
  for (const { paymentHash, invoices, isAnsweredAsPaid, isPaid } of outcomes) {
    expect(invoices, `the invoice ${paymentHash}`).toHaveLength(1);
    if (isAnsweredAsPaid) expect(isPaid, `whether ${paymentHash} has succeeded`).toBe(true);
    expect(invoices[0]?.status === 'paid', `whether ${paymentHash} has arrived`).toBe(isPaid);
  }
  const gains = after.map((node, index) => channelBalance(node) - channelBalance(before[index]!));
  expect(gains).toEqual(expectedGains(outcomes, cluster.nodes, bob));
  expect(channelsOf(after)).toEqual(channelsOf(before));
  expect(await cluster.chain.mempool()).toEqual([]);
  expect(cluster.failed).toEqual([]);
}

const channelsOf = (snapshot: readonly NodeSnapshot[]): string[] =>
  snapshot.flatMap(({ channels }) => channels.map(({ channelId }) => channelId));

describe('three nodes in a line, on disks that forget what was not synced', () => {
  it(`keep every answer, every msat and every channel through ${LOSSES} losses of power under load`, async () => {
    const random = new HashSeeded(`${seed} losses`);
    await expectNothingLost(async (traffic) => {
      for (const loss of range(0, LOSSES)) {
        await flow(traffic);
        await sleep(random.below(500));
        await losePower(loss % 2 === 0 ? cluster.nodes : [cluster.nodes[random.below(3)]!]);
      }
    });
  });

  it('lose nothing when a disk fails under load: its daemon ends with the reason, and goes on at its next start', () =>
    expectNothingLost(async (traffic) => {
      await flow(traffic);
      breakDisk(carol);
      expect(await carol.process.ended).toBe('ended with exit status 1');
      expect((cluster.failed as ManagedProcess[]).splice(0)).toEqual([carol.process]);
      const lastLine = readFileSync(carol.process.logPath, 'utf8').trimEnd().split('\n').at(-1);
      expect(lastLine).toMatch(/runnel\.db: EIO.*check the path and the disk/);
      mendDisk(carol);
      await carol.restart();
    }));

  it('lose the last number of `last-commit` with the power, which shows that these disks do forget', async () => {
    const noted = (): string => readFileSync(fileOf(alice, 'last-commit'), 'utf8');
    const before = noted();
    await alice.client.invoice({ amountMsat: 1n });
    expect(noted()).toBe(before);
    await alice.stop();
    expect(noted()).not.toBe(before);
  });
});
