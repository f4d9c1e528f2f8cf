/**
 * What the storage tests run in processes of their own, so that they can be killed: `node storage-child.mjs <command>
 * <folder> [unprivileged]`. Prints one JSON value a line.
 */
import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../../protocols/errors.ts';
import { writeFileDurably } from '../../../src/adapters/files/files.ts';
import { lockDataFolder } from '../../../src/adapters/files/lock.ts';
import { openDatabase } from '../../../src/adapters/sqlite/sqlite-database.ts';

function print(value: unknown): void {
  writeSync(1, `${JSON.stringify(value)}\n`);
}

/** Each transaction writes two rows; its number is printed once it is committed. */
function writeForEver(folder: string): void {
  const database = openDatabase({ path: join(folder, 'node.db') });
  database.migrate('test', [
    { name: 'create', sql: 'CREATE TABLE rows (n INTEGER NOT NULL, part INTEGER NOT NULL, filler BLOB) STRICT' },
  ]);
  for (let n = 0; ; n++) {
    database.transaction(() => {
      for (const part of [0, 1])
        database.run('INSERT INTO rows VALUES (?, ?, ?)', n, part, new Uint8Array(5_000).fill(n));
    });
    print(n);
  }
}

/**
 * Root may write anywhere. The process becomes nobody only once its code is loaded, which may lie where nobody may not
 * look.
 */
function dropPrivileges(): void {
  if (process.getuid?.() !== 0) return;
  process.setgroups?.([]);
  process.setgid?.(65_534);
  process.setuid?.(65_534);
}

const [, , command, folder = '', rights] = process.argv;
if (rights === 'unprivileged') dropPrivileges();
try {
  if (command === 'lock') {
    lockDataFolder(folder);
    print('locked');
    setInterval(() => undefined, 1_000); // until it is killed
  } else if (command === 'write') {
    writeForEver(folder);
  } else if (command === 'replace') {
    writeFileDurably(join(folder, 'backup'), 'new'.repeat(100_000));
    print('replaced');
  } else if (command === 'open') {
    openDatabase({ path: join(folder, 'node.db') });
    print('opened');
  }
} catch (error) {
  if (!(error instanceof RunnelError)) throw error;
  print({ code: error.code, details: error.details });
  process.exitCode = 1;
}
