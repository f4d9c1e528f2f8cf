import initSqlite, { type Sqlite3Static } from '@sqlite.org/sqlite-wasm';
import unpackWasm from '@sqlite.org/sqlite-wasm/sqlite3.wasm';
import type { RewindableDatabase } from '../../common/storage/database.ts';
import { StorageError } from '../../common/storage/errors.ts';
import { openWasmDatabase } from './wasm-database.ts';

/**
 * The SQLite package's init function accepts Emscripten's `instantiateWasm` option, but the package's types do not
 * declare it. Our reliance on this option is one reason why we pin the package's version.
 */
type Init = (options: {
  instantiateWasm(imports: WebAssembly.Imports, done: (instance: WebAssembly.Instance) => void): void;
}) => Promise<Sqlite3Static>;

let sqlite: Sqlite3Static | undefined;

/** Initializes SQLite from the WebAssembly binary embedded in the browser bundle. */
export async function loadSqlite(): Promise<void> {
  const module = await WebAssembly.compile(unpackWasm());
  // Disable the persistent file systems. We do not need them, and they would fetch another worker script.
  const vfs = { kvvfs: true, opfs: true, 'opfs-vfs': true, 'opfs-sahpool': true, 'opfs-wl': true };
  Object.assign(globalThis, { sqlite3ApiConfig: { disable: { vfs } } });
  sqlite = await (initSqlite as Init)({
    instantiateWasm: (imports, done) => done(new WebAssembly.Instance(module, imports)),
  });
}

export function openRewindable(): RewindableDatabase {
  if (sqlite === undefined) throw new StorageError('storage_misuse', 'SQLite is not loaded: await loadSqlite() first');
  return openWasmDatabase(sqlite);
}
