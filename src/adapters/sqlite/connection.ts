export type Bindable = null | number | bigint | string | Uint8Array;

/** A driver of SQLite offers this part of libsql's interface. Its errors have SQLite's result code in `rawCode`. */
export interface Connection {
  readonly inTransaction: boolean;
  exec(sql: string): unknown;
  prepare(sql: string): PreparedStatement;
  close(): unknown;
}

/** A statement gives rows as arrays, and integers as bigints. libsql must be told so by `raw` and `safeIntegers`. */
export interface PreparedStatement {
  raw?(isOn: true): unknown;
  safeIntegers?(isOn: true): unknown;
  columns(): readonly { readonly name: string }[];
  get(parameters: unknown[]): unknown;
  all(parameters: unknown[]): unknown[];
  run(parameters: unknown[]): { readonly changes: number };
  /** Frees the statement, where no garbage collector does. */
  finalize?(): void;
}
