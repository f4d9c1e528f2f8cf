export type Bindable = null | number | bigint | string | Uint8Array;

/**
 * The subset of the `node:sqlite` interface that a driver must implement. Errors must carry SQLite's result code in
 * `errcode`.
 */
export interface Connection {
  readonly isTransaction: boolean;
  exec(sql: string): unknown;
  prepare(sql: string): PreparedStatement;
  close(): unknown;
  enableDefensive?(isOn: boolean): void;
}

/** A prepared statement. It must return rows as arrays, and integers as bigints. */
export interface PreparedStatement {
  columns(): readonly { readonly name: string }[];
  get(...parameters: Bindable[]): unknown;
  all(...parameters: Bindable[]): unknown[];
  run(...parameters: Bindable[]): { readonly changes: number | bigint };
  /** Frees the statement, for drivers whose statements are not garbage-collected. */
  finalize?(): void;
}
