/** Fits V8 to a daemon. V8 reads these flags each time that it needs them, so they can be set while it runs. */
import { setFlagsFromString } from 'node:v8';
import type { NodeEvents } from '../api/events.ts';

/** A node counts as busy after so many events, which are those of some hundred payments. */
const BUSY_EVENTS = 1_000;

/** Call this before the daemon's modules are loaded, and `letHeapGrow` once the node has started. */
export function prepareV8(): void {
  // V8 doubles its space for young objects whenever many of them stay alive, as all code does. A node would begin with
  // 30 MB there that only a busy one needs.
  setFlagsFromString('--semi-space-growth-factor=1');
  // On a machine with much memory, V8 lets the heap grow to four times what is alive before it collects garbage.
  setFlagsFromString('--heap-growing-percent=50');
}

/** Lets the space for young objects grow with the node's work, as it does by default. */
export function letHeapGrow(): void {
  setFlagsFromString('--semi-space-growth-factor=2');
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
