import { defineConfig } from 'vitest/config';

const interop = 'test/interop/**/*.test.ts';

export default defineConfig({
  test: {
    testTimeout: 30_000,
    hookTimeout: 60_000,
    // `expect.poll` gives up after a second by default, which a busy machine may need for a single answer.
    expect: { poll: { timeout: 20_000 } },
    // The second has the same tests on a real bitcoind: see there.
    setupFiles: [
      'test/harness/property-seed.ts',
      ...(process.env.RUNNEL_CHAIN === 'bitcoind' ? ['test/harness/chain/on-bitcoind.ts'] : []),
    ],
    pool: 'forks',
    maxWorkers: 2,
    projects: [
      {
        extends: true,
        // Nothing here keeps state in a module. So files share what they import, which would cost a third of the time.
        // An `exclude` of its own would make the project ignore that of the command line.
        test: { name: 'runnel', include: ['test/**/*.test.ts', `!${interop}`], isolate: false },
      },
      {
        extends: true,
        // LDK's library may be loaded once in a process. A file that resets the modules would have it loaded again, and the
        // two would damage each other's memory.
        test: { name: 'interop', include: [interop], isolate: true },
      },
    ],
  },
});
