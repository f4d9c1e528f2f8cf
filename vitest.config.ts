/**
 * A project's name begins with its tier, by which `scripts/testing/main.mjs` chooses. Vitest runs the projects in the order
 * of their names. The files with processes take longest, so they come first, and no worker runs alone at the end.
 */
import { defineConfig, type TestProjectInlineConfiguration, type ViteUserConfig } from 'vitest/config';
import { implementations } from './src/devnet/cluster/choices.ts';
import { findProgram } from './src/devnet/cluster/foreign/mixed.ts';
import { isThorough } from './test/harness/effort.ts';
import { PATIENCE_MS, TEST_LIMIT_MS } from './test/harness/time-limits.ts';
import { testFiles, type TestFile } from './test/tiers.ts';

type Options = NonNullable<TestProjectInlineConfiguration['test']>;
type Choice = (file: TestFile) => boolean;
type Variables = Partial<NodeJS.ProcessEnv>;

const tags = [
  { name: 'long', description: "Moves a test from the quick tier to CI's." },
  { name: 'extra', description: 'Leaves a test to `./scripts/test --all`.' },
];

const hasOtherNodes =
  implementations.some((name) => findProgram(name) !== undefined) ||
  Boolean(process.env.RUNNEL_LDK_NODE || process.env.RUNNEL_LIGHTNINGD_LSPS);

/**
 * These files each get a process of their own, which costs some seconds of imports. LDK's library may be loaded only once
 * in a process, and the tests with other nodes run LDK too. After a mock, other files would meet two copies of a class.
 */
const isIsolated: Choice = ({ path, text }) =>
  /\bvi\.(mock|doMock|resetModules)\(/.test(text) ||
  (path.startsWith('test/interop/') && (hasOtherNodes || text.includes('/harness/ldk/')));

/** The variables run the same tests on a real bitcoind, with light nodes, or on a cluster mempool: see these files. */
function setupFilesFor(own: Variables): string[] {
  const { RUNNEL_CHAIN, RUNNEL_MEMPOOL, RUNNEL_REPLAY, RUNNEL_TRANSITIONS }: Variables = { ...process.env, ...own };
  return [
    'test/harness/property-seed.ts',
    ...(RUNNEL_CHAIN === 'bitcoind' ? ['test/harness/chain/on-bitcoind.ts'] : []),
    ...(RUNNEL_CHAIN === 'p2p' ? ['test/harness/chain/on-p2p.ts'] : []),
    ...(RUNNEL_MEMPOOL === 'cluster' ? ['test/harness/chain/on-cluster-mempool.ts'] : []),
    ...(RUNNEL_TRANSITIONS ? ['test/harness/channel/taken.ts'] : []),
    ...(RUNNEL_REPLAY === '1' ? ['test/harness/failover/with-replay.ts'] : []),
  ];
}

/** Returns up to three projects for the chosen files, one for each way of loading them. */
function projectsOf(name: string, isChosen: Choice, tagsFilter: string[], env: Variables = {}): { test: Options }[] {
  const setupFiles = setupFilesFor(env);
  const ways: Record<string, Options> = {
    e2e: {},
    isolated: { isolate: true },
    // Node.js loads the modules itself. Vite's runner would reach every imported name through a getter.
    node: {
      experimental: { viteModuleRunner: false, nodeLoader: false },
      fsModuleCache: false,
      setupFiles: ['test/harness/loader/register.mjs', 'test/harness/remembered-curve.ts', ...setupFiles],
    },
  };
  const wayOf = (file: TestFile): string => (isIsolated(file) ? 'isolated' : file.hasProcesses ? 'e2e' : 'node');
  const common = {
    env,
    setupFiles,
    tags,
    tagsFilter,
    testTimeout: TEST_LIMIT_MS,
    hookTimeout: TEST_LIMIT_MS,
    expect: { poll: { timeout: PATIENCE_MS } },
    sequence: { setupFiles: 'list' as const },
    // Nothing keeps state in a module. So files share what they import, which would cost a third of the time.
    isolate: false,
    // Vite keeps transformed files for the next run, which spares a single test file most of its time.
    fsModuleCache: true,
    // Simulations make much garbage that dies young.
    execArgv: ['--max-semi-space-size=64'],
  };
  return Object.entries(ways).flatMap(([way, options]) => {
    const include = testFiles.filter((file) => isChosen(file) && wayOf(file) === way).map(({ path }) => path);
    return include.length === 0 ? [] : [{ test: { name: `${name}:${way}`, include, ...common, ...options } }];
  });
}

const tiers = [
  projectsOf('quick', ({ tiers }) => tiers[0] === 'quick', ['!long', '!extra'], { RUNNEL_TIER: 'quick' }),
  projectsOf('ci', ({ tiers }) => tiers[0] === 'ci', ['!extra']),
  projectsOf('ci:tagged', ({ tiers }) => tiers.indexOf('ci') > 0, ['long', '!extra']),
  projectsOf('extra', ({ tiers }) => tiers[0] === 'extra', []),
  projectsOf('extra:tagged', ({ tiers }) => tiers.indexOf('extra') > 0, ['extra']),
];

const under =
  (...prefixes: string[]): Choice =>
  ({ path }) =>
    prefixes.some((prefix) => path.startsWith(`test/${prefix}`));

// What is about the embedded chain itself is held against bitcoind by test/differential.
const onBitcoind = under(
  'endings/',
  'simulation/',
  'unit/node/',
  ...['wallet', 'sweep'].map((name) => `unit/bitcoin/${name}/`),
  ...['buying', 'cold', 'nwc', 'selling'].map((name) => `unit/features/${name}/`),
  ...['cluster-processes', 'kill-forwarder', 'payments-10k', 'restore'].map((name) => `e2e/${name}.`),
);

const onClusterMempool = isThorough
  ? under('endings/', 'losses/', 'simulation/hostile', 'simulation/written-lives.')
  : under(
      ...['pinning', 'rivals', 'adversity-rivals', 'zero-fee', 'zero-fee-costs'].map((name) => `endings/${name}.`),
      'endings/streams/pinning.',
      'losses/dual-funding-locks.',
      'losses/evicted-commitment.',
      'simulation/written-lives.',
    );

/** These repeat tests under other conditions. They exist only with `--mode all`, so that a named file runs once. */
const repeats = [
  projectsOf('extra:with-bitcoind', onBitcoind, [], { RUNNEL_CHAIN: 'bitcoind' }),
  projectsOf('extra:with-cluster-mempool', onClusterMempool, [], { RUNNEL_MEMPOOL: 'cluster' }),
  // This sample also shows that a standby which replays a node's commits gets the same tables.
  projectsOf('extra:with-light-nodes', under('endings/', 'simulation/hostile'), [], {
    RUNNEL_CHAIN: 'p2p',
    RUNNEL_REPLAY: '1',
  }),
];

export default defineConfig(({ mode }): ViteUserConfig => ({
  test: {
    globalSetup: 'test/harness/prepare.ts',
    maxWorkers: 2,
    tags,
    projects: [...tiers, ...(mode === 'all' ? repeats : [])].flat(),
  },
}));
