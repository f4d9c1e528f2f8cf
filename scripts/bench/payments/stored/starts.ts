/** Measures the CPU time from the start of two nodes to their first payment. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { median } from '../../shared/figures.ts';
import { usageOfFamily } from '../../shared/usage.ts';
import { SMALL } from '../load.ts';
import { figure } from '../report.ts';
import { payInvoice } from '../till.ts';
import type { Pace } from '../turns.ts';
import type { Multiplying } from './multiply-thread.ts';
import { stopAll, type StartAgain } from './stopped.ts';
import type { Note } from './stored.ts';

/** No further start begins after this time. A version whose starts are that slow needs no exact figure. */
const PATIENCE_MS = 35_000;

type CpuMs = Readonly<Record<'payer' | 'payee', number>>;

/** Gives nodes that have stopped after `pace.keptPayments` payments their history. */
export async function multiplyRows(dataDirs: readonly string[], pace: Pace): Promise<void> {
  const copies = Math.ceil(pace.historyPayments / pace.keptPayments);
  const file = new URL('./multiply-thread.js', import.meta.url);
  const threads = dataDirs.map(
    (dataDir) => new Worker(file, { workerData: { dataDir, copies } satisfies Multiplying }),
  );
  await Promise.all(threads.map((thread) => once(thread, 'exit')));
}

/** Only one pair runs at a time, so that no work in the background slows the other one. */
export async function compareStarts(empty: StartAgain, old: StartAgain, pace: Pace, note: Note): Promise<void> {
  const [ofEmpty, ofOld]: [CpuMs[], CpuMs[]] = [[], []];
  const endMs = performance.now() + PATIENCE_MS;
  while (ofOld.length < pace.starts && performance.now() < endMs) {
    ofEmpty.push(await firstPayment(empty, 0));
    ofOld.push(await firstPayment(old, pace.historyPayments));
  }
  const history = `${pace.historyPayments.toLocaleString('en')} payments`;
  for (const role of ['payer', 'payee'] as const) {
    const [emptyMs, oldMs] = [ofEmpty.map((each) => each[role]), ofOld.map((each) => each[role])];
    const text = (times: readonly number[]): string => times.map((ms) => figure(ms)).join(' ');
    console.log(`CPU ms of each start of the ${role}: ${text(emptyMs)} when empty, ${text(oldMs)} with ${history}`);
    note(`start of an empty ${role}: CPU ms to the first payment`, median(emptyMs));
    note(`start of a ${role} with ${history}: CPU ms`, median(oldMs));
    note(`start of a ${role} with ${history}: times an empty one's`, median(oldMs) / median(emptyMs), 2);
  }
}

/** Throws unless the nodes count their whole history: a start that misses it would be fast for no good reason. */
async function firstPayment(startAgain: StartAgain, history: number): Promise<CpuMs> {
  const [payer, payee] = await startAgain();
  if (payer === undefined || payee === undefined) throw new RangeError('expected two nodes');
  const { failure } = await payInvoice(payer.till, payee.till, SMALL);
  const cpuMs = { payer: usageOfFamily(payer.process.pid).cpuMs, payee: usageOfFamily(payee.process.pid).cpuMs };
  if (failure !== undefined) throw new Error(`the first payment of ${payer.name} failed: ${failure}`);
  const counts = [(await payer.till.counts?.())?.sent ?? 0, (await payee.till.counts?.())?.received ?? 0];
  if (Math.min(...counts) < history) throw new Error(`expected ${history} payments, got ${counts.join(' and ')}`);
  await stopAll([payer, payee]);
  return cpuMs;
}
