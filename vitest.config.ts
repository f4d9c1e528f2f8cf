import { defineConfig } from 'vitest/config';

/**
 * These files each get a process of their own. LDK's library may be loaded only once in a process. The test of BOLT 3's
 * keys resets the modules, after which other files would meet two copies of a class.
 */
const isolated = ['test/interop/**/*.test.ts', 'test/vectors/bolt03-keys.test.ts'];

export default defineConfig({
  test: {
    testTimeout: 30_000,
    hookTimeout: 60_000,
    // `expect.poll` gives up after a second by default, which a busy machine may need for a single answer.
    expect: { poll: { timeout: 20_000 } },
    // The others have the same tests on a real bitcoind, or with light nodes: see there.
    setupFiles: [
      'test/harness/property-seed.ts',
      ...(process.env.RUNNEL_CHAIN === 'bitcoind' ? ['test/harness/chain/on-bitcoind.ts'] : []),
      ...(process.env.RUNNEL_CHAIN === 'p2p' ? ['test/harness/chain/on-p2p.ts'] : []),
      ...(process.env.RUNNEL_FIRST_RUN ? ['test/harness/first-run/hooks.ts'] : []),
      ...(process.env.RUNNEL_REPLAY === '1' ? ['test/harness/failover/with-replay.ts'] : []),
    ],
    // Transformed files are kept for the next run, which spares a single test file most of its time.
    experimental: { fsModuleCache: true },
    pool: 'forks',
    maxWorkers: 2,
    projects: [
      {
        extends: true,
        // Nothing here keeps state in a module. So files share what they import, which would cost a third of the time.
        // An `exclude` of its own would make the project ignore that of the command line.
        test: {
          name: 'runnel',
          include: ['test/**/*.test.ts', ...isolated.map((files) => `!${files}`)],
          isolate: false,
        },
      },
      {
        extends: true,
        test: { name: 'isolated', include: isolated, isolate: true },
      },
    ],
  },
});
