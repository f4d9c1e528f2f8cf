/** Two nodes as processes, over libp2p: one pays the other through a stream channel, by the commands that people type. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { fundWallets, waitForChain } from '../../src/devnet/cluster/funding.ts';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { waitUntil } from '../../src/devnet/cluster/wait.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster(2, [], ['--stream-min-depth', '2']);
});
afterAll(() => cluster?.stop());

async function runnel({ options }: NodeProcess, ...args: readonly string[]): Promise<string> {
  const program = programPath('runnel');
  const { stdout } = await promisify(execFile)(process.execPath, [program, '--datadir', options.dataDir, ...args]);
  return stdout;
}

const totalOf = async ({ client }: NodeProcess): Promise<bigint | undefined> =>
  (await client.streams({ all: true })).streams[0]?.paidMsat;

/** Waits until the nodes have found each other again, and both say the same. */
const agree = (payer: NodeProcess, payee: NodeProcess): Promise<void> =>
  waitUntil('payer and payee know the same total', 60_000, async () => {
    const { peers } = await payer.client.peers();
    const [paidMsat, receivedMsat] = [await totalOf(payer), await totalOf(payee)];
    const isConnected = peers.some(({ nodeId, connected }) => nodeId === payee.id && connected);
    return isConnected && paidMsat === receivedMsat ? undefined : `${paidMsat} and ${receivedMsat} msat`;
  });

it('a stream channel between two daemons opens, pays and closes, although each is killed in between', async () => {
  const [payer, payee] = cluster.nodes as [NodeProcess, NodeProcess];
  await fundWallets(cluster, [{ node: payer, amountSat: 100_000n }]);
  await payer.client.connect({ nodeId: payee.id, address: payee.address });
  expect(await runnel(payer, 'stream', 'open', payee.id, '50000')).toContain(payee.id.slice(0, 20));
  expect(await payee.client.streamterms({})).toMatchObject({ confirmations: 2 });
  await cluster.chain.mine(2);
  await waitForChain(cluster);
  await waitUntil('the payee has taken the channel', 30_000, async () =>
    (await payee.client.streams()).streams[0]?.state === 'open' ? undefined : 'none is open',
  );
  const channel = (await payer.client.streams()).streams[0]?.channel ?? '';
  expect(await runnel(payer, 'stream', 'pay', channel.slice(0, 16), '10000', '--message', 'track 7')).toBe(
    'paid 10\u202f000 sat; 10\u202f000 sat in total, 39\u202f646 sat left\n',
  );

  for (const victim of [payer, payee]) {
    let answeredMsat = 0n;
    const payments = Array.from({ length: 300 }, () =>
      payer.client.paystream({ channel, amountMsat: 1_001n }).then(
        ({ totalMsat }) => void (answeredMsat = totalMsat > answeredMsat ? totalMsat : answeredMsat),
        () => {},
      ),
    );
    await Promise.race(payments);
    await victim.process.kill();
    await victim.restart();
    await agree(payer, payee);
    expect(await totalOf(payee)).toBeGreaterThanOrEqual(answeredMsat);
    expect(((await totalOf(payee)) ?? 0n) % 1_001n).toBe(10_000_000n % 1_001n);
  }

  const paidMsat = await totalOf(payee);
  expect(await runnel(payer, 'stream', 'close', channel)).toContain('closes the channel, and takes 10');
  expect(await payee.client.streams()).toMatchObject({ streams: [{ state: 'closing', paidMsat }] });
  expect(cluster.failed).toEqual([]);
});
