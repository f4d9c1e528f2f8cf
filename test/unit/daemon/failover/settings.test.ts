import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { loadConfig } from '../../../../src/daemon/config/config.ts';
import { saveUrl } from '../../../../src/daemon/failover/move-node.ts';

const URL = 'postgres://runnel:$&"secret@db.example/runnel';

function folderWith(text: string): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'runnel-settings-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  writeFileSync(join(dataDir, 'runneld.toml'), text);
  return dataDir;
}

describe('the URL in runneld.toml', () => {
  it.each([
    'alias = "shop" # mine',
    '\ufeffalias = "shop" # mine\r\n[postgres]\r\nurl = "postgres://old"\r\nname = "a"\r\n\r\n[chain]\r\nrpc_url = "http://127.0.0.1:1"\r\n',
    'alias = "shop" # mine\n[postgres]',
  ])('is written and removed, and all else stays: %j', (text) => {
    const dataDir = folderWith(text);
    const before = loadConfig({ dataDir }).config;
    for (const url of [URL, undefined]) {
      expect(saveUrl(dataDir, url)).toBe(true);
      expect(loadConfig({ dataDir }).config).toEqual({ ...before, postgres: { ...before.postgres, url } });
    }
    expect(readFileSync(join(dataDir, 'runneld.toml'), 'utf8')).toContain('# mine');
  });

  it('is left to the owner if the table has another form', () => {
    const text = 'postgres = { url = "postgres://old" }\n';
    const dataDir = folderWith(text);
    expect([saveUrl(dataDir, URL), saveUrl(dataDir, undefined)]).toEqual([false, false]);
    expect(readFileSync(join(dataDir, 'runneld.toml'), 'utf8')).toBe(text);
  });
});

describe('postgres.url', () => {
  const load = (environment: Record<string, string>) => () =>
    loadConfig({ dataDir: folderWith(''), environment: { RUNNEL_POSTGRES_URL: URL, ...environment } });

  it('must be a URL, and a wrong one is not shown', () => {
    expect(load({ RUNNEL_POSTGRES_URL: 'host=db password=secret' })).toThrow(
      /expected a URL such as .*, got something else$/,
    );
  });

  it('excludes a tower in the same daemon', () => {
    expect(load({ RUNNEL_TOWER: 'on' })).toThrow('--tower-only');
  });

  it("must be on this machine in Tor's strict mode", () => {
    expect(load({ RUNNEL_TOR_MODE: 'strict' })).toThrow(/^postgres.url: .* got "db.example"$/);
    for (const url of ['postgres://127.0.0.1/a', 'postgres:///a?host=/run/postgresql'])
      expect(load({ RUNNEL_TOR_MODE: 'strict', RUNNEL_POSTGRES_URL: url })).not.toThrow();
  });
});
