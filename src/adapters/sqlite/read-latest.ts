import type { Database } from '../../common/storage/database.ts';
import type { Statement } from '../../common/storage/statements.ts';
import { imageOf, restoreImage, type DatabaseImage } from './database-image.ts';
import { readRedoLog, redo, saltOf } from './redo-log.ts';
import { openDatabase } from './sqlite-database.ts';

/**
 * Reads a database with all that is in its redo log, whether its node runs or was killed, and changes neither. `work`
 * gets a copy in memory, so this suits only the small databases of tests.
 */
export function readLatest<Result>(path: string, work: (copy: Database) => Result): Result {
  const { image, statements } = partsOf(path);
  const copy = openDatabase({ path: ':memory:' });
  try {
    restoreImage(copy, image);
    copy.transaction(() => redo(copy, statements));
    return work(copy);
  } finally {
    copy.close();
  }
}

function partsOf(path: string): { readonly image: DatabaseImage; readonly statements: Statement[] } {
  const file = openDatabase({ path, readonly: true });
  try {
    for (;;) {
      const salt = saltOf(file);
      // If the node commits meanwhile, it may overwrite or remove the log.
      try {
        const statements = salt === 0 ? [] : readRedoLog(path, salt);
        const image = file.reading(() => (saltOf(file) === salt ? imageOf(file) : undefined));
        if (image !== undefined) return { image, statements };
      } catch (error) {
        if (saltOf(file) === salt) throw error;
      }
    }
  } finally {
    file.close();
  }
}
