/** Measures meshes in one process: start, snapshot, revert, and the memory after many lives. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { TestMesh } from '../../../src/devnet/testing/testing.ts';
import { countArgument } from '../shared/arguments.ts';
import { table } from '../shared/figures.ts';
import { channels, loadTesting } from './five-nodes.ts';
import { timed, timingsTable, type Timing } from './timed.ts';

const ROUNDS = 9;
/** A process has only one first start, so this many are started. */
const PROCESSES = 60;

const lives = countArgument(process.argv[2], 200, 'the number of runs');
const timings: Timing[] = [];

async function pay(mesh: TestMesh): Promise<void> {
  const { invoice } = await mesh.node('dave').invoice({ amountMsat: 250_000n });
  const { status } = await mesh.node('alice').pay({ invoice });
  if (status !== 'succeeded') throw new Error(`a payment is ${status}`);
}

const print = (text: string): void => void process.stdout.write(`${text}\n\n`);

const program = fileURLToPath(new URL('mesh-first-starts.js', import.meta.url));
for (let round = 1; round <= PROCESSES; round++) {
  process.stderr.write(`process ${round} of ${PROCESSES}\r`);
  timings.push(...(JSON.parse(execFileSync(process.execPath, [program], { encoding: 'utf8' })) as Timing[]));
}

const { startMesh } = await loadTesting();
for (let round = 0; round < 2; round++) await (await startMesh({ channels })).stop();
for (let round = 0; round < ROUNDS; round++)
  await (await timed(timings, 'a later start', () => startMesh({ channels }))).stop();

const mesh = await startMesh({ channels });
for (let round = 0; round < ROUNDS; round++) {
  const here = await timed(timings, 'a snapshot', () => mesh.snapshot());
  await timed(timings, 'an invoice, paid over 2 channels', () => pay(mesh));
  await timed(timings, 'a revert', () => mesh.revert(here));
}
const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
try {
  const from = join(folder, 'five.mesh');
  await mesh.save(from);
  await mesh.stop();
  for (let round = 0; round < ROUNDS; round++)
    await (await timed(timings, 'a start from a file', () => startMesh({ from }))).stop();
  print(`5 nodes with 7 channels, in a file of ${Math.round(statSync(from).size / 1_000)} kB`);
} finally {
  rmSync(folder, { recursive: true });
}

print(timingsTable(timings));

// No collection is forced, since a test suite forces none.
const memory = [['lives', 'MB resident']];
for (let life = 1; life <= lives; life++) {
  const living = await startMesh({ channels });
  await pay(living);
  await living.stop();
  if (life === 1 || life % Math.ceil(lives / 5) === 0)
    memory.push([String(life), (process.memoryUsage.rss() / 1e6).toFixed(0)]);
}
print(table(memory));
