/**
 * Measures the viewer of audit files as an auditor meets it. Two whole nodes of a simulated mesh pay each other, one
 * payment at a time, until their channel's journal is long enough. Chromium then gets one end's file from disk.
 *
 * Arguments: how many entries (default 10,000), and a folder that keeps the file (default: a temporary one).
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { auditLines } from '../../../src/devnet/testing/simulated/audit-lines.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { defaultJournalLimits } from '../../../src/lightning/channels/journal.ts';
import { viewerPage } from '../../../src/web/viewer/page.ts';
import { countArgument, refuseArgument } from '../shared/arguments.ts';
import { percentile, table } from '../shared/figures.ts';
import { findChromium, startBrowser } from './chromium.ts';

const STEPS = 50;
const PATIENCE_MS = 600_000;

const numEntries = countArgument(process.argv[2], 10_000, 'a number of entries');
if (numEntries < 4 * STEPS) refuseArgument(`at least ${4 * STEPS} entries`, `${numEntries}`);
if (findChromium() === undefined) refuseArgument('Chromium on the PATH or in RUNNEL_CHROMIUM', 'none');
const kept = process.argv[3];
const folder = kept === undefined ? mkdtempSync(join(tmpdir(), 'runnel-bench-')) : resolve(kept);
mkdirSync(folder, { recursive: true });

async function writeFile(path: string): Promise<void> {
  const mesh = await Mesh.create({ seed: 'viewer', nodes: ['alice', 'bob'] });
  const [alice, bob] = [mesh.named('alice'), mesh.named('bob')];
  // The nodes of a simulation write checkpoints far more often than real ones, which would make every step short.
  alice.options = { journalLimits: defaultJournalLimits };
  alice.crash();
  alice.start();
  await mesh.runFor(5_000);
  await mesh.outcome(mesh.openChannel(alice, bob, 2_000_000n, { pushMsat: 1_000_000_000n, announce: false }));
  await mesh.settle();
  const { channelStore: store, channels, options } = alice.node;
  const [channel] = channels.ofPeer(bob.nodeId);
  if (channel === undefined) throw new Error('the channel was not opened');
  for (let round = 0; (store.journalHead(channel.index)?.length ?? 0) < numEntries; round++) {
    await mesh.outcome(round % 2 === 0 ? mesh.pay(alice, bob, 5_000_000n) : mesh.pay(bob, alice, 5_000_000n));
    await mesh.runFor(500);
  }
  const entries = store.journal(channel.index, 0, 2 * numEntries);
  writeFileSync(path, `${auditLines(entries, channel.data, options.signer).join('\n')}\n`);
  mesh.end();
}

/** The page itself notes when things appear, since Playwright asks too seldom for times this short. */
const WATCH = `(() => {
  const seen = (test) => new Promise((resolve) => {
    const observer = new MutationObserver(() => {
      if (!test()) return;
      observer.disconnect();
      requestAnimationFrame(() => resolve(performance.now()));
    });
    observer.observe(document.body, { subtree: true, childList: true, characterData: true, attributes: true });
  });
  const has = (selector) => () => document.querySelector(selector) !== null;
  const chosen = new Promise((resolve) => addEventListener('change', () => resolve(performance.now()), true));
  const marks = ['.slider', '.statechart svg', '.verdict-good'].map((selector) => seen(has(selector)));
  window.opening = marks.map(async (mark) => (await mark) - (await chosen));
  window.showEntry = async (sequence) => {
    const slider = document.querySelector('.slider input');
    const shown = seen(() => document.querySelector('.statechart header').textContent.endsWith('entry ' + sequence));
    const since = performance.now();
    slider.value = sequence;
    slider.dispatchEvent(new Event('input', { bubbles: true }));
    return (await shown) - since;
  };
})()`;

async function moves(page: Page, sequences: readonly number[]): Promise<number[]> {
  const timesMs: number[] = [];
  for (const sequence of sequences) timesMs.push(await page.evaluate<number>(`showEntry(${sequence})`));
  return timesMs;
}

const row = (what: string, timesMs: readonly number[]): string[] => [
  what,
  ...[50, 100].map((percent) => percentile(timesMs, percent).toFixed(0)),
];

async function measure(page: Page, path: string): Promise<string> {
  page.setDefaultTimeout(PATIENCE_MS);
  await page.evaluate(WATCH);
  await page.getByLabel('Choose files').setInputFiles(path);
  const [timelineMs = 0, chartMs = 0, verdictMs = 0] = await page.evaluate<number[]>('Promise.all(opening)');
  const last = Number(await page.locator('.slider input').getAttribute('max'));
  // The entries just before a checkpoint are the furthest from the one before it.
  const far = Math.floor(last / 2) - STEPS;
  const steps = Array.from({ length: STEPS }, (_, index) => index + 1);
  const jumps = await moves(page, [...[0.095, 0.895, 0.27, 0.73].map((part) => Math.floor(last * part)), far]);
  const backward = await moves(
    page,
    steps.map((step) => far - step),
  );
  const forward = await moves(
    page,
    steps.map((step) => far + step),
  );
  return `${last + 1} entries, ${(statSync(path).size / 1e6).toFixed(1)} MB\n${table([
    ['', 'median ms', 'slowest ms'],
    row('the timeline shows', [timelineMs]),
    row('the last entry shows, with its chart', [chartMs]),
    row('the verdict shows', [verdictMs]),
    row('a step forward', forward),
    row('a step backward', backward),
    row('a jump', jumps),
  ])}\n`;
}

const path = join(folder, `${numEntries}.audit`);
if (!existsSync(path)) await writeFile(path);
const viewer = join(folder, 'viewer.html');
writeFileSync(viewer, viewerPage({ files: [], summary: '' }));
const browser = await startBrowser();
try {
  const page = await browser.newPage({ viewport: { width: 1_440, height: 900 } });
  await page.goto(pathToFileURL(viewer).href);
  process.stdout.write(await measure(page, path));
} finally {
  await browser.close();
  if (kept === undefined) rmSync(folder, { recursive: true, force: true });
}
