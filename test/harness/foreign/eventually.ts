import { vi } from 'vitest';

/** Does what `expect.poll` does, which hooks cannot use. */
export const eventually = <T>(check: () => Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 90_000, interval: 200 });
