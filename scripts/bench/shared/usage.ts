/** Reads what processes have used from Linux's /proc. On other systems the figures are NaN. */
import { readFileSync } from 'node:fs';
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
  process.platform === 'linux' ? readFileSync(`/proc/${pid}/${file}`, 'utf8') : '';

/** Returns the resident memory of a process now (`VmRSS`) or at its peak (`VmHWM`), in units of 2^20 bytes. */
export const residentMb = (pid: number | undefined, field: 'VmRSS' | 'VmHWM' = 'VmRSS'): number =>
  Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(readOf(pid, 'status'))?.[1]) / 1_024;

export function usageOf(pid: number | undefined): Usage {
  const [, user, system] = /.*\) (?:\S+ ){11}(\d+) (\d+)/.exec(readOf(pid, 'stat')) ?? [];
  return {
    cpuMs: (Number(user) + Number(system)) * TICK_MS,
    writtenBytes: Number(/^write_bytes: (\d+)/m.exec(readOf(pid, 'io'))?.[1]),
    rssBytes: residentMb(pid) * 2 ** 20,
  };
}

/** Returns a function that tells what a process has used from now on. */
export function meter(pid: number | undefined): () => Usage {
  const before = usageOf(pid);
  return () => {
    const { cpuMs, writtenBytes, rssBytes } = usageOf(pid);
    return { cpuMs: cpuMs - before.cpuMs, writtenBytes: writtenBytes - before.writtenBytes, rssBytes };
  };
}

export const joinUsages = (usages: readonly Usage[]): Usage => ({
  cpuMs: sum(usages.map(({ cpuMs }) => cpuMs)),
  writtenBytes: sum(usages.map(({ writtenBytes }) => writtenBytes)),
  rssBytes: Math.max(0, ...usages.map(({ rssBytes }) => rssBytes)),
});
