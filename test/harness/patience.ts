import { vi } from 'vitest';
import { PATIENCE_MS } from './time-limits.ts';

const INTERVAL_MS = 10;

/** Repeats a check until it no longer throws. */
export const eventually = <Result>(check: () => Result | Promise<Result>, intervalMs = INTERVAL_MS): Promise<Result> =>
  vi.waitFor(check, { timeout: PATIENCE_MS, interval: intervalMs });

/** Repeats a question until its answer is truthy, and resolves with that answer. */
export const whenTruthy = <Result>(ask: () => Result | Promise<Result>): ReturnType<typeof vi.waitUntil<Result>> =>
  vi.waitUntil(ask, { timeout: PATIENCE_MS, interval: INTERVAL_MS });
