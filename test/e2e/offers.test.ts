/** Offers and payouts go between nodes that are processes, by the verbs that people type. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCommandLine } from '../../src/cli/main.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { waitForGossip } from '../../src/devnet/cluster/open-channels.ts';
import { TRUNK_SAT, type Edge } from '../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';

const TIMEOUT_MS = 300_000;

const edges: readonly Edge[] = [
  { opener: 0, accepter: 1, capacitySat: TRUNK_SAT },
  { opener: 1, accepter: 2, capacitySat: TRUNK_SAT },
];

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster(3, edges);
});
afterAll(() => cluster?.stop());

/** Runs a verb, and returns all that it prints. */
async function runnel({ options: { dataDir } }: NodeProcess, ...args: string[]): Promise<string> {
  let printed = '';
  const out = (text: string | Uint8Array): void => void (printed += String(text));
  await runCommandLine(args, { environment: { RUNNEL_DIR: dataDir }, out, err: out });
  return printed;
}

const codeIn = (printed: string): string => /ln[oir]1\w+/.exec(printed)?.[0] ?? '';

it('a shop that hides is paid by one code before and after a kill, and pays a customer back', async () => {
  const [customer, , shop] = cluster.nodes as [NodeProcess, NodeProcess, NodeProcess];
  const offer = codeIn(await runnel(shop, 'offer', '100000', 'coffee', '--max-quantity', '3', '--blinded'));
  const order = ['pay', offer, '--quantity', '2', '--note', 'with milk', '--idempotency-key', 'order-1'];
  expect(await runnel(customer, ...order)).toMatch(/status +succeeded/);
  await Promise.all([shop.process.kill(), customer.process.kill()]);
  await Promise.all([shop.restart(), customer.restart()]);
  await waitUntil('the channels are usable', TIMEOUT_MS, async () => {
    const infos = await Promise.all([shop, customer].map(({ client }) => client.getinfo()));
    return infos.every(({ numActiveChannels }) => numActiveChannels === 1) ? undefined : 'one is not';
  });
  // A kill loses the gossip of the last second, and the shop's blinded paths need its peer's policy.
  await waitForGossip(cluster, edges);
  expect(await runnel(customer, ...order)).toContain('nothing was sent now');
  const invoice = codeIn(await runnel(customer, 'fetchinvoice', offer));
  expect(await runnel(customer, 'pay', invoice)).toMatch(/status +succeeded/);
  expect(await runnel(shop, 'invoices', '--offer', offer)).toContain('with milk');
  expect(await runnel(shop, 'disableoffer', offer)).toMatch(/uses +2\nreceived +300\u202f000 sat\n/);
  expect(await runnel(customer, 'pay', offer)).toContain('no longer available');

  const request = codeIn(await runnel(shop, 'payout', '1000.001', 'cold coffee'));
  expect(await runnel(customer, 'sendinvoice', request)).toMatch(/received +1\u202f000.001 sat/);
  expect(await runnel(customer, 'sendinvoice', request)).toContain('Nothing was received now');
  expect(cluster.failed).toEqual([]);
});
