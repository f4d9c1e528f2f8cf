/** A node as a process claims a link and signs in, at a server that runs in the test. */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import type { NodeProcess } from '../../src/devnet/cluster/node-process.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { lnurlOf, startPlainWeb } from '../harness/addresses/lnurl.ts';
import { startTestCluster } from '../harness/cluster/programs.ts';

const SECRET = '3fc3645b439ce8e7f2553a69';

it('a node claims a link and signs in, with the right permissions, and keeps no trace of the links', async () => {
  const flags = ['--addresses-private-hosts', '127.0.0.1', '--log-level', 'debug'];
  const cluster = await startTestCluster(2, [{ opener: 0, accepter: 1, capacitySat: 1_000_000n }], flags);
  onTestFinished(() => cluster.stop());
  const [payer, { client, options }] = cluster.nodes as [NodeProcess, NodeProcess];
  let isSpent = false;
  const { host, requests } = await startPlainWeb(async ({ origin, searchParams }) => {
    if (searchParams.has('sig')) return { status: 'OK' };
    if (isSpent) return { status: 'ERROR', reason: 'spent' };
    const invoice = searchParams.get('pr');
    const limits = { minWithdrawable: 1_000, maxWithdrawable: 21_000 };
    if (invoice === null)
      return { tag: 'withdrawRequest', callback: `${origin}/cb`, k1: SECRET, defaultDescription: SECRET, ...limits };
    isSpent = true;
    await payer.client.pay({ invoice });
    return { status: 'OK' };
  });
  const runnel = (token: string, ...args: readonly string[]): Promise<string> =>
    promisify(execFile)(process.execPath, [programPath('runnel'), '--datadir', options.dataDir, ...args], {
      env: { ...process.env, RUNNEL_TOKEN: token },
    }).then(
      ({ stdout }) => stdout,
      (error: { code: number; stderr: string }) => `status ${error.code}: ${error.stderr}`,
    );
  const { token: claimer } = await client.createtoken({ can: ['invoice'] });
  const { token: member } = await client.createtoken({ can: ['login'] });

  const link = `LIGHTNING:${lnurlOf(`http://${host}/w/${SECRET}`).toUpperCase()}`;
  expect(await runnel(claimer, 'decode', link)).toContain('`runnel claim`');
  expect(await runnel(member, 'claim', link)).toMatch(/^status 4/);
  expect(requests).toEqual([]);
  expect(await runnel(claimer, 'claim', link)).toContain(`Received 21 sat from ${host}.`);
  expect(await runnel(claimer, 'claim', link)).toMatch(/^status 1: .*"spent"[^]*already claimed/);

  const login = `keyauth://${host}/${SECRET}?tag=login&k1=${'ab'.repeat(32)}`;
  expect(await runnel(claimer, 'login', login, '--yes')).toMatch(/^status 4/);
  const printed = await runnel(member, 'login', login, '--yes');
  expect(printed).toContain(`127.0.0.1 has accepted the key ${requests.at(-1)?.searchParams.get('key')}.\n`);

  const files = readdirSync(options.dataDir, { recursive: true, withFileTypes: true }).filter((each) => each.isFile());
  const paths = [options.logPath, ...files.map(({ parentPath, name }) => join(parentPath, name))];
  const stored = paths.map((path) => readFileSync(path, 'latin1')).join();
  expect(stored).toContain(`Withdraw link of ${host}`);
  expect(new RegExp(`${SECRET}|lnurl1`, 'i').exec(stored)?.[0]).toBeUndefined();
});
