import type { SqlParameter, SqlValue } from '../../common/storage/database.ts';
import { StorageError } from '../../common/storage/errors.ts';
import type { Bindable, Connection, PreparedStatement } from './connection.ts';

type Column = { readonly name: string; readonly kind: 'number' | 'signed' | 'unsigned' };

/**
 * Wraps a prepared statement to protect callers from the SQLite driver's quirks. Left to itself, the driver would bind
 * missing parameters as NULL, convert large numbers to REAL, and truncate strings at a NUL character.
 */
export class CachedStatement {
  readonly mayWrite: boolean;
  readonly #sql: string;
  readonly #parameterCount: number;
  readonly #columns: readonly Column[];
  readonly #native: PreparedStatement;

  constructor(database: Connection, sql: string) {
    this.mayWrite = !/^\s*(?:SELECT|WITH)\b/i.test(sql) || /\b(?:INSERT|UPDATE|DELETE|REPLACE)\b/i.test(sql);
    this.#sql = sql;
    this.#parameterCount = sql.split('?').length - 1;
    this.#native = database.prepare(sql);
    this.#columns = this.#native.columns().map(({ name }) => ({ name, kind: columnKind(name) }));
  }

  get(parameters: readonly SqlParameter[]): Record<string, SqlValue> | undefined {
    const row = this.#native.get(...this.#bind(parameters));
    return row === undefined ? undefined : this.#row(row);
  }

  all(parameters: readonly SqlParameter[]): Record<string, SqlValue>[] {
    return this.#native.all(...this.#bind(parameters)).map((row) => this.#row(row));
  }

  run(parameters: readonly SqlParameter[]): { changes: number } {
    return { changes: Number(this.#native.run(...this.#bind(parameters)).changes) };
  }

  finalize(): void {
    this.#native.finalize?.();
  }

  #bind(parameters: readonly SqlParameter[]): Bindable[] {
    if (parameters.length !== this.#parameterCount) {
      throw new StorageError(
        'storage_misuse',
        `${this.#parameterCount} parameters expected, ${parameters.length} given: ${this.#sql}`,
      );
    }
    return parameters.map((value) => this.#bindable(value));
  }

  #bindable(value: SqlParameter): Bindable {
    switch (typeof value) {
      case 'undefined':
        return null;
      case 'boolean':
        return value ? 1n : 0n;
      case 'number':
        if (Number.isSafeInteger(value)) return BigInt(value);
        if (Number.isFinite(value) && !Number.isInteger(value)) return value;
        throw new StorageError('storage_misuse', `${value} cannot be stored without loss: ${this.#sql}`);
      case 'bigint':
        if (BigInt.asIntN(64, value) === value) return value;
        throw new StorageError('storage_misuse', `${value} does not fit a signed 64-bit integer: ${this.#sql}`);
      case 'string':
        if (!value.includes('\0')) return value;
        throw new StorageError('storage_misuse', `text with a NUL character: ${this.#sql}`);
      default:
        if (value === null || ArrayBuffer.isView(value)) return value;
        throw new StorageError('storage_misuse', `an object cannot be stored: ${this.#sql}`);
    }
  }

  #row(values: unknown): Record<string, SqlValue> {
    const row: Record<string, SqlValue> = {};
    if (!Array.isArray(values))
      throw new StorageError('storage_io', `the driver returned a row that is not an array: ${this.#sql}`);
    for (const [index, column] of this.#columns.entries()) row[column.name] = this.#value(values[index], column);
    return row;
  }

  #value(value: unknown, column: Column): SqlValue {
    if (typeof value === 'bigint') {
      if (column.kind === 'signed') return value;
      if (column.kind === 'unsigned') return BigInt.asUintN(64, value);
      const number = Number(value);
      if (Number.isSafeInteger(number)) return number;
      throw new StorageError(
        'storage_misuse',
        `column ${column.name} holds ${value}, which is not a safe integer: ${this.#sql}`,
      );
    }
    if (value === null || typeof value === 'number' || typeof value === 'string') return value;
    if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    throw new StorageError('storage_io', `the driver gave a ${typeof value} in column ${column.name}: ${this.#sql}`);
  }
}

function columnKind(name: string): Column['kind'] {
  if (name.endsWith('_sat') || name.endsWith('_msat')) return 'signed';
  return name.endsWith('_u64') ? 'unsigned' : 'number';
}
