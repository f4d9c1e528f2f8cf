import { percentile, table } from '../shared/figures.ts';
import type { Comparison } from './alternate.ts';
import type { Line } from './line.ts';
import { perSecond, type Outcome } from './load.ts';

export interface Measured extends Comparison {
  readonly title: string;
  readonly otherName: string;
}

const figure = (value: number, digits = 0): string => (Number.isFinite(value) ? value.toFixed(digits) : '-');

export const memoryText = (line: Line): string =>
  `RSS ${line
    .rssBytes()
    .map((bytes) => figure(bytes / 1e6))
    .join(', ')} MB`;

export const progressText = (line: Line, outcome: Outcome): string =>
  `${figure(perSecond(outcome))} a second, ${outcome.failures.length} failed, ${memoryText(line)}`;

/** Prints balances, counts and failures. Throws if the books are wrong, and sets the exit status if a payment failed. */
export async function reportBooks(line: Line): Promise<void> {
  for (const [reason, times] of line.failures) console.log(`${times} payments failed, warming up included: ${reason}`);
  if (line.failures.size > 0) process.exitCode = 1;
  console.log((await line.checkBooks()).join('\n'));
}

export function reportRows(rows: readonly Measured[]): void {
  const speedHeads = ['', 'Runnel /s', 'p50 ms', 'failed', 'beside', '/s', 'p50 ms', 'failed', 'ratio'];
  console.log(`\n${table([speedHeads, ...rows.map(speedCells)])}`);
  const costHeads = [
    'for a payment',
    'CPU ms: payer',
    'payee',
    'forwarders',
    'client',
    'written kB: payer',
    'payee',
    'forwarders',
    'RSS MB: payer',
    'payee',
  ];
  console.log(`\n${table([costHeads, ...rows.map(costCells)])}`);
}

function speedCells({ title, run, otherName, other }: Measured): string[] {
  const cells = (outcome: Outcome): string[] => [
    figure(perSecond(outcome)),
    figure(percentile(outcome.latenciesMs, 50), 1),
    figure(outcome.failures.length),
  ];
  return [title, ...cells(run), otherName, ...cells(other), figure(perSecond(run) / perSecond(other), 2)];
}

function costCells({ title, run: { payer, payee, forwarders, client, latenciesMs } }: Measured): string[] {
  const payments = latenciesMs.length;
  return [
    title,
    ...[payer, payee, forwarders, client].map(({ cpuMs }) => figure(cpuMs / payments, 2)),
    ...[payer, payee, forwarders].map(({ writtenBytes }) => figure(writtenBytes / 1_000 / payments, 1)),
    ...[payer, payee].map(({ rssBytes }) => figure(rssBytes / 1e6)),
  ];
}
