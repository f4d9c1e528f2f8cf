/** The host of a shared cluster shows its invitation, and host and guest both see the guests by name. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { lockHolder } from '../../src/adapters/files/lock.ts';
import { describeInBrowser, startBrowser, Visitor } from '../harness/browser.ts';
import { RunningProgram } from '../harness/cli/running-program.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';
import { unfold } from '../harness/mesh-page.ts';
import { scanPng } from '../harness/qr.ts';

/** `./scripts/screenshots` names a folder. */
const pictures = process.env.RUNNEL_SCREENSHOTS;
const GUESTS = ['hana', 'ivan', 'june'];

describeInBrowser('a shared cluster in the dashboard', () => {
  it('shows the link as a QR code, and the guests with their channels', async () => {
    compilePrograms();
    const folder = mkdtempSync(join(tmpdir(), 'runnel-guests-'));
    const start = (...args: string[]) => new RunningProgram('programs/runnel.js', args, folder);
    const cluster = start('cluster', '--share', '127.0.0.1', '--block-interval', '1');
    onTestFinished(async () => {
      for (const pid of GUESTS.flatMap((name) => lockHolder(join(folder, name))?.pid ?? []))
        process.kill(pid, 'SIGKILL');
      await cluster.stop();
      rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    });
    const as = async (name: string, ...args: string[]): Promise<string> => {
      const program = start('--datadir', join(folder, name), ...args);
      expect(await program.ended, program.said).toBe(0);
      return program.stdout;
    };
    const link = await cluster.says(/runnel join (\S+)\n/);
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    const host = await Visitor.open(browser, await cluster.says(/watch it at (\S+)/), { calm: true });
    await host.goTo('#/mesh');
    await host.clicks('button', 'Invite …');
    expect(scanPng(await host.find('img', 'QR code of the invitation').screenshot())).toBe(link.toUpperCase());
    expect(await host.accessibilityProblems()).toEqual([]);
    await host.sees(`runnel join ${link}`);
    await host.clicks('button', 'Done');

    for (const name of GUESTS) await as(name, 'join', link.toUpperCase(), '--alias', name);
    await as('ivan', 'open', 'hana', '1000000', '--push-msat', '500000sat', '--wait');
    await as('hana', 'open', 'june', '1000000', '--push-msat', '500000sat', '--wait');
    const guest = await Visitor.open(browser, (await as('june', 'dashboard')).trim(), { calm: true });
    await guest.goTo('#/mesh');
    for (const visitor of [host, guest]) await visitor.sees('8 nodes, 12 channels');
    if (pictures !== undefined) {
      await host.clicks('button', 'Fit');
      await host.page.screenshot({ path: join(pictures, 'guests.png') });
    }
    for (const visitor of [host, guest]) await unfold(visitor.page, 'Find');
    for (const name of GUESTS) await host.sees(`${name} (guest)`);
    for (const name of ['hana', 'ivan']) await guest.sees(name);
    expect([...host.offences, ...guest.offences]).toEqual([]);
  });
});
