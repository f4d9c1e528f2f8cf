/** Fits V8 to a daemon. V8 reads these flags each time that it needs them, so they can be set while it runs. */
import { setFlagsFromString } from 'node:v8';
import type { NodeEvents } from '../api/events.ts';
import { holdYoungSpace } from './young-space.ts';

/** A node counts as busy after so many events, which are those of some hundred payments. */
const BUSY_EVENTS = 1_000;

/** Call this before the daemon's modules are loaded, and `fitYoungSpace` once the node has started. */
export function prepareV8(): void {
  // All code stays alive, so loading it would grow the space for young objects to a size that only a busy node needs.
  holdYoungSpace();
  // On a machine with much memory, V8 lets the heap grow to four times what is alive before it collects garbage.
  setFlagsFromString('--heap-growing-percent=50');
  // These two jobs are short. Other threads need more processor time for them, and a busy machine makes the node wait.
  setFlagsFromString('--no-parallel-scavenge');
  setFlagsFromString('--no-concurrent-array-buffer-sweeping');
}

/**
 * Has Node.js 20 optimize sooner once the node is busy. Most of a turn is code that runs once in it, which it would
 * optimize only after thousands of turns. From the start on, that would cost a quiet node a third more processor time.
 */
export function optimizeWhenBusy(events: NodeEvents): void {
  // Later versions do not have this flag.
  if (!process.versions.node.startsWith('20.')) return;
  let count = 0;
  const unsubscribe = events.subscribe(() => {
    if (++count < BUSY_EVENTS) return;
    unsubscribe();
    setFlagsFromString('--interrupt-budget=12000');
  });
}
