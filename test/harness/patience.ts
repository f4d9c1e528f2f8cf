import { vi } from 'vitest';

/** A test waits so long for something that happens in real time. Only a test that is going to fail uses it up. */
export const PATIENCE_MS = 60_000;

const INTERVAL_MS = 10;

/** Repeats a check until it no longer throws. */
export const eventually = <Result>(check: () => Result | Promise<Result>, intervalMs = INTERVAL_MS): Promise<Result> =>
  vi.waitFor(check, { timeout: PATIENCE_MS, interval: intervalMs });

/** Repeats a question until its answer is truthy, and resolves with that answer. */
export const whenTruthy = <Result>(ask: () => Result | Promise<Result>): ReturnType<typeof vi.waitUntil<Result>> =>
  vi.waitUntil(ask, { timeout: PATIENCE_MS, interval: INTERVAL_MS });
