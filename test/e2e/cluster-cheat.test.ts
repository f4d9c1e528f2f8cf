/** `scripts/cluster --tower`: a tower and nodes as processes, and a cheat that is punished while its victim is dead. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { formatSat } from '../../src/common/amounts.ts';
import { meshSchema, type Mesh } from '../../src/devnet/cluster/control/contract.ts';
import { chainKind } from '../harness/cluster/programs.ts';
import { ClusterRun, allGone, processesOf } from '../harness/cluster/run.ts';

const WAITING = { timeout: 120_000, interval: 200 };

let folder: string;
let runs: ClusterRun[];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'runnel-cheat-'));
  runs = [];
});
afterEach(async () => {
  for (const { child } of runs) child.kill('SIGTERM');
  await Promise.all(runs.map(({ ended }) => ended));
  rmSync(folder, { recursive: true, force: true });
});

function start(...args: readonly string[]): ClusterRun {
  const run = new ClusterRun(folder, ['--json', '--payments', '3', '--chain', chainKind, ...args]);
  runs.push(run);
  return run;
}

/** Calls the control server of a run, as the lines in docs/devnet/cluster.md do. */
async function ask(run: ClusterRun, path: string, body?: object): Promise<unknown> {
  const { origin, hash } = new URL(run.report().dashboard ?? '');
  const headers = { authorization: `Bearer ${hash.slice('#token='.length)}` };
  const post = {
    method: 'POST',
    body: JSON.stringify(body),
    headers: { ...headers, 'content-type': 'application/json' },
  };
  return (await fetch(`${origin}${path}`, body === undefined ? { headers } : post)).json();
}

const meshOf = async (run: ClusterRun): Promise<Mesh> => meshSchema.parse(await ask(run, '/cluster/mesh'));

describe('scripts/cluster --tower', () => {
  it('--check plays a cheat, says each step, and finds the whole channel in the wallet of the victim', async () => {
    const run = start('--tower', '--check', '--nodes', '2');
    expect(await run.ended, run.stderr).toBe(0);
    const { ok, problems, cheat } = run.report();
    expect([ok, problems]).toEqual([true, []]);
    const { cheater, victim, stolenSat, gainedSat, feesSat } = cheat!;
    expect(stolenSat).toBeGreaterThan(4_900_000n);
    // Of 10,000,000 sat only the commitment's fee and anchors are missing.
    expect(gainedSat + feesSat).toBeGreaterThan(9_990_000n);
    const steps = [
      `${cheater} keeps commitment`,
      `${cheater} pays ${victim}`,
      `${victim} is killed`,
      `it would pay ${cheater} ${formatSat(stolenSat)}`,
      "attic's penalty",
      `${victim} is back`,
    ];
    expect(run.stderr).toMatch(new RegExp(steps.join('[^]*')));
    expect(readdirSync(folder)).toEqual([]);
  });

  it('keeps its tower for the next run, which punishes amid other payments and ends', async () => {
    const state = join(folder, 'kept');
    const first = start('--tower', '--nodes', '3', '--topology', 'ring', '--keep', state);
    await first.saysOnStderr('Ctrl+C');
    first.child.kill('SIGINT');
    expect(await first.ended).toBe(0);

    const run = start('--keep', state, '--traffic', '5');
    await run.saysOnStderr('Ctrl+C');
    const connected = async () => (await meshOf(run)).tower?.watches.map((node) => node.connected);
    await expect.poll(connected, WAITING).toEqual([true, true, true]);
    const cheat = { cheater: 'bob', channel: 'carol' };
    await ask(run, '/cluster/nodes/attic/kill', {});
    expect(await ask(run, '/cluster/cheat', cheat)).toMatchObject({ message: 'attic does not run' });
    await ask(run, '/cluster/nodes/attic/restart', {});
    expect(await ask(run, '/cluster/cheat', { ...cheat, channel: 'nobody' })).toMatchObject({
      message: expect.stringContaining('nobody'),
    });
    expect(await ask(run, '/cluster/cheat', cheat)).toMatchObject({ cheat: { victim: 'carol', state: 'playing' } });
    expect(await ask(run, '/cluster/cheat', cheat)).toMatchObject({ code: 'cheat_under_way' });
    expect(await ask(run, '/cluster/nodes/carol/kill', {})).toMatchObject({ code: 'cheat_under_way' });
    await expect.poll(async () => (await meshOf(run)).cheat?.state, WAITING).not.toBe('playing');
    expect(await meshOf(run), run.stderr).toMatchObject({
      cheat: { state: 'done' },
      tower: { breaches: [{ victim: 'carol', state: 'punished' }] },
    });
    await ask(run, '/cluster/nodes/bob/restart', {});
    await expect
      .poll(() => ask(run, '/nodes/bob/v1/pending'), WAITING)
      .toMatchObject({ channels: [{ state: 'closing' }] });

    const pids = processesOf(state);
    expect(pids).toHaveLength(4);
    run.child.kill('SIGINT');
    expect(await run.ended).toBe(0);
    await allGone(pids);
  });
});
