/** Measures a guest's time from `runnel join` to its first payment, by turns with the start of a local cluster. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { lockHolder } from '../../../src/adapters/files/lock.ts';
import { programPath } from '../../../src/devnet/cluster/programs.ts';
import { range } from '../../../src/devnet/cluster/topology.ts';
import { waitUntil } from '../../../src/devnet/cluster/wait.ts';
import { countArgument } from '../shared/arguments.ts';
import { median, table } from '../shared/figures.ts';

const rounds = countArgument(process.argv[2], 3, 'the number of rounds');
const crowd = countArgument(process.argv[3], 30, 'the number of guests that join at once');
const PATIENCE_MS = 300_000;

const secondsSince = (startMs: number): number => (performance.now() - startMs) / 1_000;

interface Started {
  readonly cluster: ChildProcess;
  readonly text: string;
  readonly seconds: number;
}

async function startCluster(lastLine: RegExp, ...flags: string[]): Promise<Started> {
  const startMs = performance.now();
  const cluster = spawn(process.execPath, [programPath('runnel'), 'cluster', '--no-open', ...flags]);
  let text = '';
  for (const output of [cluster.stdout, cluster.stderr]) output.on('data', (chunk: Buffer) => (text += String(chunk)));
  await waitUntil('the cluster runs', PATIENCE_MS, () => (lastLine.test(text) ? undefined : text));
  return { cluster, text, seconds: secondsSince(startMs) };
}

async function stopCluster({ cluster }: Started): Promise<void> {
  cluster.kill('SIGINT');
  await once(cluster, 'exit');
}

/** Returns the seconds that each of `count` guests takes, when they all join a new cluster at once. */
async function joinAtOnce(count: number): Promise<number[]> {
  const shared = await startCluster(/runnel join \S+\n/, '--share', '127.0.0.1');
  const [, link = ''] = /runnel join (\S+)/.exec(shared.text) ?? [];
  const folder = mkdtempSync(join(tmpdir(), 'runnel-guests-'));
  const dataDirs = range(0, count).map((index) => join(folder, String(index)));
  const joinAndPay = async (dataDir: string): Promise<number> => {
    const startMs = performance.now();
    for (const words of [
      ['join', link],
      ['keysend', 'erin', '1000'],
    ])
      await promisify(execFile)(process.execPath, [programPath('runnel'), '--datadir', dataDir, ...words]);
    return secondsSince(startMs);
  };
  try {
    return await Promise.all(dataDirs.map(joinAndPay));
  } finally {
    for (const pid of dataDirs.flatMap((dataDir) => lockHolder(dataDir)?.pid ?? [])) process.kill(pid, 'SIGKILL');
    await stopCluster(shared);
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  }
}

const [local, alone]: [number[], number[]] = [[], []];
for (const _ of range(0, rounds)) {
  const started = await startCluster(/The cluster is running/);
  await stopCluster(started);
  local.push(started.seconds);
  alone.push(...(await joinAtOnce(1)));
}
const together = await joinAtOnce(crowd);
const row = (what: string, seconds: number): string[] => [
  what,
  seconds.toFixed(1),
  (seconds / median(local)).toFixed(2),
];
const rows = [
  ['', 'seconds', 'ratio'],
  row('the start of a local cluster', median(local)),
  row('one guest', median(alone)),
  row(`${crowd} guests at once, median`, median(together)),
  row(`${crowd} guests at once, slowest`, Math.max(...together)),
];
process.stdout.write(`${table(rows)}\n`);
