/** Lists the steps that install and build a checkout. `prepare.mjs` runs them. */
import { createHash } from 'node:crypto';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { node, outputOf, root, SetupError, tool } from './commands.mjs';

/**
 * @typedef {object} Step
 * @property {string} title Tells the user what is happening.
 * @property {readonly string[]} needs
 * @property {string} stamp The file that holds `inputs()` once the step has succeeded.
 * @property {() => string} inputs Changes whenever the step must run again.
 * @property {string} output A file that the step writes. The step also runs again if that file is missing.
 * @property {() => Promise<unknown>} run
 */

/** `src/adapters/process/first-use.ts` reads this folder too. */
export const STAMPS = 'dist/.stamps';
export const A_CHART = 'dist/dashboard/charts/channel.json';
const SOURCES = ['examples', 'machines', 'protocols', 'scripts', 'src'];
const SETTINGS = /^(package(-lock)?\.json|tsconfig.*\.json|vite\..*\.ts)$/;
const MAINNET = 'src/devnet/stand-ins/mainnet';

/** @type {(path: string) => string} */
const read = (path) => readFileSync(join(root, path), 'utf8');

/** @type {(folder: string) => string[]} */
const filesIn = (folder) =>
  readdirSync(join(root, folder), { withFileTypes: true })
    .filter(({ name }) => name !== 'node_modules' && !name.startsWith('.'))
    .flatMap((entry) => (entry.isDirectory() ? filesIn(`${folder}/${entry.name}`) : `${folder}/${entry.name}`));

const settingFiles = () => readdirSync(root).filter((name) => SETTINGS.test(name));

/** Returns the files and folders that the builds read. */
export const sourcePaths = () => [...settingFiles(), ...SOURCES];

/** @type {string | undefined} */
let sources;

let keepsBuild = false;

/**
 * Makes the steps treat the sources as unchanged since the last build. A running program adds a page in this way, since a
 * new build would replace the files that the program uses.
 */
export const keepBuild = () => void (keepsBuild = true);

/** Reads the sources once, before the build. So a file that is saved during the build causes another one. */
function stateOfSources() {
  if (keepsBuild && existsSync(join(root, STAMPS, 'modules'))) return read(`${STAMPS}/modules`);
  if (sources !== undefined) return sources;
  const paths = [...settingFiles(), ...SOURCES.flatMap(filesIn)];
  const times = paths.map((path) => `${path} ${statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs}`);
  return (sources = createHash('sha256').update(times.join('\n')).digest('hex'));
}

/** @type {(command: readonly string[]) => Promise<void>} */
async function build(command) {
  if (process.env.RUNNEL_TIER === 'quick') throw new SetupError('A test that needs the build must have the tag long.');
  // Test runners set another NODE_ENV, with which the pages would get their code for development.
  process.stderr.write(await outputOf(command, { env: { ...process.env, NODE_ENV: 'production' } }));
}

/** @type {(...args: string[]) => Promise<void>} */
const vite = (...args) => build(tool('vite', 'vite', 'build', '--logLevel=warn', ...args));

/** @type {(folder: string, title: string) => Step} */
const installing = (folder, title) => ({
  title,
  needs: [],
  stamp: join(folder, 'node_modules/.installed'),
  inputs: () => `${process.platform} ${process.arch}\n${read(join(folder, 'package-lock.json'))}`,
  output: join(folder, 'node_modules'),
  async run() {
    const command = ['npm', 'ci', '--ignore-scripts', '--loglevel=error', '--no-audit', '--no-fund'];
    const env = { ...process.env, RUNNEL_INSTALLING: '1' };
    // On Windows, npm is a batch file.
    await outputOf(command, { cwd: join(root, folder), env, shell: process.platform === 'win32' }).catch((error) => {
      throw new SetupError(`${error.message}\nCheck that the npm registry is reachable (npm ping).`);
    });
  },
});

/** @type {Record<string, Omit<Step, 'stamp' | 'inputs'>>} */
const BUILDS = {
  modules: {
    title: 'Compiling',
    needs: [],
    output: 'dist/src',
    async run() {
      // Each file is compiled by itself. To read the types of the packages would take four times as long.
      await build(tool('typescript', 'tsc', '-p', 'tsconfig.build.json', '--noResolve', '--singleThreaded'));
      for (const name of readdirSync(join(root, MAINNET)).filter((each) => !each.endsWith('.ts')))
        copyFileSync(join(root, MAINNET, name), join(root, 'dist', MAINNET, name));
    },
  },
  programs: {
    title: 'Bundling the programs',
    needs: ['modules', 'lnd'],
    output: 'dist/programs/runnel.js',
    run: () => build(node('dist/scripts/bundle-programs.js')),
  },
  checkout: {
    title: 'Building the payment page',
    needs: ['modules'],
    output: 'dist/checkout/element.js',
    run: () => build(node('dist/scripts/bundle-checkout.js')),
  },
  dashboard: {
    title: 'Building the dashboard',
    needs: ['lnd'],
    output: 'dist/dashboard/index.html',
    async run() {
      await vite();
      mkdirSync(join(root, 'dist/dashboard/charts'));
    },
  },
  charts: {
    title: 'Laying out the statecharts',
    // The build of the dashboard empties its folder.
    needs: ['modules', 'dashboard'],
    output: A_CHART,
    run: () => build(node('dist/src/web/statechart/generate.js', 'dashboard', 'dist/dashboard/charts')),
  },
  viewer: {
    title: 'Building the audit viewer',
    needs: ['charts'],
    output: 'dist/viewer/viewer.js',
    run: () => vite('--config=vite.viewer.config.ts'),
  },
  demo: { title: 'Building the demos', needs: ['charts'], output: 'dist/demo', run: () => vite('--mode=demo') },
  playground: {
    title: 'Building the playground',
    needs: ['charts'],
    output: 'dist/playground/runnel.html',
    run: () => build(node('dist/scripts/bundle-playground.js')),
  },
  sbom: {
    title: 'Listing the bundled packages',
    needs: ['programs', 'checkout', 'viewer', 'demo', 'playground'],
    output: 'dist/runnel.cdx.json',
    run: () => build(node('dist/scripts/write-sbom.js')),
  },
  package: {
    title: 'Declaring the types of the package',
    needs: ['sbom'],
    output: 'dist/src/.npmignore',
    async run() {
      // Each further checker would infer the types of the charts and the API again.
      await build(tool('typescript', 'tsc', '-p', 'tsconfig.types.json', '--checkers', '1'));
      await build(node('dist/scripts/trim-package.js'));
    },
  },
};

/** @type {Readonly<Record<string, Step>>} */
export const steps = {
  packages: installing('.', 'Installing packages with npm ci (about 450 MB on disk)'),
  extras: installing('test/extras', 'Installing the packages that only some tests need'),
  lnd: {
    title: "Generating the messages of lnd's API",
    needs: [],
    stamp: 'node_modules/lightning/.generated',
    inputs: () => read('scripts/setup/lnd-definitions.mjs'),
    output: 'node_modules/lightning/generated',
    run: () => build(node('scripts/setup/lnd-definitions.mjs')),
  },
  ...Object.fromEntries(
    Object.entries(BUILDS).map(([name, step]) => [
      name,
      { stamp: `${STAMPS}/${name}`, inputs: stateOfSources, ...step },
    ]),
  ),
};

/**
 * Names several steps at once. The builds do not list `packages` among their needs: a user's own `npm ci` starts a build,
 * which must not install again.
 *
 * @type {Readonly<Record<string, readonly string[]>>}
 */
export const groups = {
  install: ['packages', 'lnd'],
  cluster: ['programs', 'checkout', 'dashboard'],
  everything: ['sbom'],
};
