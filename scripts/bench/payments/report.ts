import { median, sum, table } from '../shared/figures.ts';
import type { Line, Role } from './line.ts';
import { perSecond, type Outcome } from './load.ts';
import type { Round } from './turns.ts';

export const figure = (value: number, digits = 0): string => (Number.isFinite(value) ? value.toFixed(digits) : '-');

export const p50Ms = ({ latenciesMs }: Round): number => median(latenciesMs);

/** Returns what the nodes in these roles have used for one payment. */
export const costOf = (round: Round, cost: 'cpuMs' | 'writtenBytes', ...roles: readonly Role[]): number =>
  sum(roles.map((role) => round[role]?.[cost] ?? Number.NaN)) / round.latenciesMs.length;

export const memoryText = (line: Line): string =>
  `RSS ${line
    .rssBytes()
    .map((bytes) => figure(bytes / 1e6))
    .join(', ')} MB`;

export const progressText = (line: Line, outcome: Outcome): string =>
  `${figure(perSecond(outcome))} a second, ${outcome.failures.length} failed, ${memoryText(line)}`;

/** Prints balances, counts and failures. Throws if the books are wrong, and sets the exit status if a payment failed. */
export async function reportBooks(line: Line, { mayFail = false } = {}): Promise<void> {
  for (const [reason, times] of line.failures) console.log(`${times} payments failed, warming up included: ${reason}`);
  if (line.failures.size > 0 && !mayFail) process.exitCode = 1;
  console.log((await line.checkBooks()).join('\n'));
}

/** Prints a line for each entrant, with the medians of its rounds. */
export function reportRounds(title: string, entrants: ReadonlyMap<string, readonly Round[]>): void {
  const heads = ['', 'a second', 'each round', 'p50 ms', 'failed'];
  const costHeads = ['CPU ms: payer', 'payee', 'forwarders', 'client', 'written kB: payer', 'payee', 'forwarders'];
  const lines = [...entrants].map(([name, rounds]) => {
    const cell = (read: (round: Round) => number, digits = 0): string => figure(median(rounds.map(read)), digits);
    const nodes = ['payer', 'payee', 'forwarders'] as const;
    return [
      name,
      cell(perSecond),
      rounds.map((round) => figure(perSecond(round))).join(' '),
      cell(p50Ms, 1),
      figure(sum(rounds.map(({ failures }) => failures.length))),
      ...[...nodes, 'client' as const].map((role) => cell((round) => costOf(round, 'cpuMs', role), 2)),
      ...nodes.map((role) => cell((round) => costOf(round, 'writtenBytes', role) / 1_000, 1)),
      ...nodes.map((role) => cell((round) => (round[role]?.rssBytes || Number.NaN) / 1e6)),
    ];
  });
  console.log(`\n${title}\n${table([[...heads, ...costHeads, 'RSS MB: payer', 'payee', 'forwarder'], ...lines])}\n`);
}
