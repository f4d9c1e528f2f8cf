/**
 * Sizes V8's space for young objects. V8 doubles it whenever enough objects have survived there, which sooner or later
 * happens in any process, and it ends at 32 MB or more. Its own limit can only be set before a process starts.
 */
import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';

/**
 * The space has two halves, and stops growing once a half has more than this, which is at 8 MB. Twice that would save a
 * busy node one or two percent of its time.
 */
const ENOUGH_BYTES = 6 * 2 ** 20;
/** The space grows only after so many of its collections within `WINDOW_MS`. A start has fewer, as has a quiet node. */
const MANY_COLLECTIONS = 100;
const WINDOW_MS = 10_000;

let isGrowing = true;

/** Keeps the space at its size. */
export const holdYoungSpace = (): void => setGrowing(false);

/** From now on, lets the space grow once the process has been busy. V8 shrinks it again when the process is quiet. */
export function fitYoungSpace(): void {
  holdYoungSpace();
  let sinceMs = -Infinity;
  let count = 0;
  let wasBusy = false;
  new PerformanceObserver((list) => {
    for (const { startTime } of list.getEntries().filter(isOfYoung)) {
      if (startTime - sinceMs >= WINDOW_MS) [sinceMs, count] = [startTime, 0];
      count++;
    }
    // V8 shrinks the space within seconds of a pause, and the next burst must not wait for this count again.
    wasBusy ||= count >= MANY_COLLECTIONS;
    setGrowing(wasBusy && halfBytes() < ENOUGH_BYTES);
  }).observe({ entryTypes: ['gc'] });
}

const isOfYoung = ({ detail }: PerformanceEntry & { readonly detail?: { readonly kind: number } }): boolean =>
  detail?.kind === constants.NODE_PERFORMANCE_GC_MINOR;

function halfBytes(): number {
  const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
  return young === undefined ? 0 : young.space_used_size + young.space_available_size;
}

function setGrowing(mayGrow: boolean): void {
  if (mayGrow !== isGrowing) setFlagsFromString(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`);
  isGrowing = mayGrow;
}
