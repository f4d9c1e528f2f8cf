/** What `getinfo`, `doctor` and the metrics say of role and lag. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Check } from '../../../src/api/contract/doctor.ts';
import type { FailoverInfo } from '../../../src/api/contract/failover.ts';
import { ApiError } from '../../../src/api/errors.ts';
import { spendingOnce } from '../../../src/cli/spend-once.ts';
import { examineStopped } from '../../../src/daemon/doctor/examine-stopped.ts';
import { examine } from '../../../src/daemon/doctor/examine.ts';
import { failoverMetrics } from '../../../src/daemon/failover-metrics.ts';
import { Metrics } from '../../../src/daemon/metrics.ts';
import type { Client } from '../../../src/sdk/client/client.ts';
import { LEADER, PAUSED, STANDBY } from '../../harness/api/fake-daemons.ts';
import { exampleOutput, fakeNode } from '../../harness/api/fake-node.ts';
import { render } from '../../harness/cli/render.ts';

describe('getinfo', () => {
  const text = (failover: FailoverInfo): string => render('getinfo', { ...exampleOutput('getinfo'), failover });

  it('shows a leader with its standbys and its node', () => {
    expect(text(LEADER)).toMatch(/role +leader\n.*standbys +berlin-2, 4 records behind\n.*channels +2 active/s);
    expect(text({ ...LEADER, standbys: [] })).toMatch(/standbys +none/);
  });

  it('shows no counts on a daemon that does not lead', () => {
    expect(text(STANDBY)).toMatch(/role +standby\nleader +berlin-1\n.*lag +4 records, 0\.2 s/s);
    expect(text(STANDBY)).not.toMatch(/channels|peers|height|graph/);
    const loading = { ...exampleOutput('getinfo'), failover: LEADER, startup: 'starts', chainBackend: undefined };
    expect(render('getinfo', loading)).toMatch(/not up yet +starts\nAPI port/);
    expect(text(PAUSED)).toMatch(/problem +PostgreSQL is away/);
  });
});

describe('doctor', () => {
  const linesOf = (checks: Check[]): Record<string, string> =>
    Object.fromEntries(checks.map((each) => [each.name, `${each.status}: ${each.message} → ${each.advice}`]));
  const checks = (failover: FailoverInfo | undefined, codes: string[] = []): Promise<Check[]> => {
    const alarms = codes.map((code) => ({ code, message: code, advice: 'act', sinceMs: 1 }));
    const { api } = fakeNode({ getinfo: async () => ({ ...exampleOutput('getinfo'), alarms }) });
    return examine({ api, startup: async () => undefined, ...(failover && { failover: () => failover }) });
  };

  it.each<[FailoverInfo, RegExp]>([
    [LEADER, /^ok: berlin-1 leads in epoch 3, with 1 standby: berlin-2 is 4 records behind/],
    [{ ...LEADER, standbys: [] }, /^warning.*no standby/],
    [{ ...LEADER, standbys: [{ name: 'far', lagRecords: 50_000 }] }, /^warning.*far is 50000 records behind/],
    [{ ...LEADER, lagRecords: 2, lagMs: 6_000 }, /^warning.*PostgreSQL is 2 records and 6\.0 s behind/],
    [STANDBY, /^ok: berlin-2 is a standby of berlin-1, 4 records and 0\.2 s behind/],
    [{ ...STANDBY, lagMs: 60_000 }, /^warning.*60\.0 s behind/],
    [{ ...STANDBY, leader: undefined }, /^warning.*no leader/],
    [PAUSED, /^failed.*paused: PostgreSQL is away/],
    [{ ...PAUSED, role: 'refusing', problem: 'fsync is off' }, /^failed.*refuses to lead: fsync is off/],
  ])('judges %j', async (failover, expected) => {
    expect(linesOf(await checks(failover)).failover).toMatch(expected);
  });

  it('finds no fault in being a standby, but in its other alarms', async () => {
    const judged = (await checks(STANDBY)).filter(({ status }) => status !== 'skipped');
    expect(judged).toMatchObject([{ name: 'failover', status: 'ok' }]);
    expect(linesOf(await checks(STANDBY, ['log_unusable', 'storage_full'])).node).toMatch(/^failed: storage_full/);
  });

  it('judges a new leader that has not loaded the node', async () => {
    const { api } = fakeNode({ overview: () => Promise.reject(new ApiError('unavailable', 'not_leader', 'no node')) });
    const lines = linesOf(await examine({ api, startup: async () => 'starts', failover: () => LEADER }));
    expect(lines).toMatchObject({ node: expect.stringMatching(/^warning/), failover: expect.stringMatching(/^ok/) });
  });

  it('has no such check for a node on SQLite alone', async () => {
    expect(Object.keys(linesOf(await checks(undefined)))).not.toContain('failover');
  });

  it("tells the owner of an empty standby folder to bring the leader's seed", async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'runnel-standby-'));
    onTestFinished(() => rmSync(dataDir, { recursive: true }));
    const environment = {
      RUNNEL_POSTGRES_URL: 'postgres://u:secret@127.0.0.1:1/d',
      RUNNEL_CHAIN_BACKEND: 'p2p',
      RUNNEL_NETWORK: 'signet',
    };
    const lines = linesOf(await examineStopped(dataDir, environment));
    expect(lines).toMatchObject({
      node: expect.stringMatching(/copy the leader's file `seed`/),
      failover: expect.stringMatching(/^skipped.*another machine may lead/),
    });
    expect(JSON.stringify(lines)).not.toMatch(/secret|there is no node/);
  });
});

it('has metrics for role, epoch, lag and standbys', async () => {
  const metrics = new Metrics(failoverMetrics, false);
  expect((await metrics.scrape(LEADER)).text).toContain('runnel_failover_standbys 1\n');
  const { text } = await metrics.scrape(STANDBY);
  expect(text.split('\n').filter((line) => line.startsWith('runnel_'))).toEqual([
    'runnel_failover_role{role="leader"} 0',
    'runnel_failover_role{role="standby"} 1',
    'runnel_failover_role{role="paused"} 0',
    'runnel_failover_role{role="refusing"} 0',
    'runnel_failover_epoch 3',
    'runnel_failover_lag_records 4',
    'runnel_failover_lag_seconds 0.2',
    'runnel_failover_standbys 0',
  ]);
});

it.each([
  ['leadership_lost', 'payment_in_doubt'],
  ['not_leader', 'not_leader'],
])('reports a withdrawal that ends with %s as %s on the command line', async (code, reported) => {
  const withdraw = (): Promise<never> => Promise.reject(new ApiError('unavailable', code, code));
  const client = spendingOnce({ withdraw } as unknown as Client);
  await expect(client.withdraw({ address: 'any', all: true })).rejects.toMatchObject({ code: reported });
});
