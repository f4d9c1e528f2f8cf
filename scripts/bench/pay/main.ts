/** A program pays an app through three nodes in a line, and measures the time to the first byte of each answer. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { choosePorts, startCluster } from '../../../src/devnet/cluster/cluster.ts';
import { openChannels, waitForChannels, waitForGossip } from '../../../src/devnet/cluster/open-channels.ts';
import { ProcessGroup } from '../../../src/devnet/cluster/process.ts';
import { StateFolder } from '../../../src/devnet/cluster/state.ts';
import { payer } from '../../../src/sdk/pay/payer.ts';
import { paywall } from '../../../src/sdk/paywall/paywall.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile } from '../shared/figures.ts';

const PAYMENTS = 20;
const CAPACITY_SAT = 1_000_000n;
const EDGES = [
  { opener: 0, accepter: 1, capacitySat: CAPACITY_SAT },
  { opener: 1, accepter: 2, capacitySat: CAPACITY_SAT },
];

/** Gets an answer as often as is said, and prints how long its first byte took. */
async function measure(what: string, count: number, get: () => Promise<Response>): Promise<void> {
  const times: number[] = [];
  for (let number = 0; number < count; number++) {
    const began = performance.now();
    const answer = await get();
    await answer.body?.getReader().read();
    if (!answer.ok) throw new Error(`the app answered with status ${answer.status}`);
    times.push(performance.now() - began);
  }
  const [median, high] = [50, 99].map((rank) => percentile(times, rank).toFixed(1));
  process.stdout.write(`first byte ${what}: median ${median} ms, p99 ${high} ms, of ${count}\n`);
}

const requests = countArgument(process.argv[2], 100, 'a number of requests');
const state = new StateFolder(undefined);
const group = new ProcessGroup((child) => process.stderr.write(`${child.failure()}\n`));
try {
  const ports = await choosePorts(3, []);
  const settings = { nodes: 3, topology: 'line', seed: 'pay', chain: 'embedded', ports } as const;
  const cluster = await startCluster({ group, state, settings });
  await openChannels(cluster, EDGES);
  await waitForChannels(cluster, EDGES);
  await waitForGossip(cluster, EDGES);
  const [buyer, , seller] = cluster.nodes;
  if (buyer === undefined || seller === undefined) throw new Error('expected three nodes');

  const wall = paywall({ node: seller.api.url, token: seller.api.token, folder: join(state.path, 'paywall') });
  const app = createServer(wall.http({ msat: 1_000n }, (_, response) => void response.end('42')));
  await new Promise<void>((resolve) => app.listen(0, '127.0.0.1', resolve));
  const url = `http://127.0.0.1:${(app.address() as AddressInfo).port}/`;
  const node = { node: buyer.api.url, token: buyer.api.token };

  // Without `creditSat`, each payment buys one answer.
  const each = payer(node);
  await measure('with a payment', PAYMENTS, () => each.fetch(url));
  await each.close();
  const ahead = payer({ ...node, creditSat: BigInt(requests) + 1n });
  await ahead.fetch(url);
  await measure('on credit', requests, () => ahead.fetch(url));
  await ahead.close();
  app.closeAllConnections();
  app.close();
  await wall.close();
} finally {
  await group.stop();
  state.close({ leave: false });
}
