/**
 * Times work together with a fixed computation, the reference. A virtual machine shares its cores with others, which no
 * load figure shows. The reference then takes longer, too.
 */
import { pbkdf2Sync } from 'node:crypto';
import { percentile, table } from './figures.ts';

/** A core counts as quiet while the reference takes at most so many times its least. */
const QUIET_RATIO = 1.1;

export interface Timing {
  readonly what: string;
  readonly ms: number;
  /** The longer one of the reference's times before and after the work. */
  readonly referenceMs: number;
}

function reference(): number {
  const began = performance.now();
  pbkdf2Sync('', '', 20_000, 64, 'sha512');
  return performance.now() - began;
}

/** Does the work, and adds its timing to the list. */
export async function timed<Result>(timings: Timing[], what: string, work: () => Promise<Result>): Promise<Result> {
  const before = reference();
  const began = performance.now();
  const result = await work();
  const ms = performance.now() - began;
  timings.push({ what, ms, referenceMs: Math.max(before, reference()) });
  return result;
}

/** Returns a table with a row for each kind of work: its times on a quiet core, and all of them. */
export function timingsTable(timings: readonly Timing[]): string {
  const references = timings.map(({ referenceMs }) => referenceMs);
  const isQuiet = ({ referenceMs }: Timing): boolean => referenceMs <= Math.min(...references) * QUIET_RATIO;
  const columns = (some: readonly Timing[]): string[] => [String(some.length), spread(some.map(({ ms }) => ms))];
  const rows = [...new Set(timings.map(({ what }) => what))].map((what) => {
    const all = timings.filter((timing) => timing.what === what);
    return [what, ...columns(all.filter(isQuiet)), ...columns(all)];
  });
  return table([
    ['ms: median (least to most)', 'runs', 'on a quiet core', 'runs', 'all'],
    ...rows,
    ['the reference', '', '', String(references.length), spread(references)],
  ]);
}

function spread(values: readonly number[]): string {
  const [median, least, most] = [50, 0, 100].map((rank) => percentile(values, rank).toFixed(0));
  return values.length === 0 ? '' : `${median} (${least} to ${most})`;
}
