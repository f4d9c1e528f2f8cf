/** Reads what processes have used from Linux's /proc. On other systems the figures are NaN. */
import { readdirSync, readFileSync } from 'node:fs';
import { sum } from './figures.ts';

/** proc(5): times are in ticks, of which a second has 100. */
const TICK_MS = 10;

export interface Usage {
  /** The time covers all threads, in the program and in the kernel. */
  readonly cpuMs: number;
  /** These bytes went to the disk, logs included. Sockets do not count. */
  readonly writtenBytes: number;
  /** The resident memory is that at the end of the work, or the largest of several ends. */
  readonly rssBytes: number;
}

const readOf = (pid: number | undefined, file: string): string =>
  process.platform === 'linux' && pid !== undefined ? readFileSync(`/proc/${pid}/${file}`, 'utf8') : '';

/** Returns the resident memory of a process now (`VmRSS`) or at its peak (`VmHWM`), in units of 2^20 bytes. */
export const residentMb = (pid: number | undefined, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readOf(pid, 'status'))?.[1]) / 1_024;

export function usageOf(pid: number | undefined): Usage {
  // The last two times are those of children that have ended. Their bytes count for the parent as well.
  const [, ...ticks] = /.*\) (?:\S+ ){11}(\d+) (\d+) (\d+) (\d+)/.exec(readOf(pid, 'stat')) ?? [];
  return {
    cpuMs: ticks.length === 0 ? Number.NaN : sum(ticks.map(Number)) * TICK_MS,
    writtenBytes: Number(/^write_bytes: (\d+)/m.exec(readOf(pid, 'io'))?.[1]),
    rssBytes: residentMb(pid) * 2 ** 20,
  };
}

/** Returns nothing for a process that has ended meanwhile. */
function unlessEnded<Value>(read: () => Value): Value[] {
  try {
    return [read()];
  } catch (error) {
    if (['ENOENT', 'ESRCH', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return [];
    throw error;
  }
}

export function childrenOf(pid: number | undefined): number[] {
  if (process.platform !== 'linux' || pid === undefined) return [];
  return readdirSync(`/proc/${pid}/task`)
    .flatMap((thread) => unlessEnded(() => readOf(pid, `task/${thread}/children`)))
    .flatMap((text) => text.match(/\d+/g)?.map(Number) ?? []);
}

/** Adds up a process and all below it. Pages that they share count in the memory of each. */
export function usageOfFamily(pid: number | undefined): Usage {
  const children = childrenOf(pid).flatMap((child) => unlessEnded(() => usageOfFamily(child)));
  // A child that is ending has no memory to tell.
  const rssBytes = sum(children.map((child) => child.rssBytes || 0));
  const own = usageOf(pid);
  return { ...joinUsages([own, ...children]), rssBytes: own.rssBytes + rssBytes };
}

/** Returns a function that tells what a process has used from now on. */
export function meter(pid: number | undefined, read = usageOf): () => Usage {
  const before = read(pid);
  return () => {
    const { cpuMs, writtenBytes, rssBytes } = read(pid);
    return { cpuMs: cpuMs - before.cpuMs, writtenBytes: writtenBytes - before.writtenBytes, rssBytes };
  };
}

export const joinUsages = (usages: readonly Usage[]): Usage => ({
  cpuMs: sum(usages.map(({ cpuMs }) => cpuMs)),
  writtenBytes: sum(usages.map(({ writtenBytes }) => writtenBytes)),
  rssBytes: Math.max(0, ...usages.map(({ rssBytes }) => rssBytes)),
});
