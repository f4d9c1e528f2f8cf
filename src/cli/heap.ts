/** Keeps the daemon's memory small. V8 reads these flags at each collection, so they can be set while it runs. */
import { setFlagsFromString } from 'node:v8';

/**
 * Call this before the daemon's modules are loaded. V8 doubles its space for young objects whenever many of them stay
 * alive, as all code does. A node would begin with 30 MB there that only a busy one needs.
 */
export function beginWithSmallHeap(): void {
  setFlagsFromString('--semi-space-growth-factor=1');
  // On a machine with much memory, V8 lets the heap grow to four times what is alive before it collects garbage.
  setFlagsFromString('--heap-growing-percent=50');
}

/** Lets the space for young objects grow with the node's work, as it does by default. */
export function letHeapGrow(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
}
