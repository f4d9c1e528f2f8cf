import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { descriptorOf } from '../../src/devnet/testing/simulated/validating-signer.ts';
import { Program } from '../harness/cli/program.ts';
import { runnelIn } from '../harness/cluster/signer.ts';

function newFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'runnel-signer-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

it('a signer opens its encrypted seed, and keeps waiting for a bitcoind that is down', async () => {
  const parent = newFolder();
  const [folder, passphrase, cookie] = [join(parent, 'signer'), join(parent, 'passphrase'), join(parent, 'cookie')];
  writeFileSync(passphrase, 'correct horse\n');
  writeFileSync(cookie, 'user:password');
  const terms = ['--network', 'regtest', '--descriptor', descriptorOf('owner'), '--words-out', join(parent, 'words')];
  const chain = ['--rpc-url', `127.0.0.1:${(await freePorts(1))[0]}`, '--rpc-cookie-file', cookie];
  const made = await runnelIn(folder, 'signer', 'init', ...terms, ...chain, '--passphrase-file', passphrase);
  expect(made).toEqual({ status: 0, said: expect.stringContaining('seed, encrypted') });

  const args = [programPath('runnel'), 'signer', 'run', '--datadir', folder];
  const signer = new Program(process.execPath, args, { env: {} });
  onTestFinished(() => void signer.child.kill('SIGKILL'));
  await signer.until(() => signer.stdout.includes('the signer is waiting for its chain backend'));
  await sleep(1_000);
  expect(signer.child.exitCode).toBeNull();
  expect(await signer.stop()).toBe(0);

  // With status 2, systemd does not try again.
  writeFileSync(passphrase, 'wrong horse\n');
  expect(await runnelIn(folder, 'signer', 'run')).toEqual({ status: 2, said: expect.stringContaining('passphrase') });
});

it.each([
  ['a passphrase', '--restore-seed'],
  ['the words', '--restore-backup'],
])('shows how to restore a signer, and not how to make a new one, if a restore lacks %s', async (_, flag) => {
  const parent = newFolder();
  const words = join(parent, 'words');
  writeFileSync(words, `${'abandon '.repeat(23)}art`);
  const terms = ['--network', 'regtest', '--descriptor', descriptorOf('owner'), flag, words];
  const { status, said } = await runnelIn(join(parent, 'signer'), 'signer', 'init', ...terms);
  expect([status, said]).toEqual([2, expect.stringContaining('--restore-seed words.txt --restore-backup')]);
  expect(said).not.toContain('--words-out');
});
