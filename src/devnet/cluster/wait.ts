import { setTimeout as sleep } from 'node:timers/promises';
import { RunnelError } from '../../../protocols/errors.ts';

const POLL_MS = 50;

/** Thrown if a condition does not become true in time. */
export class WaitTimeoutError extends RunnelError {
  constructor(what: string, timeoutMs: number, missing: string) {
    super('timeout', `timed out after ${timeoutMs / 1_000} s, waiting until ${what}: ${missing}`, {
      what,
      timeoutMs,
      missing,
    });
  }
}

/** Returns the time limit for a condition on all nodes. It grows with their number, since they share one machine. */
export function patienceMs(nodes: readonly unknown[]): number {
  return 60_000 + 3_000 * nodes.length;
}

/**
 * Calls `probe` again and again until it returns undefined. Before that, it returns what is still missing. Throws
 * `WaitTimeoutError` with the last such text, and any error of the probe.
 */
export async function waitUntil(
  what: string,
  timeoutMs: number,
  probe: () => string | undefined | Promise<string | undefined>,
): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const missing = await probe();
    if (missing === undefined) return;
    if (performance.now() > deadline) throw new WaitTimeoutError(what, timeoutMs, missing);
    await sleep(POLL_MS);
  }
}

/** Returns `waitUntil` with the time limit for a list of nodes, which may change in place. */
export const untilFor =
  (nodes: readonly unknown[]) =>
  (what: string, probe: () => Promise<string | undefined>): Promise<void> =>
    waitUntil(what, patienceMs(nodes), probe);

/**
 * Runs `task` on each item, at most `limit` at the same time. The first failure is thrown once the tasks that are
 * running have ended.
 */
export async function forEachLimited<Item>(
  items: readonly Item[],
  limit: number,
  task: (item: Item) => Promise<void>,
): Promise<void> {
  const queue = items.values();
  const failures: unknown[] = [];
  const worker = async (): Promise<void> => {
    for (const item of queue) {
      if (failures.length > 0) return;
      try {
        await task(item);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: limit }, worker));
  if (failures.length > 0) throw failures[0];
}
