import { defineConfig } from 'vitest/config';
import { isolated } from './test/harness/isolated-files.ts';
import { LongestFirst } from './test/harness/longest-first.ts';

const notIsolated = isolated.map((file) => `!${file}`);

/** The variables run the same tests on a real bitcoind, with light nodes, or on a cluster mempool: see these files. */
const setupFiles = [
  'test/harness/property-seed.ts',
  ...(process.env.RUNNEL_CHAIN === 'bitcoind' ? ['test/harness/chain/on-bitcoind.ts'] : []),
  ...(process.env.RUNNEL_CHAIN === 'p2p' ? ['test/harness/chain/on-p2p.ts'] : []),
  ...(process.env.RUNNEL_MEMPOOL === 'cluster' ? ['test/harness/chain/on-cluster-mempool.ts'] : []),
  ...(process.env.RUNNEL_FIRST_RUN ? ['test/harness/first-run/hooks.ts'] : []),
  ...(process.env.RUNNEL_TRANSITIONS ? ['test/harness/channel/taken.ts'] : []),
  ...(process.env.RUNNEL_REPLAY === '1' ? ['test/harness/failover/with-replay.ts'] : []),
];

export default defineConfig({
  test: {
    testTimeout: 600_000,
    hookTimeout: 600_000,
    // `expect.poll` gives up after a second by default, which a busy machine may need for a single answer.
    expect: { poll: { timeout: 60_000 } },
    sequence: { setupFiles: 'list', sequencer: LongestFirst },
    tags: [
      { name: 'long', description: '`./scripts/test` without arguments leaves these tests to `--all`.' },
      { name: 'slowest', description: '`.ci/run` leaves these tests out on a machine that could not finish in time.' },
    ],
    // Vite keeps transformed files for the next run, which spares a single test file most of its time.
    experimental: { fsModuleCache: true },
    pool: 'forks',
    // Simulations make much garbage that dies young.
    execArgv: ['--max-semi-space-size=64'],
    maxWorkers: 2,
    projects: [
      {
        extends: true,
        // Nothing here keeps state in a module. So files share what they import, which would cost a third of the time.
        // An `exclude` of its own would make the project ignore that of the command line.
        test: {
          name: 'runnel',
          include: ['test/**/*.test.ts', '!test/{e2e,interop}/**', ...notIsolated],
          isolate: false,
          // Node.js loads the modules itself. Vite's runner would reach every imported name through a getter.
          experimental: { viteModuleRunner: false, nodeLoader: false },
          setupFiles: ['test/harness/loader/register.mjs', 'test/harness/setup.ts', ...setupFiles],
        },
      },
      {
        extends: true,
        test: { name: 'e2e', include: ['test/{e2e,interop}/**/*.test.ts', ...notIsolated], isolate: false, setupFiles },
      },
      {
        extends: true,
        test: { name: 'isolated', include: isolated, isolate: true, setupFiles },
      },
    ],
  },
});
