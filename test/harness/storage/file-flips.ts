/** Flips bits in the database file of a running node. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import type { Database } from '../../../src/common/storage/database.ts';
import { Mesh } from '../../../src/devnet/testing/simulated/mesh.ts';
import { NodeOnFiles } from './node-on-files.ts';

/** Flips the last bit of `key` in the pages of one table or index. A page may also hold earlier forms of a row. */
export function flipInFile(database: Database, tree: string, key: Uint8Array): void {
  database.get('PRAGMA wal_checkpoint(TRUNCATE)');
  const [before, bytes] = [readFileSync(database.path), readFileSync(database.path)];
  const sql = 'SELECT pgoffset AS start, pgsize AS size FROM dbstat WHERE name = ?';
  for (const { start, size } of database.all<{ start: number; size: number }>(sql, tree)) {
    const page = bytes.subarray(start, start + size);
    for (let at = page.indexOf(key); at >= 0; at = page.indexOf(key, at + 1)) page[at + key.length - 1]! ^= 1;
  }
  expect(bytes.equals(before)).toBe(false);
  writeFileSync(database.path, bytes);
  database.get('PRAGMA shrink_memory');
}

export async function nodeOnFiles() {
  const mesh = await Mesh.create({ seed: 'keys', nodes: ['alice'], isStrict: false });
  const files = new NodeOnFiles(mesh, 'bob');
  onTestFinished(() => {
    files.remove();
    mesh.end();
  });
  await files.start({});
  return { mesh, files, alice: mesh.named('alice'), bob: files.self };
}
