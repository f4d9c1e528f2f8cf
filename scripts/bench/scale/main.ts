/** Measures the same work at one size and at ten times that size, in turns, so that a busy machine slows both alike. */
import { choosePorts, startCluster } from '../../../src/devnet/cluster/cluster.ts';
import type { NodeProcess } from '../../../src/devnet/cluster/node-process.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';
import { fillHistory } from './history.ts';
import { signingOf } from './signing.ts';

const INPUTS = 100;
const ROUNDS = 9;

const QUESTIONS: Readonly<Record<string, (node: NodeProcess) => Promise<unknown>>> = {
  payments: ({ client }) => client.payments({}),
  'payments --status succeeded': ({ client }) => client.payments({ status: 'succeeded' }),
  invoices: ({ client }) => client.invoices({}),
  'invoices --status paid': ({ client }) => client.invoices({ status: 'paid' }),
  forwards: ({ client }) => client.forwards({}),
  'forwards --status settled': ({ client }) => client.forwards({ status: 'settled' }),
  overview: ({ client }) => client.overview(),
  '/metrics': async ({ api }) => {
    const answer = await fetch(new URL('/metrics', api.url), { headers: { authorization: `Bearer ${api.token}` } });
    if (!answer.ok) throw new Error(`/metrics answered with status ${answer.status}`);
    return answer.text();
  },
};

/** Returns a row with the median times of the smaller and the larger work. */
async function compare(what: string, size: number, works: readonly (() => unknown)[]): Promise<string[]> {
  const runs = works.map((work) => ({ work, times: [] as number[] }));
  for (let round = 0; round < ROUNDS; round++) {
    for (const { work, times } of runs) {
      const began = performance.now();
      await work();
      times.push(performance.now() - began);
    }
  }
  const [smallMs = 0, largeMs = 0] = runs.map(({ times }) => percentile(times, 50));
  return [what, String(size), ...[smallMs, largeMs, largeMs / smallMs].map((figure) => figure.toFixed(1))];
}

async function giveHistory(node: NodeProcess, count: number): Promise<void> {
  process.stderr.write(`Writing a history of ${count} …\n`);
  await node.stop();
  fillHistory(node.options.dataDir, { payments: count, invoices: count, forwards: count, purchases: count });
  await node.restart();
}

/** Throws unless the node counts the whole history: an answer that misses it would be fast for no good reason. */
async function checkHistory({ client }: NodeProcess, count: number): Promise<void> {
  const { payments, invoices, forwards } = await client.overview();
  const counted = [payments.succeeded, invoices.paid, forwards.settled];
  if (counted.some((each) => each !== count))
    throw new Error(`expected ${count} payments, invoices and forwards, got ${counted.join(', ')}`);
}

const size = countArgument(process.argv[2], 10_000, 'a number of payments');
const rows = [['', '1 × is', '1 × (ms)', '10 × (ms)', 'ratio']];
rows.push(await compare('signing', INPUTS, [signingOf(INPUTS), signingOf(10 * INPUTS)]));

const state = new StateFolder(undefined);
const group = new ProcessGroup((child) => process.stderr.write(`${child.failure()}\n`));
try {
  const ports = await choosePorts(2, []);
  const settings = { nodes: 2, topology: 'line', seed: 'scale', chain: 'embedded', ports } as const;
  const { nodes } = await startCluster({ group, state, settings });
  for (const [index, node] of nodes.entries()) await giveHistory(node, size * 10 ** index);
  for (const [index, node] of nodes.entries()) await checkHistory(node, size * 10 ** index);
  for (const [what, ask] of Object.entries(QUESTIONS)) {
    const works = nodes.map((node) => () => ask(node));
    rows.push(await compare(what, size, works));
  }
  process.stdout.write(`${table(rows)}\n`);
} finally {
  await group.stop();
  state.close({ leave: false });
}
