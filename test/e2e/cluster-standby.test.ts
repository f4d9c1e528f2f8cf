/** `scripts/cluster --standby` as a user steers it. `.ci/run` has its `--check`. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { ClusterRun } from '../harness/cluster/run.ts';
import { hasPostgres } from '../harness/postgres/postgres.ts';

const PATIENCE = { timeout: 60_000, interval: 500 };

describe('a cluster with a standby', () => {
  // PostgreSQL runs as another user under root, who must be able to reach its folder.
  const environment = { TMPDIR: tmpdir() };
  let folder: string;
  beforeAll(() => {
    compilePrograms();
    folder = mkdtempSync(join(tmpdir(), 'runnel-standby-'));
  });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it('says how to get PostgreSQL, and why an option does not fit', async () => {
    const without = new ClusterRun(folder, ['--standby'], { RUNNEL_POSTGRES_BIN: folder });
    const kept = new ClusterRun(folder, ['--standby', '--keep', 'mesh']);
    expect([await without.ended, await kept.ended]).toEqual([1, 1]);
    expect(without.stderr).toContain('there is no PostgreSQL here');
    expect(kept.stderr).toContain('--standby does not work with --keep, since');
  });

  it.skipIf(!hasPostgres)(
    'hands over and fails over by the commands that it prints, and refuses those that a standby rules out',
    async () => {
      const run = new ClusterRun(folder, ['--standby', '--nodes', '2', '--payments', '1', '--no-open'], environment);
      try {
        await run.saysOnStderr('Ctrl+C stops');
        const [, commands = ''] = /PATH=(\S+):\$PATH/.exec(run.stderr) ?? [];
        const call = (line: string): Promise<string> => {
          const [name = '', ...args] = line.split(' ');
          return new Promise((resolve) => execFile(join(commands, name), args, (_, out, err) => resolve(out + err)));
        };
        const hinted = (line: string): Promise<string> => {
          expect(run.stderr).toContain(line);
          return call(line);
        };
        const roleOf = async (name: string): Promise<unknown> =>
          (JSON.parse(await call(`${name} getinfo --json`)) as { failover: { role: string } }).failover.role;

        expect(await hinted('alice handover')).toContain('alice2 leads now');
        const confirmedSat = async (): Promise<bigint> => {
          const { onchain } = JSON.parse(await call('alice2 balance --json')) as {
            onchain: Record<string, string>;
          };
          return BigInt(onchain.confirmedSat!);
        };
        await expect.poll(confirmedSat, PATIENCE).toBeGreaterThan(0n);
        const beforeSat = await confirmedSat();
        await call('alice cluster faucet alice 100000');
        await expect.poll(confirmedSat, PATIENCE).toBe(beforeSat + 100_000n);
        expect(await call('alice cluster kill alice2')).toContain('is killed');
        await expect.poll(() => roleOf('alice'), PATIENCE).toBe('leader');
        expect(await call('alice cluster restart alice2')).toContain('is up');
        expect(await hinted('alice cluster kill alice')).toContain('is killed');
        await expect.poll(() => roleOf('alice2'), PATIENCE).toBe('leader');
        await expect.poll(() => call('bob cluster status'), PATIENCE).toMatch(/alice +up/);
        await hinted('alice cluster restart alice');
        expect(await roleOf('alice')).toBe('standby');

        for (const command of ['snapshot', 'warp 2 weeks', 'cut alice bob', 'remove-node alice', 'lesson payment'])
          expect(await call(`bob cluster ${command}`)).toContain('a cluster with a standby cannot do that, since');
      } finally {
        run.child.kill('SIGINT');
      }
      expect(await run.ended).toBe(0);
    },
  );
});
