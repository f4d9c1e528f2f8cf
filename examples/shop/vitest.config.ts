import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    // Without isolation, a worker keeps its mesh from one file to the next.
    isolate: false,
    testTimeout: 60_000,
    expect: { poll: { timeout: 20_000 } },
  },
});
