/**
 * Loads the modules that every command needs as one script (`scripts/bundling/command-script.ts`), with V8's code cache.
 *
 * A command runs most functions once, so compiling them is half of its work. The cache of Node.js is made before a module
 * runs, and so lacks them. This one is made after a command has run.
 *
 * A cache is code. So it lies beside the program, where only those can write who could change the program too.
 */
import type { runInProcess } from './this-process.ts';

// An `import` of a module of Node.js would load all its parts.
const fs = process.getBuiltinModule('node:fs');
const { join } = process.getBuiltinModule('node:path');
const { Script } = process.getBuiltinModule('node:vm');

/** The script's modules, by their paths from the folder of the programs. */
type Modules = Readonly<Record<string, object>>;
type RunScript = (
  require: (name: string) => unknown,
  meta: ImportMeta,
  load: (path: string) => Promise<unknown>,
) => { readonly runInProcess: typeof runInProcess; readonly modules: () => Modules };

const SCRIPT = join(import.meta.dirname, 'command-line.cjs');
const CACHES = join(import.meta.dirname, '../.compile-cache');

/** Each `name` has its own cache. `saveCache` writes it if it is missing, is damaged, or comes from another version of Node.js. */
export function loadCommandLine(name: string): { runInProcess: typeof runInProcess; saveCache(): void } {
  const source = fs.readFileSync(SCRIPT, 'latin1');
  // V8 compares only the length of the source, so the name has the hash from the script's first line.
  const cache = join(CACHES, `${source.slice('// '.length, source.indexOf('\n'))}-${name}`);
  const cachedData = unlessRefused(() => readCache(cache));
  const script = new Script(source, { filename: SCRIPT, cachedData });
  let shared: Promise<void> | undefined;
  const { runInProcess, modules } = (script.runInThisContext() as RunScript)(
    process.getBuiltinModule,
    import.meta,
    async (path) => {
      await (shared ??= share(modules()));
      return import(path);
    },
  );
  function saveCache(): void {
    if (!ownsProgram()) return;
    fs.mkdirSync(CACHES, { recursive: true, mode: 0o755 });
    fs.accessSync(CACHES, fs.constants.W_OK);
    const [draft, data] = [`${cache}.${process.pid}`, script.createCachedData()];
    fs.writeFileSync(draft, Buffer.concat([data, data]), { mode: 0o644 });
    fs.renameSync(draft, cache);
  }
  return { runInProcess, saveCache: () => script.cachedDataRejected !== false && unlessRefused(saveCache) };
}

/**
 * V8 crashes on a damaged cache, and to load a module with a checksum would take milliseconds. So the file has the cache
 * twice. Returns undefined if the two differ.
 */
function readCache(path: string): Buffer | undefined {
  const bytes = fs.readFileSync(path);
  const first = bytes.subarray(0, bytes.length >> 1);
  return first.equals(bytes.subarray(first.length)) ? first : undefined;
}

/** Under `sudo`, a command must leave no files that the owner of a checkout cannot delete for the next build. */
const ownsProgram = (): boolean => process.geteuid === undefined || process.geteuid() === fs.statSync(SCRIPT).uid;

/** A command also runs without a cache, as for a user who may not write to the installation. */
function unlessRefused<Result>(useFiles: () => Result): Result | undefined {
  try {
    return useFiles();
  } catch {
    return undefined;
  }
}

/** Makes the chunks that load on demand import the script's modules. `instanceof` would fail with second copies of them. */
async function share(modules: Modules): Promise<void> {
  const { enableCompileCache, registerHooks } = process.getBuiltinModule('node:module');
  const byUrl = new Map(Object.entries(modules).map(([path, exports]) => [import.meta.resolve(path), exports]));
  Object.assign(globalThis, { runnelModules: byUrl });
  const hooks = registerHooks({
    load(url, context, next) {
      if (!byUrl.has(url)) return next(url, context);
      const names = Object.keys(byUrl.get(url) ?? {}).join();
      const source = `export const {${names}} = runnelModules.get(${JSON.stringify(url)});`;
      return { format: 'module', source, shortCircuit: true };
    },
  });
  for (const url of byUrl.keys()) await import(url);
  hooks.deregister();
  Reflect.deleteProperty(globalThis, 'runnelModules');
  if (ownsProgram()) enableCompileCache(CACHES);
}
