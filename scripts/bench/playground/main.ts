/** Measures the playground's size, and how soon it makes its first payment beside a cluster of the same four nodes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import type { Locator } from 'playwright-core';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { countArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';
import { startBrowser } from '../viewer/chromium.ts';

const PAGE = new URL('../../../playground/runnel.html', import.meta.url);
const CLUSTER = ['cluster', '--nodes', '4', '--topology', 'line', '--payments', '1', '--no-open'];

/** Playwright's own waiting looks only twice a second. */
async function shown(locator: Locator): Promise<void> {
  for (const endMs = performance.now() + 120_000; !(await locator.isVisible()); await sleep(50)) {
    if (performance.now() > endMs) throw new Error(`the page did not show ${String(locator)} in two minutes`);
  }
}

/** Times a new Chromium, with empty caches, until the page says that the payment of its form has arrived. */
async function timePlayground(): Promise<{ launchedMs: number; openedMs: number }> {
  const launchedAt = performance.now();
  const browser = await startBrowser();
  try {
    const page = await browser.newPage();
    const openedAt = performance.now();
    await page.goto(PAGE.href);
    const pay = page.getByRole('button', { name: 'Pay …' }).first();
    await shown(pay);
    await pay.click();
    await page.getByRole('dialog').getByRole('button', { name: 'Pay', exact: true }).click();
    await shown(page.getByText('paid, for a fee').first());
    return { launchedMs: performance.now() - launchedAt, openedMs: performance.now() - openedAt };
  } finally {
    await browser.close();
  }
}

/** Times the command until it prints that its first payment has arrived. */
async function timeCluster(): Promise<{ clusterMs: number }> {
  const launchedAt = performance.now();
  const child = spawn(process.execPath, [programPath('runnel'), ...CLUSTER]);
  const ended = once(child, 'exit');
  let complaints = '';
  child.stderr.on('data', (text) => (complaints += text));
  try {
    for await (const line of createInterface(child.stdout)) {
      if (/ m?sat by \w+ .*fee /.test(line)) return { clusterMs: performance.now() - launchedAt };
      if (/ m?sat by /.test(line)) throw new Error(`the cluster's payment failed: ${line}`);
    }
    throw new Error(`the cluster ended without a payment: ${complaints}`);
  } finally {
    child.kill('SIGINT');
    await ended;
  }
}

function spread(values: readonly number[]): string {
  const [median, least, most] = [50, 0, 100].map((rank) => percentile(values, rank).toFixed(2));
  return `${median} (${least} to ${most})`;
}

const count = countArgument(process.argv[2], 7, 'the number of rounds');
const bytes = readFileSync(PAGE);
console.log(
  `runnel.html: ${(bytes.length / 1e6).toFixed(2)} MB, ${(gzipSync(bytes).length / 1e6).toFixed(2)} MB gzipped`,
);

const WAYS = [
  ['runnel cluster', 'clusterMs'],
  ['playground, from the launch of Chromium', 'launchedMs'],
  ['playground, from opening the file', 'openedMs'],
] as const;
const rounds: Record<(typeof WAYS)[number][1], number>[] = [];
// The round 0 fills the system's cache of files, and does not count.
for (let round = 0; round <= count; round++) {
  const times =
    round % 2 === 0
      ? { ...(await timePlayground()), ...(await timeCluster()) }
      : { ...(await timeCluster()), ...(await timePlayground()) };
  if (round > 0) rounds.push(times);
}
const rows = WAYS.map(([name, key]) => [
  name,
  spread(rounds.map((times) => times[key] / 1_000)),
  spread(rounds.map((times) => times[key] / times.clusterMs)),
]);
console.log(table([['until the first payment: median (min to max)', 'seconds', 'ratio to the cluster'], ...rows]));
