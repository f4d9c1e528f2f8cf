// @module-tag long
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { systemdUnit } from '../../../src/cli/local/service.ts';
import { dataDir, makeFolder, stop } from '../../harness/cli/in-process.ts';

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

  it.skipIf(!hasSystemd).each(['runnel', undefined])(
    'is right for systemd-analyze, as the user %s',
    { tags: 'extra' },
    (user) => {
      const folder = join(dataDir, 'my programs, 100%');
      mkdirSync(folder);
      symlinkSync(process.execPath, join(folder, 'node'));
      const file = join(dataDir, 'runnel.service');
      writeFileSync(file, systemdUnit({ node: join(folder, 'node'), daemon: join(folder, 'x.js'), dataDir, user }));
      const manager = user === undefined ? ['--user'] : [];
      const environment = { ...process.env, XDG_RUNTIME_DIR: dataDir };
      const checked = spawnSync('systemd-analyze', [...manager, '--man=no', 'verify', file], { env: environment });
      expect([checked.status, checked.stderr.toString(), checked.stdout.toString()]).toEqual([0, '', '']);
    },
  );
});
