/** Measures meshes in one process: start, snapshot, revert, and the memory after many lives. */
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestMesh } from '../../src/testing/testing.ts';
import { countArgument } from './arguments.ts';
import { percentile, table } from './figures.ts';

const ROUNDS = 9;
const channels = [
  ['alice', 'bob'],
  ['bob', 'carol'],
  ['carol', 'dave'],
  ['dave', 'erin'],
  ['erin', 'alice'],
  ['alice', 'carol'],
  ['bob', 'dave'],
] as const;

const lives = countArgument(process.argv[2], 200, 'the number of lives');
const times = new Map<string, { readonly wallMs: number; readonly cpuMs: number }[]>();

async function timed<Result>(what: string, work: () => Promise<Result>): Promise<Result> {
  const [began, used] = [performance.now(), process.cpuUsage()];
  const result = await work();
  const { user, system } = process.cpuUsage(used);
  times.set(what, [...(times.get(what) ?? []), { wallMs: performance.now() - began, cpuMs: (user + system) / 1_000 }]);
  return result;
}

async function pay(mesh: TestMesh): Promise<void> {
  const { invoice } = await mesh.node('dave').invoice({ amountMsat: 250_000n });
  const { status } = await mesh.node('alice').pay({ invoice });
  if (status !== 'succeeded') throw new Error(`a payment is ${status}`);
}

const print = (text: string): void => void process.stdout.write(`${text}\n\n`);

const { startMesh } = await timed('loading the modules', () => import('../../src/testing/testing.ts'));
await (await timed('the first start', () => startMesh({ channels }))).stop();
for (let round = 0; round < ROUNDS; round++) await (await timed('a later start', () => startMesh({ channels }))).stop();

const mesh = await startMesh({ channels });
for (let round = 0; round < ROUNDS; round++) {
  const here = await timed('a snapshot', () => mesh.snapshot());
  await timed('an invoice, paid over 2 channels', () => pay(mesh));
  await timed('a revert', () => mesh.revert(here));
}
const folder = mkdtempSync(join(tmpdir(), 'runnel-bench-'));
try {
  const from = join(folder, 'five.mesh');
  await mesh.save(from);
  await mesh.stop();
  for (let round = 0; round < ROUNDS; round++)
    await (await timed('a start from a file', () => startMesh({ from }))).stop();
  print(`5 nodes with 7 channels, in a file of ${Math.round(statSync(from).size / 1_000)} kB`);
} finally {
  rmSync(folder, { recursive: true });
}

const median = (values: readonly number[]): string => percentile(values, 50).toFixed(0);
const rows = [...times].map(([what, all]) => [
  what,
  median(all.map(({ wallMs }) => wallMs)),
  median(all.map(({ cpuMs }) => cpuMs)),
]);
print(table([['', 'ms', 'ms of CPU'], ...rows]));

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
