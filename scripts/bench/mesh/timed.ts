/**
 * Times work together with a fixed computation, the reference. A virtual machine shares its cores with others, which no
 * load figure shows. The reference then takes longer, too.
 */
import { pbkdf2Sync } from 'node:crypto';
import { percentile, sum, table } from '../shared/figures.ts';

/** A core counts as quiet while the reference takes on average at most so many times its least. A busy one takes two. */
const QUIET_RATIO = 1.4;
/** A core can turn busy and quiet again within one timing, so the reference runs at this interval during the work. */
const REFERENCE_EVERY_MS = 10;

export interface Timing {
  readonly what: string;
  /** The time of the references is left out. */
  readonly ms: number;
  /** The reference took these times before, during and after the work. */
  readonly referencesMs: readonly number[];
}

function reference(): number {
  const began = performance.now();
  pbkdf2Sync('', '', 500, 64, 'sha512');
  return performance.now() - began;
}

/** Does the work, and adds its timing to the list. */
export async function timed<Result>(timings: Timing[], what: string, work: () => Promise<Result>): Promise<Result> {
  // The first call of a process loads the hash function.
  reference();
  const before = reference();
  const during: number[] = [];
  const interval = setInterval(() => during.push(reference()), REFERENCE_EVERY_MS);
  const began = performance.now();
  const result = await work().finally(() => clearInterval(interval));
  const ms = performance.now() - began - sum(during);
  timings.push({ what, ms, referencesMs: [before, ...during, reference()] });
  return result;
}

/** Returns a table with a row for each kind of work: its times on a quiet core, and all of them. */
export function timingsTable(timings: readonly Timing[]): string {
  const references = timings.flatMap(({ referencesMs }) => referencesMs);
  const quietMs = percentile(references, 0) * QUIET_RATIO;
  const isQuiet = ({ referencesMs }: Timing): boolean => sum(referencesMs) / referencesMs.length <= quietMs;
  const columns = (some: readonly Timing[]): string[] => [String(some.length), spread(some.map(({ ms }) => ms))];
  const rows = [...new Set(timings.map(({ what }) => what))].map((what) => {
    const all = timings.filter((timing) => timing.what === what);
    return [what, ...columns(all.filter(isQuiet)), ...columns(all)];
  });
  return table([
    ['ms: median (min to max)', 'runs', 'on a quiet core', 'runs', 'all'],
    ...rows,
    ['the reference, in µs', '', '', String(references.length), spread(references.map((ms) => ms * 1_000))],
  ]);
}

function spread(values: readonly number[]): string {
  const [median, least, most] = [50, 0, 100].map((rank) => percentile(values, rank).toFixed(0));
  return values.length === 0 ? '' : `${median} (${least} to ${most})`;
}
