// @module-tag long
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { systemdUnit } from '../../../src/cli/local/service.ts';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { descriptorOf } from '../../../src/devnet/testing/simulated/validating-signer.ts';
import { dataDir, makeFolder, run, runnel, stop } from '../../harness/cli/in-process.ts';
import { compilePrograms } from '../../harness/cluster/programs.ts';

const hasSystemd = spawnSync('systemd-analyze', ['--version']).status === 0;

describe('the systemd unit', () => {
  beforeEach(makeFolder);
  afterEach(stop);

  it('quotes paths, and escapes what systemd would replace', () => {
    const unit = systemdUnit({
      node: '/opt/node 24/bin/node',
      daemon: '/srv/50%/$x/runneld.js',
      dataDir: '/srv/my "node"',
      user: 'runnel',
    });
    expect(unit).toContain(
      String.raw`ExecStart="/opt/node 24/bin/node" "/srv/50%%/$$x/runneld.js" --datadir "/srv/my \"node\""`,
    );
    expect(unit).toContain(String.raw`ReadWritePaths="/srv/my \"node\""`);
    expect(unit).toContain(String.raw`RequiresMountsFor="/srv/my \"node\""`);
  });

  it('leaves the home folders readable, where the cookie of bitcoind may be', () => {
    const unit = systemdUnit({ node: '/usr/bin/node', daemon: '/opt/runneld.js', dataDir: '/srv/node', user: 'alice' });
    expect(unit).toContain('ProtectSystem=strict');
    expect(unit).not.toContain('ProtectHome');
  });

  it.each(['runnel', undefined])('asks only the daemon to stop, not its systemd-notify: user %s', (user) => {
    expect(systemdUnit({ node: '/n', daemon: '/d', dataDir: '/f', user })).toContain('\nKillMode=mixed\n');
  });

  it.skipIf(!hasSystemd).each([
    ['runnel', false],
    [undefined, false],
    ['runnel', true],
    [undefined, true],
  ] as const)('is right for systemd-analyze, as the user %s, for a signer: %s', { tags: 'extra' }, (user, isSigner) => {
    const folder = join(dataDir, 'my programs, 100%');
    mkdirSync(folder);
    symlinkSync(process.execPath, join(folder, 'node'));
    const file = join(dataDir, 'runnel.service');
    writeFileSync(
      file,
      systemdUnit({ node: join(folder, 'node'), daemon: join(folder, 'x.js'), dataDir, user, isSigner }),
    );
    const manager = user === undefined ? ['--user'] : [];
    const environment = { ...process.env, XDG_RUNTIME_DIR: dataDir };
    const checked = spawnSync('systemd-analyze', [...manager, '--man=no', 'verify', file], { env: environment });
    expect([checked.status, checked.stderr.toString(), checked.stdout.toString()]).toEqual([0, '', '']);
  });
});

describe.runIf(process.platform === 'linux')('runnel service --signer', () => {
  const folder = (): string => join(dataDir, '.runnel-signer');
  const unitFile = (): string => join(dataDir, '.config/systemd/user/runnel-signer.service');

  async function makeSigner(): Promise<void> {
    const terms = [
      '--network',
      'regtest',
      '--descriptor',
      descriptorOf('owner'),
      '--words-out',
      join(dataDir, 'words'),
    ];
    const made = await run(['signer', 'init', ...terms], { environment: { RUNNEL_PASSPHRASE: 'correct horse' } });
    expect(made).toMatchObject({ status: 0 });
  }

  async function install(): Promise<string[]> {
    const { stdout } = await runnel('service', '--signer', '--user', '--install', '--json');
    const { file, next } = JSON.parse(stdout) as { file: string; next: string[] };
    expect(file).toBe(unitFile());
    return next;
  }

  beforeAll(compilePrograms);
  beforeEach(() => {
    makeFolder();
    vi.stubEnv('HOME', dataDir);
  });
  afterEach(async () => {
    vi.unstubAllEnvs();
    await stop();
  });

  it("installs a unit for the signer's own program and folder, and says what is left to do", async () => {
    await makeSigner();
    expect(await install()).toEqual([
      expect.stringMatching(/passphrase_file = .*signer\.toml/),
      'systemctl --user daemon-reload',
      'systemctl --user enable --now runnel-signer',
      expect.stringContaining('enable-linger'),
      expect.stringContaining('-u runnel-signer'),
    ]);
    expect(readFileSync(unitFile(), 'utf8').split('\n')).toEqual(
      expect.arrayContaining([
        // The signer does not notify systemd, which would otherwise kill it after a timeout.
        'Type=exec',
        `ExecStart=${process.execPath} ${programPath('signer')} --datadir ${folder()}`,
        'Restart=on-failure',
        'RestartPreventExitStatus=2',
        'LimitCORE=0',
      ]),
    );

    appendFileSync(join(folder(), 'signer.toml'), 'passphrase_file = "passphrase"\n');
    onTestFinished(lockDataFolder(folder()).release);
    expect((await install()).slice(0, 2)).toEqual([
      expect.stringContaining(`kill ${process.pid} `),
      'systemctl --user daemon-reload',
    ]);
  });

  it('writes no unit where there is no signer', async () => {
    expect(await runnel('service', '--signer', '--user', '--install')).toMatchObject({
      status: 1,
      stderr: expect.stringContaining(`there is no signer in ${folder()}`),
    });
    expect(existsSync(unitFile())).toBe(false);
  });

  it("makes no node's unit for a signer's folder", async () => {
    await makeSigner();
    expect(await runnel('service', '--datadir', folder())).toEqual({
      status: 2,
      stdout: '',
      stderr: expect.stringContaining('add --signer'),
    });
  });
});
