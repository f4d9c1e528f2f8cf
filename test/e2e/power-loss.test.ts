import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitForChannels } from '../../src/devnet/cluster/open-channels.ts';
import type { ManagedProcess } from '../../src/devnet/cluster/process.ts';
import { channelBalance, takeSnapshot, type NodeSnapshot } from '../../src/devnet/cluster/snapshot.ts';
import { TRUNK_SAT, range, type Edge } from '../../src/devnet/cluster/topology.ts';
import { forEachLimited, waitUntil } from '../../src/devnet/cluster/wait.ts';
import { HashSeeded } from '../../src/devnet/testing/seeded.ts';
import { ApiError } from '../../src/sdk/client/client.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';
import { askedSeed, effort } from '../harness/effort.ts';

/** `RUNNEL_CASES=…` for more, `RUNNEL_SEED=…` for other moments. */
const LOSSES = effort({ usual: 3, thorough: 16 });
const seed = askedSeed ?? '1';
const PAYERS_A_SIDE = 5;
/** A payer waits this long after a call that has failed. */
const RETRY_MS = 200;
const TIMEOUT_MS = 400_000;

const edges: readonly Edge[] = [
  { opener: 0, accepter: 1, capacitySat: TRUNK_SAT },
  { opener: 1, accepter: 2, capacitySat: TRUNK_SAT },
];

/** An invoice that its payee has answered with, and whether its payer has answered that it is paid. */
interface Sale {
  readonly payer: NodeProcess;
  readonly payee: NodeProcess;
  readonly paymentHash: string;
  readonly amountMsat: bigint;
  isAnsweredAsPaid: boolean;
}

let cluster: TestCluster;
let alice: NodeProcess;
let bob: NodeProcess;
let carol: NodeProcess;

beforeAll(async () => {
  const disk = new URL('../harness/storage/forgetful-disk.mjs', import.meta.url);
  vi.stubEnv('NODE_OPTIONS', `${process.env.NODE_OPTIONS ?? ''} --import ${disk.href}`);
  cluster = await startTestCluster(3, edges);
  [alice, bob, carol] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
}, TIMEOUT_MS);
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

/** Pays through Bob in both directions until it is stopped, and notes each answer. */
class Traffic {
  readonly sales: Sale[] = [];
  #succeeded = 0;
  #lastFailure = 'none';
  #isOver = false;
  readonly #random = new HashSeeded(`${seed} amounts`);
  readonly #payers = range(0, PAYERS_A_SIDE).flatMap(() => [this.#payOn(alice, carol), this.#payOn(carol, alice)]);

  /** Resolves when some more payments have succeeded. */
  async flows(): Promise<void> {
    const wanted = this.#succeeded + 2 * PAYERS_A_SIDE;
    await waitUntil('payments flow', 60_000, () =>
      this.#succeeded >= wanted ? undefined : `the last failure was: ${this.#lastFailure}`,
    );
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#payers);
  }

  async #payOn(payer: NodeProcess, payee: NodeProcess): Promise<void> {
    while (!this.#isOver) {
      try {
        // About half of the amounts stand in the commitments as outputs.
        const amountMsat = BigInt(1 + this.#random.below(1_000_000));
        const { invoice, paymentHash } = await payee.client.invoice({ amountMsat });
        const sale: Sale = { payer, payee, paymentHash, amountMsat, isAnsweredAsPaid: false };
        this.sales.push(sale);
        const { status, failure } = await payer.client.pay({ invoice: invoice!, timeoutSeconds: 5 });
        if (status !== 'succeeded') throw new Error(failure?.message ?? status);
        sale.isAnsweredAsPaid = true;
        this.#succeeded++;
      } catch (error) {
        this.#lastFailure = String(error);
        await sleep(RETRY_MS);
      }
    }
  }
}

/** Runs `trouble` while payments flow, and then holds the nodes to all that they have answered. */
async function expectNothingLost(trouble: (traffic: Traffic) => Promise<void>): Promise<void> {
  const before = await takeSnapshot(cluster);
  const traffic = new Traffic();
  try {
    await trouble(traffic);
    await waitForChannels(cluster, edges);
  } finally {
    await traffic.stop();
  }
  await waitUntil('no payment is in flight', 120_000, async () => {
    const left = await Promise.all(
      [alice, carol].map(async ({ client }) => (await client.payments({ status: 'inFlight', limit: 1 })).total),
    );
    return left.every((total) => total === 0) ? undefined : `${left.join(' and ')} are`;
  });
  const after = await takeSnapshot(cluster);

  const gains = new Map(cluster.nodes.map((node) => [node, 0n]));
  const gain = (node: NodeProcess, msat: bigint): unknown => gains.set(node, gains.get(node)! + msat);
  await forEachLimited(traffic.sales, 40, async ({ payer, payee, paymentHash, amountMsat, isAnsweredAsPaid }) => {
    const payment = await ifKnown(payer.client.payment({ paymentHash }));
    const { invoices = [] } = (await ifKnown(payee.client.invoices({ paymentHash }))) ?? {};
    expect(invoices, `the invoice ${paymentHash}`).toHaveLength(1);
    const isPaid = payment?.status === 'succeeded';
    if (isAnsweredAsPaid) expect(payment?.status, `the payment ${paymentHash}`).toBe('succeeded');
    expect(invoices[0]?.status === 'paid', `whether ${paymentHash} has arrived`).toBe(isPaid);
    if (!isPaid) return;
    const { feeMsat = 0n } = payment;
    gain(payer, -amountMsat - feeMsat);
    gain(bob, feeMsat);
    gain(payee, amountMsat);
  });
  expect(after.map((node, index) => channelBalance(node) - channelBalance(before[index]!))).toEqual([
    ...gains.values(),
  ]);
  expect(channelsOf(after)).toEqual(channelsOf(before));
  expect(await cluster.chain.mempool()).toEqual([]);
  expect(cluster.failed).toEqual([]);
}

const channelsOf = (snapshot: readonly NodeSnapshot[]): string[] =>
  snapshot.flatMap(({ channels }) => channels.map(({ channelId }) => channelId));

/** Resolves with undefined if the node knows no such payment or invoice. */
async function ifKnown<Answer>(answer: Promise<Answer>): Promise<Answer | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ApiError && ['payment_unknown', 'invoice_unknown'].includes(error.code)) return undefined;
    throw error;
  }
}

describe('three nodes in a line, on disks that forget what was not synced', { timeout: TIMEOUT_MS }, () => {
  it(`keep every answer, every msat and every channel through ${LOSSES} losses of power under load`, async () => {
    const random = new HashSeeded(`${seed} losses`);
    await expectNothingLost(async (traffic) => {
      for (const loss of range(0, LOSSES)) {
        await traffic.flows();
        await sleep(random.below(500));
        await losePower(loss % 2 === 0 ? cluster.nodes : [cluster.nodes[random.below(3)]!]);
      }
    });
  });

  it('lose nothing when a disk fails under load: its daemon ends with the reason, and goes on at its next start', () =>
    expectNothingLost(async (traffic) => {
      await traffic.flows();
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
