import type { Database } from '../../common/storage/database.ts';
import { imageOf, restoreImage } from './database-image.ts';
import { readRedoLog, redo, saltOf } from './redo-log.ts';
import { openDatabase } from './sqlite-database.ts';

/**
 * Reads a database and any legacy redo log, without changing either. The callback `work` receives an in-memory copy of
 * the whole database, so this function is suitable only for small test databases.
 */
export function readLatest<Result>(path: string, work: (copy: Database) => Result): Result {
  const file = openDatabase({ path, readonly: true });
  const copy = openDatabase({ path: ':memory:' });
  try {
    const [salt, image] = file.reading(() => [saltOf(file), imageOf(file)] as const);
    restoreImage(copy, image);
    if (salt !== 0) copy.transaction(() => redo(copy, readRedoLog(path, salt)));
    return work(copy);
  } finally {
    copy.close();
    file.close();
  }
}
