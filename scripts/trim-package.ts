/**
 * Keeps out of the package the compiled modules and declarations that no export reaches, since `dist/programs` has that
 * code already. Fails if a file that stays imports a package which an installation would lack.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { build } from 'esbuild';

interface Manifest {
  readonly exports: Record<string, { readonly types: string; readonly default: string }>;
  readonly dependencies: Record<string, string>;
  readonly peerDependencies: Record<string, string>;
}

const TRIMMED = ['dist/machines', 'dist/protocols', 'dist/src'];
/** Threads and processes load these modules by their paths. */
const LOADED_BY_PATH = [
  'dist/src/adapters/sqlite/tables-worker.js',
  'dist/src/adapters/threads/signature-worker.js',
  'dist/src/devnet/cluster/end-with-parent.js',
  'dist/src/devnet/cluster/shifted-clock.js',
];
/** The graph of mainnet, and the notice of its licence. */
const DATA = /\.(csv\.gz|md)$/;
/** Only the build lays out charts. */
const BUILD_ONLY = ['elkjs'];

/** Maps each file to what it imports, as it is written there. */
type Imports = Map<string, string[]>;

async function importsOfModules(entryPoints: string[]): Promise<Imports> {
  const { metafile } = await build({
    entryPoints,
    bundle: true,
    splitting: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    outdir: 'dist',
    write: false,
    metafile: true,
    tsconfigRaw: {},
    logLevel: 'error',
  });
  const inputs = Object.entries(metafile.inputs);
  return new Map(inputs.map(([file, { imports }]) => [file, imports.map(({ path, original }) => original ?? path)]));
}

function importsOfDeclarations(entries: readonly string[]): Imports {
  const imports: Imports = new Map(entries.map((file) => [join(file), []]));
  for (const [file, names] of imports) {
    const code = readFileSync(file, 'utf8').replaceAll(/^\s*\/\*[^]*?\*\//gm, '');
    for (const [, name = ''] of code.matchAll(/\b(?:from |import[ (])["']([^"']+)["']/g)) {
      names.push(name);
      const next = join(dirname(file), name.replace(/\.[jt]s$/, '.d.ts'));
      if (name.startsWith('.') && !imports.has(next)) imports.set(next, []);
    }
  }
  return imports;
}

const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Manifest;
const exported = Object.values(manifest.exports);
const bundles = readdirSync('dist/programs').flatMap((name) => (name.endsWith('.js') ? `dist/programs/${name}` : []));
const shipped: Imports = new Map([
  ...(await importsOfModules([...exported.map((each) => each.default), ...LOADED_BY_PATH, ...bundles])),
  ...importsOfDeclarations(exported.map(({ types }) => types)),
]);

const known = [...Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }), ...BUILD_ONLY];
const isThere = (name: string): boolean =>
  /^[.<]/.test(name) || isBuiltin(name) || known.some((each) => `${name}/`.startsWith(`${each}/`));
const lacking = [...shipped].flatMap(([file, names]) =>
  [...new Set(names)].filter((name) => !isThere(name)).map((name) => `${file} imports ${name}`),
);
if (lacking.length > 0) throw new Error(`add these packages to "dependencies" in package.json:\n${lacking.join('\n')}`);

/** npm reads an `.npmignore` in each folder. */
function trim(folder: string): void {
  const entries = readdirSync(folder, { withFileTypes: true });
  const unused = entries.filter(
    (entry) => entry.isFile() && !DATA.test(entry.name) && !shipped.has(join(folder, entry.name)),
  );
  writeFileSync(join(folder, '.npmignore'), unused.map(({ name }) => `/${name}\n`).join(''));
  for (const entry of entries) if (entry.isDirectory()) trim(join(folder, entry.name));
}
TRIMMED.forEach(trim);
