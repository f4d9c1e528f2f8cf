import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { meshSchema } from '../../src/devnet/cluster/control/contract.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { chainKind, compilePrograms } from '../harness/cluster/programs.ts';
import { ClusterRun } from '../harness/cluster/run.ts';

const FILE = `
nodes: [{ name: hub, policy: { feePpm: 200 } }, shop]
channels:
  - [shop, hub, 300000]
  - { from: shop, to: hub, capacitySat: 0.002 btc, pushMsat: 10%, policies: { hub: { feePpm: 7 } } }
`;

let folder: string;
beforeAll(() => {
  compilePrograms();
  folder = mkdtempSync(join(tmpdir(), 'runnel-topology-'));
  writeFileSync(join(folder, 'shop.yaml'), FILE);
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function stop(run: ClusterRun): Promise<void> {
  run.child.kill('SIGTERM');
  await run.ended;
}

function start(...args: readonly string[]): ClusterRun {
  const run = new ClusterRun(folder, ['--chain', chainKind, '--json', ...args]);
  onTestFinished(() => stop(run));
  return run;
}

/** Runs `runnel cluster` with these words on the only cluster of this test, and returns what it prints. */
async function verb(line: string): Promise<string> {
  const args = [programPath('runnel'), 'cluster', ...line.split(' ')];
  return (await promisify(execFile)(process.execPath, args, { cwd: folder, env: { TMPDIR: folder } })).stdout;
}

it('refuses a wrong file by its line, before anything is started', async () => {
  writeFileSync(join(folder, 'wrong.yaml'), FILE.replace('[shop, hub', '[shop, hob'));
  const run = start('--file', 'wrong.yaml', '--keep', 'never');
  expect(await run.ended).toBe(1);
  expect(run.stderr).toContain('wrong.yaml, line 4: channels[0].to: hob is not among the nodes');
  expect(existsSync(join(folder, 'never'))).toBe(false);
});

it('changes a cluster under traffic, continues it with --keep, and starts an equal one from its file', async () => {
  const kept = ['--file', 'shop.yaml', '--keep', 'kept', '--payments', '4', '--block-interval', '0'];
  const first = start(...kept, '--traffic', '2');
  await first.saysOnStderr('Ctrl+C');
  await verb('add-node kiosk shop --capacity 0.005btc --set policy.feePpm=9 --policy shop.feeBaseMsat=2sat');
  const hub = first.report().nodes[0]?.nodeId ?? '';
  const paid = await promisify(execFile)(join(folder, 'kept/bin/kiosk'), ['keysend', hub, '1000', '--json']);
  expect(JSON.parse(paid.stdout)).toMatchObject({ status: 'succeeded' });

  await verb('add-channel hub kiosk 400000 --private --push 25%');
  await verb('remove-channel kiosk shop');
  await expect(verb('remove-channel kiosk shop')).rejects.toThrow('kiosk and shop have no open channel');
  await verb('add-node gone hub');
  await verb('remove-node gone');
  await verb('traffic 0');
  const { nodes, links, traffic } = meshSchema.parse(JSON.parse(await verb('status --json')));
  expect(nodes.map(({ name }) => name)).toEqual(['hub', 'shop', 'kiosk']);
  expect(links.map(({ a, b }) => [a, b].sort().join(' ')).sort()).toEqual(['hub kiosk', 'hub shop']);
  expect(traffic.succeeded).toBeGreaterThan(0);
  expect(existsSync(join(folder, 'kept/gone'))).toBe(false);
  await stop(first);

  const second = start(...kept);
  await second.saysOnStderr('Ctrl+C');
  expect(second.stderr).toContain('3 channels are usable, 3 of them from an earlier run');
  expect(second.report()).toMatchObject({ ok: true, payments: { length: 4 } });
  await verb('topology saved.yaml');
  await stop(second);

  const other = start('--file', 'saved.yaml', '--keep', 'kept');
  expect(await other.ended).toBe(1);
  expect(other.stderr).toContain('began with other nodes or channels: leave --file out');

  await start('--file', 'saved.yaml', '--payments', '0').saysOnStderr('Ctrl+C');
  expect(await verb('topology')).toBe(readFileSync(join(folder, 'saved.yaml'), 'utf8'));
});
