/** Lists the API calls whose longest pause of the event loop grows with the node. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { note } from '../gossip/gossip-bench.ts';
import { median, table } from '../shared/figures.ts';
import { build } from './build.ts';
import { JOBS } from './jobs.ts';
import { Scene } from './scene.ts';
import { BUILT_FILE, Site } from './site.ts';
import { FLOOR_MS, MAX_RATIO, ROUNDS, times } from './sizes.ts';

/** The turns that a call causes within this time after its response count too, on the virtual clock. */
const AFTERMATH_MS = 200;

const { values } = parseArgs({
  options: { only: { type: 'string', default: '' }, keep: { type: 'string' }, all: { type: 'boolean' } },
});
const jobs = JOBS.filter(({ name }) => new RegExp(values.only).test(name));
const notMade = new Map<string, string>();

function cpuMs(): number {
  // Linux updates a thread's time only every few ms, unless the time of the process is read.
  process.cpuUsage();
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

/** Returns the most CPU time that this thread has used between two iterations of the event loop. */
async function longestPauseMs(work: () => Promise<void>): Promise<number> {
  let [lastMs, longestMs] = [cpuMs(), 0];
  const read = (): void => {
    const nowMs = cpuMs();
    [lastMs, longestMs] = [nowMs, Math.max(longestMs, nowMs - lastMs)];
    timer = setImmediate(read);
  };
  let timer = setImmediate(read);
  await work().finally(() => clearImmediate(timer));
  return Math.max(longestMs, cpuMs() - lastMs);
}

/** Each round makes all calls, so that a cache helps a call only as far as it survives the other calls and a block. */
async function measure(site: Site): Promise<Map<string, number>> {
  const scene = new Scene(site);
  const pauses = new Map(jobs.map(({ name }) => [name, [] as number[]]));
  for (let round = 1; round <= ROUNDS; round++) {
    note(`${process.uptime().toFixed(0)} s  round ${round} of ${ROUNDS}`);
    for (const { name, prepare } of jobs.filter((job) => !notMade.has(job.name))) {
      try {
        const call = await prepare(scene);
        await site.mesh.runFor(AFTERMATH_MS);
        const pauseMs = await longestPauseMs(async () => {
          await site.mesh.outcome(call());
          await site.mesh.runFor(AFTERMATH_MS);
        });
        pauses.get(name)?.push(pauseMs);
      } catch (error) {
        notMade.set(name, error instanceof Error ? error.message : String(error));
      }
    }
    await site.mine(1);
  }
  return new Map([...pauses].map(([name, all]) => [name, median(all)]));
}

const scratch = mkdtempSync(join(tmpdir(), 'runnel-calls-'));
const results: Map<string, number>[] = [];
try {
  for (const factor of [1, 10]) {
    const saved = join(values.keep ?? scratch, `calls-${factor}x`);
    if (!existsSync(join(saved, BUILT_FILE))) await build(saved, times(factor));
    const site = await Site.load(saved, join(scratch, `running ${factor}`));
    results.push(await measure(site).finally(() => site.end()));
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}

const rows = jobs
  .filter(({ name }) => !notMade.has(name))
  .map(({ name }) => {
    const [usualMs = 0, largeMs = 0] = results.map((pauses) => pauses.get(name));
    return { name, usualMs, largeMs, grows: largeMs > FLOOR_MS && largeMs > MAX_RATIO * usualMs };
  })
  .sort((a, b) => b.largeMs - a.largeMs);
const growing = rows.filter(({ grows }) => grows);
const lines = (values.all === true ? rows : growing).map(({ name, usualMs, largeMs, grows }) => [
  name,
  ...[usualMs, largeMs, largeMs / usualMs].map((figure) => figure.toFixed(1)),
  grows ? 'grows' : '',
]);
console.log(table([['longest pause', '1 × (ms)', '10 × (ms)', 'ratio', ''], ...lines]));
console.log(`\nThe pauses of ${growing.length} of ${rows.length} calls grow. ${notMade.size} calls were not made:`);
for (const [name, reason] of notMade) console.log(`  ${name}: ${reason}`);
process.exitCode = growing.length > 0 ? 1 : 0;
