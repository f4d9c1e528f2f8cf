/** Fits V8 to a daemon. V8 reads these flags each time that it needs them, so they can be set while it runs. */
import { setFlagsFromString } from 'node:v8';
import { holdYoungSpace } from './young-space.ts';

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
