/** Two daemons, each a node and the other's tower, by the commands that people type. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { programPath, type Program } from '../../src/devnet/cluster/programs.ts';
import { startTestCluster, type TestCluster } from '../harness/cluster/programs.ts';

let cluster: TestCluster;
beforeAll(async () => {
  const edges = [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }];
  cluster = await startTestCluster(2, edges, ['--tower', '--tower-listen', '127.0.0.1:0']);
});
afterAll(() => cluster?.stop());

const execute = (program: Program, { options }: NodeProcess, args: readonly string[]) =>
  promisify(execFile)(process.execPath, [programPath(program), '--datadir', options.dataDir, ...args]);

const runnel = async (node: NodeProcess, ...args: readonly string[]): Promise<string> =>
  (await execute('runnel', node, args)).stdout;

it('invites, adds, checks and shows a tower beside a node, and says when it is gone', async () => {
  const [alice, bob] = cluster.nodes as [NodeProcess, NodeProcess];
  const address = await runnel(bob, 'tower', 'invite', '--own');
  expect(await runnel(alice, 'tower', 'add', address, '--own', '--name', 'attic')).toContain('is on this machine');
  await alice.client.keysend({ nodeId: bob.id, amountMsat: 5_000n });
  expect(await runnel(alice, 'tower', 'check')).toContain('attic: passed: it signed a valid penalty');
  expect(await runnel(alice, 'overview')).toMatch(/Watched by attic, .* ago; checked /);

  await bob.kill();
  await expect(runnel(alice, 'tower', 'check')).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringContaining('attic: FAILED: nothing answers at 127.0.0.1:'),
  });
  await expect(execute('runneld', bob, ['--tower-only'])).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining('holds a node, which would not run; use --tower for both'),
  });
  await bob.restart();
  expect(await runnel(bob, 'tower', 'guests')).toMatch(/alice +[0-9a-f]{12} +own +1 .*, offline/);
});

it('sells an invitation to a guest, renews it and withdraws it', async () => {
  const [alice, bob] = cluster.nodes as [NodeProcess, NodeProcess];
  const guests = (): Promise<string> => runnel(bob, 'tower', 'guests');
  const invited = await runnel(bob, 'tower', 'invite', 'carol', '--updates', '5000', '--days', '30', '--price', '200');
  const [, invoice = ''] = invited.trim().split('\n');
  expect(await guests()).toMatch(/carol +0 +0 +0 +0 +never +200 sat not paid +waits for its payment/);
  await expect
    .poll(() => alice.client.channels(), { timeout: 60_000 })
    .toMatchObject({ channels: [{ connection: 'online' }] });
  expect(await alice.client.pay({ invoice })).toMatchObject({ status: 'succeeded', amountMsat: 200_000n });
  expect(await guests()).toMatch(/carol +0 +0 +5000 +0 +never +200 sat paid +active until /);

  const { account } = await bob.client.towerrenew({ name: 'carol' });
  expect(account?.allowances[1]).toMatchObject({ updates: 5_000, days: 30, priceMsat: 200_000n, status: 'open' });
  expect(await runnel(bob, 'tower', 'renew', 'carol', '--updates', '1')).toContain('carol has room for 5001 states');
  await expect(bob.client.towerrenew({ name: 'own' })).rejects.toThrow('is for your own nodes');
  await expect(bob.client.towerinvite({ own: true, days: 1 })).rejects.toThrow('has no quota, expiry or price');
  await bob.client.toweruninvite({ name: 'carol' });
  expect((await bob.client.invoices({ status: 'open' })).invoices).toEqual([]);
});
