import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { ClusterRun } from '../harness/cluster/run.ts';
import { described, fileWith, TOWN } from '../harness/graph/described.ts';
import { nodeNamed } from '../harness/graph/graph.ts';

describeInBrowser('a cluster with a graph', () => {
  it('pays stand-ins, draws the attempts, reverts, and goes on with --keep', async () => {
    compilePrograms();
    const folder = mkdtempSync(join(tmpdir(), 'runnel-graph-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const [graph, file] = [fileWith(described(TOWN)), fileWith({ channels: [['alice', nodeNamed('hub'), 5_000_000]] })];
    const model = ['balances=even', 'offlineShare=0%', 'heldShare=0', 'latencyMs=2ms'].flatMap((each) => [
      '--model',
      each,
    ]);
    const start = (...args: string[]) => {
      const run = new ClusterRun(folder, ['--json', '--graph', graph, '--keep', 'kept', '--payments', '2', ...args]);
      const stop = async () => void (run.child.kill('SIGTERM'), await run.ended);
      onTestFinished(stop);
      return { run, stop };
    };
    const runnel = async (line: string) => {
      const args = [programPath('runnel'), '--datadir', 'kept/alice', ...line.split(' ')];
      return (
        await promisify(execFile)(process.execPath, args, { cwd: folder, env: { TMPDIR: folder } })
      ).stdout.trim();
    };
    const balances = async () =>
      (await runnel('cluster network-set 800003x1x1 latencyMs=1 --json')).match(/"balanceMsat": "\d+"/g);

    const first = start('--file', file, ...model);
    await first.run.saysOnStderr('Ctrl+C');
    expect(first.run.report()).toMatchObject({
      ok: true,
      payments: [{ status: 'succeeded' }, { status: 'succeeded' }],
    });
    await runnel('cluster network-set 800001x1x1 balanceOf=cheap balanceMsat=0');
    await runnel('cluster snapshot');
    const before = await balances();
    const paid = JSON.parse(await runnel(`pay ${await runnel('cluster network-invoice far 5000')} --json`));
    expect(paid).toMatchObject({
      attempts: [{ failure: { code: 'temporary_channel_failure' } }, { status: 'succeeded' }],
    });
    expect(await balances()).not.toEqual(before);

    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const visitor = await Visitor.open(browser, first.run.report().dashboard!);
    await visitor.goTo(`#/mesh?payment=${paid.paymentHash}&payer=alice`);
    await visitor.sees('(temporary_channel_failure)');
    await visitor.page.locator('.hops strong', { hasText: /^costly$/ }).waitFor();
    expect(visitor.offences).toEqual([]);
    await visitor.leave();

    await runnel('cluster revert');
    expect(await balances()).toEqual(before);
    const { invoice } = JSON.parse(await runnel('invoice 700 --json'));
    expect(await runnel(`cluster network-pay far ${invoice}`)).toMatch(/^Paid 700 sat for a fee of/);
    await expect(runnel(`cluster network-pay far ${invoice}`)).rejects.toThrow('failed after 1 attempt');
    await runnel('cluster network-set far heldSeconds=');
    expect(await runnel('cluster network-traffic 5 --max 1000')).toMatch(/\n5 payments arrived, 0 failed/);
    await runnel('cluster network-set hub heldSeconds=1h');
    await runnel(`pay ${await runnel('cluster network-invoice far 10')} --timeout 1`).catch(() => {});
    const last = await balances();
    await first.stop();

    const second = start('--payments', '0');
    await second.run.saysOnStderr('Ctrl+C');
    expect(await balances()).toEqual(last);
    expect(second.run.stderr).toContain('the balances were not checked');
    expect(await runnel('cluster network-release')).toBe('Released 1 HTLC.');
  });
});
