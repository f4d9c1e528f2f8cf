/** Runs the verbs of `runnel cluster` against a control server with fake nodes. */
// @module-tag long
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { runCommandLine } from '../../../../src/cli/main.ts';
import { registerCluster } from '../../../../src/devnet/cluster/control/registry.ts';
import { rig, startRig, stopRig } from '../../../harness/cluster/control-server.ts';

let folder: string;

async function runnel(...args: string[]): Promise<{ status: number; out: string; err: string }> {
  const printed = { out: '', err: '' };
  const status = await runCommandLine(args, {
    environment: {},
    out: (text) => void (printed.out += String(text)),
    err: (text) => void (printed.err += text),
  });
  return { status, ...printed };
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'verbs-'));
  // No other cluster of this machine is found there.
  vi.stubEnv('TMPDIR', folder);
  await startRig();
});

afterEach(async () => {
  vi.unstubAllEnvs();
  await stopRig();
  rmSync(folder, { recursive: true });
});

describe('runnel cluster <verb>', () => {
  it('finds the only cluster by a file that others cannot read, as long as it runs', async () => {
    const unregister = registerCluster(join(folder, 'one'), rig.server.link);
    expect(readdirSync(folder).map((name) => statSync(join(folder, name)).mode & 0o777)).toEqual([0o600]);
    expect(await runnel('cluster', 'kill', 'bob')).toEqual({ status: 0, out: 'bob is killed.\n', err: '' });
    const { out } = await runnel('cluster', 'status', '--json');
    expect(JSON.parse(out)).toMatchObject({ nodes: [{ state: 'up' }, { name: 'bob', state: 'down' }] });
    expect((await runnel('__complete', 'cluster', 'restart', 'b')).out).toBe('bob\tdown\n');
    unregister();
    expect(await runnel('cluster', 'status')).toMatchObject({
      status: 3,
      err: expect.stringContaining('no cluster is running'),
    });
  });

  it("asks which of two is meant, and takes a folder, a node's folder or a link", async () => {
    for (const name of ['one', 'one2']) registerCluster(join(folder, name), rig.server.link);
    const { status, err } = await runnel('cluster', 'status');
    expect(status).toBe(2);
    expect(err).toContain(`--cluster ${join(folder, 'one2')}`);
    expect((await runnel('cluster', 'status', '--cluster', join(folder, 'one'))).status).toBe(0);
    expect((await runnel('--datadir', join(folder, 'one', 'alice'), 'cluster', 'status')).status).toBe(0);
    expect((await runnel('cluster', 'status', '--cluster', rig.server.link)).status).toBe(0);
    const stale = rig.server.link.replace(rig.server.token, '0'.repeat(64));
    expect((await runnel('cluster', 'status', '--cluster', stale)).status).toBe(4);
  });

  it.for([
    [['mine', 'many'], 2, 'blocks: expected a whole number from 1 to 5000'],
    [['kill', 'zoe'], 1, 'the nodes are alice, bob'],
    [['warp', 'soon'], 2, 'such as "90s"'],
    [['save', 'notes.txt'], 2, 'ends in .mesh'],
    [['--nodes', '3', 'mine'], 2, '--nodes is for the start of a cluster'],
  ] as const)('refuses %j', async ([args, expected, cause]) => {
    registerCluster(folder, rig.server.link);
    const { status, err } = await runnel('cluster', ...args);
    expect(err).toContain(cause);
    expect(status).toBe(expected);
  });
});
