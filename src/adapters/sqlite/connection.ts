export type Bindable = null | number | bigint | string | Uint8Array;

/** A driver of SQLite offers this part of `node:sqlite`'s interface. Its errors have SQLite's result code in `errcode`. */
export interface Connection {
  readonly isTransaction: boolean;
  exec(sql: string): unknown;
  prepare(sql: string): PreparedStatement;
  close(): unknown;
}

/** A statement gives rows as arrays, and integers as bigints. */
export interface PreparedStatement {
  columns(): readonly { readonly name: string }[];
  get(...parameters: Bindable[]): unknown;
  all(...parameters: Bindable[]): unknown[];
  run(...parameters: Bindable[]): { readonly changes: number | bigint };
  /** Frees the statement, where no garbage collector does. */
  finalize?(): void;
}
