import { DatabaseSync } from '@photostructure/sqlite';
import type { Connection } from './connection.ts';

/** Connects to a file, which is made if it is missing and may be written, or to ':memory:'. */
export const connectNative = (name: string, readOnly = false): Connection =>
  new DatabaseSync(name, { readOnly, readBigInts: true, returnArrays: true });
