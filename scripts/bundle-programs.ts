/**
 * Bundles the compiled programs with their packages into `dist/programs`. Node.js needs three times as long to find and
 * load a daemon's modules one by one. A cluster does that for each of its nodes, and a test runner for each file.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative, resolve, sep } from 'node:path';
import { build, type Metafile, type Plugin } from 'esbuild';
import { programSources } from '../src/devnet/cluster/programs.ts';
import { bitcoreInterpreter } from './bundling/bitcore-interpreter.ts';
import { recordInputs } from './bundling/bundled-packages.ts';
import { commandLineRewrite } from './bundling/command-line.ts';
import { writeCommandScript } from './bundling/command-script.ts';
import { keyChecks } from './bundling/key-checks.ts';
import { lazyHttp } from './bundling/lazy-http.ts';
import { leftOut } from './bundling/left-out.ts';
import { licences } from './bundling/licences.ts';
import { inAscii } from './bundling/one-byte.ts';
import { oneCopy } from './bundling/one-copy.ts';
import { precomputed } from './bundling/precomputed.ts';
import { withZodNamespace } from './bundling/zod-namespace.ts';

const DIST = resolve('dist');
const OUT = join(DIST, 'programs');
const COMMANDER = resolve('node_modules/commander');

/** These libraries start whole nodes, so they are bundled with the programs. `package.json` exports them from there. */
const TEST_LIBRARIES = {
  testing: 'src/devnet/testing/testing.js',
  vitest: 'src/devnet/testing/fixtures/vitest.js',
  playwright: 'src/devnet/testing/fixtures/playwright.js',
  jest: 'src/devnet/testing/fixtures/jest.js',
  'node-test': 'src/devnet/testing/fixtures/node-test.js',
};

/** `runnel/node` runs this module in a thread. */
const THREADS = { 'node-thread': 'src/daemon/embedded/thread/main.js' };

/** These packages load binaries from their own folders. */
const WITH_BINARIES = ['@photostructure/sqlite', 'secp256k1', 'tiny-secp256k1'];
/** A process must share vitest, which has state, with the app that it tests. */
const ONCE_A_PROCESS = ['vitest'];
/** In a bundle, `import()` of a package in CommonJS gives nothing but its default export. */
const COMMON_JS_ON_DEMAND = ['socks', 'yaml'];
/** Only the build lays out charts, so an installed package has no ELK. */
const BUILD_ONLY = ['elkjs'];

/** Gives each module the URL that it has in `dist`, since it finds pages and workers from there. */
const ownModules = (rewrite = (_path: string, code: string): string => code): Plugin => ({
  name: 'own-modules',
  setup(bundler) {
    bundler.onLoad({ filter: /\.js$/ }, ({ path }) => {
      if (!path.startsWith(DIST + sep) && !path.startsWith(COMMANDER + sep)) return undefined;
      const url = `new URL(${JSON.stringify(relative(OUT, path))}, import.meta.url).href`;
      return {
        contents: rewrite(path, withZodNamespace(readFileSync(path, 'utf8')).replaceAll('import.meta.url', url)),
      };
    });
  },
});

/**
 * The bundles load these modules from `dist`, as the other libraries do. A test or a scenario may use both, and
 * `instanceof` fails between two copies of a class of errors.
 */
const SHARED = ['protocols/errors.js', 'src/api/api-error.js', 'src/common/input/errors.js'];

const sharedErrors: Plugin = {
  name: 'shared-errors',
  setup(bundler) {
    bundler.onResolve({ filter: /errors?\.js$/ }, ({ path, resolveDir }) => {
      const file = resolve(resolveDir, path);
      return SHARED.includes(relative(DIST, file)) ? { path: relative(OUT, file), external: true } : undefined;
    });
  },
};

const PLUGINS: readonly Plugin[] = [sharedErrors, leftOut, oneCopy, keyChecks, bitcoreInterpreter, lazyHttp];

const outputs: Metafile['outputs'] = {};

/** Bundles the sources with shared chunks, and returns the files that went into them. */
async function bundle(sources: Readonly<Record<string, string>>, plugins: readonly Plugin[]): Promise<string[]> {
  const { metafile } = await build({
    entryPoints: Object.entries(sources).map(([out, source]) => ({
      out,
      in: join(DIST, source),
    })),
    outdir: OUT,
    bundle: true,
    splitting: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    external: [...WITH_BINARIES, ...ONCE_A_PROCESS, ...COMMON_JS_ON_DEMAND, ...BUILD_ONLY],
    // Packages in CommonJS ask for the modules of Node.js with `require`.
    banner: {
      js: "const require = globalThis.process.getBuiltinModule('node:module').createRequire(import.meta.url);",
    },
    // V8 keeps the text of every module in memory. Names stay as they are, so that stack traces can be read.
    minifyWhitespace: true,
    lineLimit: 120,
    legalComments: 'none',
    plugins: [...plugins],
    metafile: true,
    logLevel: 'warning',
  });
  for (const { entryPoint = '' } of Object.values(metafile.outputs)) {
    if (metafile.inputs[entryPoint]?.format === 'cjs')
      throw new Error(`${entryPoint} would lose its named exports: add its package to COMMON_JS_ON_DEMAND`);
  }
  for (const path of Object.keys(metafile.outputs)) writeFileSync(path, inAscii(readFileSync(path, 'utf8')));
  Object.assign(outputs, metafile.outputs);
  return Object.keys(metafile.inputs);
}

for (const folder of [OUT, join(DIST, '.compile-cache')]) rmSync(folder, { recursive: true, force: true });
// Shared with the others, the daemon's code would be split into four times as many files, which take time and memory.
const { runneld, runnel, signer, ...otherPrograms } = programSources;
const tables = precomputed(OUT);
const rewrite = await commandLineRewrite([tables, sharedErrors]);
const inputs = [
  await bundle({ runneld }, [ownModules(), ...PLUGINS]),
  await bundle({ runnel }, []),
  await bundle({ ...otherPrograms, ...TEST_LIBRARIES, ...THREADS, commands: 'src/cli/this-process.js' }, [
    tables,
    ownModules(rewrite),
    ...PLUGINS,
  ]),
];
Object.assign(
  outputs,
  await writeCommandScript(
    OUT,
    outputs,
    SHARED.map((path) => `../${path}`),
  ),
);
// Plugins replace or rewrite modules, and the process with the seed must run the source that an auditor reads.
const ofSigner = await bundle({ signer }, []);
inputs.push(ofSigner);
recordInputs('signer', ofSigner);
writeFileSync(join(OUT, 'LICENSES.txt'), licences(inputs.flat()));
recordInputs('programs', inputs.flat(), outputs);
