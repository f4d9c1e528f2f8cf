/** A channel between two daemons is resized by the commands that people type. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { runCommandLine } from '../../src/cli/main.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';

const ADDRESS = 'bcrt1qw508d6qejxtdg4y5r3zarvary0c5xw7kygt080';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }]);
});
afterAll(() => cluster?.stop());

/** Runs a verb, and returns all that it prints. */
async function runnel({ options: { dataDir } }: NodeProcess, ...args: string[]): Promise<string> {
  let printed = '';
  const out = (text: string | Uint8Array): void => void (printed += String(text));
  await runCommandLine(args, { environment: { RUNNEL_DIR: dataDir }, out, err: out });
  return printed;
}

const shows = (node: NodeProcess, verb: string, text: RegExp | string): Promise<void> =>
  expect.poll(() => runnel(node, verb)).toMatch(text);
const txidIn = (printed: string): string => /^txid +(\w+)/m.exec(printed)?.[1] ?? printed;
const isInMempool = (txid: string): Promise<void> =>
  expect.poll(() => cluster.chain.rpc.call('getrawmempool', [])).toContain(txid);

async function metricsOf({ api: { url, token } }: NodeProcess): Promise<string> {
  return (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text();
}

it('a customer tops a channel up, and the shop takes its earnings out, while payments go on', async () => {
  const [customer, shop] = cluster.nodes as [NodeProcess, NodeProcess];
  const pay = async (sat: string): Promise<void> =>
    expect(await runnel(customer, 'keysend', shop.id, sat)).toMatch(/status +succeeded/);
  const [{ shortChannelId: firstId = '' } = {}] = (await customer.client.channels()).channels;

  const first = txidIn(await runnel(customer, 'splice', 'in', firstId, '500000', '--feerate', '2sat/vB'));
  await pay('200000');
  await shows(shop, 'channels', 'normal (splice +500\u202f000 sat, 0/3)');
  expect(await metricsOf(shop)).toContain('runnel_splices_pending{state="unconfirmed"} 1');
  const second = txidIn(await runnel(customer, 'bumpfee', first.slice(0, 8), '--feerate', '5sat/vB'));
  await shows(shop, 'pending', new RegExp(`${first} +2.0 sat/vB.*\n +${second} +5.0 sat/vB`));
  await isInMempool(second);

  await customer.process.kill();
  await cluster.chain.mine(3);
  await shows(shop, 'pending', 'waits for the peer to lock it too; the peer is offline');
  await customer.restart();
  await shows(customer, 'channels', /normal +online +1\u202f500\u202f000 sat/);
  // The customer has this much only by the splice.
  await pay('700000');
  expect(await runnel(shop, 'channel', firstId, '--verbose')).toMatch(
    new RegExp(`previous funding outputs.*\n.*\n +${firstId} +1\u202f000\u202f000 sat`),
  );

  await shows(shop, 'channels', /normal +online +1\u202f500\u202f000 sat +1\u202f400\u202f000 sat /);
  expect(await runnel(shop, 'splice', 'out', firstId, '1400000')).toMatch(
    /at most 1\u202f38\d\u202f\d{3} sat can be spliced out/,
  );
  const waiting = runnel(shop, 'splice', 'out', firstId, '1000000', ADDRESS, '--wait');
  await shows(customer, 'channels', /normal \(splice -1\u202f000\u202f\d{3} sat, 0\/3\)/);
  await pay('1000');
  await isInMempool((await shop.client.channel({ channel: firstId })).splice?.txid ?? '');
  await cluster.chain.mine(3);
  expect(await waiting).toMatch(/normal +online +499\u202f\d{3} sat /);
  expect(await metricsOf(shop)).toContain('runnel_splices_locked 2');
  await pay('1000');
  expect(cluster.failed).toEqual([]);
});
