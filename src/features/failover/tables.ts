import { letOthersWork } from '../../common/runtime/other-work.ts';
import type { Database } from '../../common/storage/database.ts';
import { decodeStatements } from '../../common/storage/statements.ts';
import { digestOf, dump } from './dump.ts';
import type { CopyFolder, Tables } from './host.ts';
import { replay } from './record.ts';

/** Does the work of `Tables` in this thread. */
export function tablesOf(database: Database, close: () => void = () => {}): Tables {
  const chunks = dump(database);
  const closing = new AbortController();
  async function run(lists: readonly Uint8Array[], foreignKeys: 'ON' | 'OFF'): Promise<void> {
    database.execute(`PRAGMA foreign_keys = ${foreignKeys}`);
    database.transaction(() => lists.forEach((list) => replay(database, decodeStatements(list))));
    database.execute('PRAGMA foreign_keys = ON');
    await letOthersWork();
  }
  return {
    nextChunk: async () => chunks.next().value as Uint8Array | undefined,
    // A row may come before the one that it refers to.
    restore: (chunk) => run([chunk], 'OFF'),
    replay: (records) => run(records, 'ON'),
    digest: () => digestOf(database, closing.signal),
    close() {
      closing.abort();
      close();
    },
  };
}

/** Returns the folder's tables as they are now. */
export function frozenTables(folder: CopyFolder): Tables {
  if (folder.threads !== undefined) return folder.threads.frozen();
  const frozen = folder.freeze();
  return tablesOf(frozen, () => frozen.close());
}

export function emptyTables(folder: CopyFolder): Tables {
  if (folder.threads !== undefined) return folder.threads.empty();
  const scratch = folder.scratch();
  return tablesOf(scratch.database, () => scratch.discard());
}
