/** Puts the figures of a run into one table, with Runnel's as a ratio of each other contender's. */
import { median, table } from '../shared/figures.ts';
import { DIRECT, type Results } from './compare.ts';
import { LEAST_MS, LIMITS_TEXT, MOST_PER_SECOND } from './distant.ts';
import { perSecond } from './load.ts';
import { costOf, figure, p50Ms } from './report.ts';
import { rows, type Row } from './rows.ts';
import type { Figures } from './stored/stored.ts';
import type { Round } from './turns.ts';

/** Returns a contender's figure, or NaN if that was not measured. */
export type Measure = (results: Results, title: string) => number;

export const medianOf =
  (row: Row, read: (round: Round) => number): Measure =>
  ({ rounds }, title) =>
    median(rounds.get(row)?.get(title)?.map(read) ?? []);

const cpuMs = (round: Round): number => costOf(round, 'cpuMs', 'payer', 'payee', 'forwarders');
const writtenKb = (round: Round): number => costOf(round, 'writtenBytes', 'payer', 'payee') / 1_000;
const rssMb = ({ payer, payee }: Round): number => Math.max(payer?.rssBytes ?? Number.NaN, payee?.rssBytes ?? 0) / 1e6;
const routedMs = medianOf(rows.idleRouter, p50Ms);

/** Has a title, the digits after the point, and the measure. */
type Entry = readonly [string, number, Measure];

const measures: readonly Entry[] = [
  ...[rows.small, rows.http, rows.large, rows.burst, rows.keysend, rows.hops, rows.slow, rows.busyDistant].map(
    (row) => [`${row.title}: payments a second`, 0, medianOf(row, perSecond)] as const,
  ),
  [
    `${rows.busyDistant.title}: share of the limit`,
    2,
    medianOf(rows.busyDistant, (round) => perSecond(round) / MOST_PER_SECOND),
  ],
  [`${rows.idleDistant.title}: p50 ms`, 1, medianOf(rows.idleDistant, p50Ms)],
  [`${rows.idleDistant.title}: times the limit`, 2, medianOf(rows.idleDistant, (round) => p50Ms(round) / LEAST_MS)],
  ['one alone: p50 ms', 1, medianOf(rows.alone, p50Ms)],
  ['100 at once: CPU ms of both nodes for a payment', 2, medianOf(rows.small, cpuMs)],
  ['100 at once: CPU ms of both nodes for a keysend', 2, medianOf(rows.keysend, cpuMs)],
  ['one alone: CPU ms of both nodes for a payment', 2, medianOf(rows.alone, cpuMs)],
  ['100 at once: kB that both nodes write for a payment', 1, medianOf(rows.small, writtenKb)],
  ['one alone: kB that both nodes write for a payment', 1, medianOf(rows.alone, writtenKb)],
  ['idle: RSS MB of the larger node', 0, ({ idleBytes }, title) => (idleBytes.get(title) ?? Number.NaN) / 1e6],
  ['100 at once: RSS MB of the larger node', 0, medianOf(rows.small, rssMb)],
  ['a router with ten channels busy: forwards a second', 0, medianOf(rows.busyRouter, perSecond)],
  ["the router's CPU ms for a forward", 2, medianOf(rows.busyRouter, (round) => costOf(round, 'cpuMs', 'forwarders'))],
  ['ms that the router adds to one alone', 1, (results, title) => routedMs(results, title) - routedMs(results, DIRECT)],
];

/** The first title is Runnel's. */
export function summary(results: Results, figures: Figures, [own = '', ...others]: readonly string[]): string {
  const stored = [...figures].map(([title, { digits, values }]): Entry => [
    title,
    digits,
    (_, each) => values.get(each) ?? Number.NaN,
  ]);
  const lines = [...measures, ...stored]
    .filter(([, , measure]) => Number.isFinite(measure(results, own)))
    .map(([title, digits, measure]) => {
      const ours = measure(results, own);
      const theirs = others.map((other) => measure(results, other));
      return [title, figure(ours, digits), ...theirs.flatMap((each) => [figure(each, digits), figure(ours / each, 2)])];
    });
  const heads = ['', own, ...others.flatMap((other) => [other, 'ratio'])];
  const versions = [own, ...others].map((title) => `${title} ${results.versions.get(title) ?? ''}`.trim());
  const limits = results.rounds.has(rows.busyDistant) ? `\n${LIMITS_TEXT}` : '';
  return `${table([heads, ...lines])}\n\nA ratio is ${own}'s figure divided by the one on its left. Versions: ${versions.join(', ')}.${limits}`;
}
