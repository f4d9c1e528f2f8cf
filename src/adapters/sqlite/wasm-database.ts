/** In-memory databases for the browser, using SQLite's official WebAssembly build. */
import type * as Wasm from '@sqlite.org/sqlite-wasm';
import type { RewindableDatabase } from '../../common/storage/database.ts';
import { ConnectedDatabase } from './connected-database.ts';
import type { Bindable, Connection, PreparedStatement } from './connection.ts';

export function openWasmDatabase(sqlite: Wasm.Sqlite3Static): RewindableDatabase {
  const database = new sqlite.oo1.DB(':memory:');
  database.exec('PRAGMA foreign_keys = ON; PRAGMA trusted_schema = OFF');
  const connection: Connection = {
    get isTransaction() {
      return sqlite.wasm.exports.sqlite3_get_autocommit(database.pointer) === 0;
    },
    exec: (sql) => withErrcode(() => database.checkRc(sqlite.capi.sqlite3_exec(database, sql, 0, 0, 0))),
    prepare: (sql) => withErrcode(() => prepare(sqlite, database, sql)),
    close: () => database.close(),
  };
  return new ConnectedDatabase(connection, ':memory:', false);
}

function prepare({ capi, wasm }: Wasm.Sqlite3Static, database: Wasm.Database, sql: string): PreparedStatement {
  const statement = database.prepare(sql);
  const { pointer } = statement;
  const names = statement.columnCount === 0 ? [] : statement.getColumnNames();
  // Call the C API directly, bypassing the library's JavaScript wrapper. The wrapper's `step` logs every error. Its
  // `get` returns small integers as JavaScript numbers, so we could not tell them from REAL values.
  const { sqlite3_step, sqlite3_reset, sqlite3_column_type, sqlite3_column_int64 } = wasm.exports;
  const { sqlite3_column_double, sqlite3_column_blob, sqlite3_column_bytes } = wasm.exports;

  function valueAt(column: number): Bindable {
    const type: number = sqlite3_column_type(pointer, column);
    if (type === capi.SQLITE_NULL) return null;
    if (type === capi.SQLITE_INTEGER) return sqlite3_column_int64(pointer, column);
    if (type === capi.SQLITE_FLOAT) return sqlite3_column_double(pointer, column);
    const start: number = sqlite3_column_blob(pointer, column);
    const end: number = start + sqlite3_column_bytes(pointer, column);
    return type === capi.SQLITE_TEXT
      ? utf8.decode(wasm.heap8u().subarray(start, end))
      : wasm.heap8u().slice(start, end);
  }

  const rowsOf = (parameters: Bindable[], limit = Infinity): Bindable[][] =>
    withErrcode(() => {
      const rows: Bindable[][] = [];
      if (parameters.length > 0) statement.bind(parameters);
      while (rows.length < limit && sqlite3_step(pointer) === capi.SQLITE_ROW)
        rows.push(names.map((_name, column) => valueAt(column)));
      // If the last `sqlite3_step` failed, `sqlite3_reset` returns that error.
      database.checkRc(sqlite3_reset(pointer));
      return rows;
    });

  return {
    columns: () => names.map((name) => ({ name })),
    get: (...parameters) => rowsOf(parameters, 1)[0],
    all: (...parameters) => rowsOf(parameters),
    run(...parameters) {
      rowsOf(parameters);
      return { changes: database.changes() };
    },
    finalize: () => void statement.finalize(),
  };
}

/** `ignoreBOM` makes the decoder keep a leading byte order mark, which is part of the stored text. */
const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

function withErrcode<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw error instanceof Error && 'resultCode' in error ? Object.assign(error, { errcode: error.resultCode }) : error;
  }
}
