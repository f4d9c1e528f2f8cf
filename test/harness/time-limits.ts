import { askedCases, isThorough } from './effort.ts';

/** Only ends a test that hangs, so it is far above the time of any test on a busy machine. 0 means no limit. */
export const TEST_LIMIT_MS = isThorough || askedCases !== undefined ? 0 : 15 * 60_000;

/** A test waits so long for something that happens in real time. Only a test that is going to fail uses it up. */
export const PATIENCE_MS = 120_000;
