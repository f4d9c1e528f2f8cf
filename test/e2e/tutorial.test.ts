/** Follows the README, and the tutorial with the restore that goes on from it, as they are written. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, expect, it } from 'vitest';
import { ungrouped } from '../../src/common/amounts.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';
import { Reader } from '../harness/docs/reader.ts';

beforeAll(() => compilePrograms());

const satIn = (balance: string, row: string): number =>
  Number(new RegExp(`${row} +([0-9]+)`).exec(ungrouped(balance))?.[1]);

it('the README leads from a cluster to an audit, and its test mesh pays', async () => {
  const readme = readFileSync(join(repo, 'README.md'), 'utf8');
  expect(readme.trimEnd().split('\n').length).toBeLessThanOrEqual(110);
  const reader = await Reader.start();
  await reader.follow('README.md');

  mkdirSync(join(reader.folder, 'node_modules'));
  symlinkSync(repo, join(reader.folder, 'node_modules/runnel'));
  symlinkSync(join(repo, 'node_modules/ln-service'), join(reader.folder, 'node_modules/ln-service'));
  const [code = ''] = /^import \{ startMesh[^`]*/m.exec(readme) ?? [];
  // grpc-js would ask a DNS server for the service configuration of `localhost`.
  const noDns = '--import=data:text/javascript,import dns from "node:dns"; dns.promises.resolveTxt = async () => [];';
  const ran = promisify(execFile)(process.execPath, [noDns, '--input-type=module', '-e', code], { cwd: reader.folder });
  expect((await ran).stdout).toBe('true\n');
});

it('the tutorial leads to a channel and its audit, and a restore brings the money back', async () => {
  const reader = await Reader.start();
  await reader.follow('docs/start.md');
  await reader.follow('docs/operating/backup.md');

  const balances = reader.printed.filter(({ command }) => command === 'runnel balance').map(({ output }) => output);
  const [before = '', after = ''] = balances.slice(-2);
  const lostSat =
    satIn(before, 'on chain, confirmed') + satIn(before, 'channels, local') - satIn(after, 'on chain, confirmed');
  expect(satIn(before, 'channels, local')).toBe(50_000);
  expect(lostSat).toBeGreaterThan(0);
  expect(lostSat).toBeLessThan(5_000);
  const firstStart = reader.terminals.find(({ text }) => text.startsWith('Passphrase of the seed'));
  expect(firstStart?.text).not.toMatch(/seed is not new|correct horse/);
});
