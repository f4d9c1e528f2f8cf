/** Runs the checks of `runnel doctor` that read the files of the data folder. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { archiveFilesIn } from '../../adapters/files/archive-files.ts';
import { lockDataFolder, lockHolder } from '../../adapters/files/lock.ts';
import { DATABASE_FILE, towerFlagOf } from '../../daemon/data-files.ts';
import { checkArchive } from '../../daemon/doctor/archive-check.ts';
import { checkDatabase } from '../../daemon/doctor/database-check.ts';
import { skipped, type Finding } from '../../daemon/doctor/finding.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import { requireOwner } from './require-owner.ts';

export type DataCheck = Finding & { readonly name: 'database' | 'archive' };

/** Without a terminal, each report of progress takes a line. */
const PROGRESS_LINE_MS = 5_000;

/** Writes to no file of the node, so the node may be running. `accepts` accepts the damaged rows that are found. */
export async function checkData(dataDir: string, surroundings: Surroundings, accepts: boolean): Promise<DataCheck[]> {
  requireExisting(dataDir, 'data folder');
  if (accepts) requireOwner(requireExisting(join(dataDir, DATABASE_FILE), 'database'), 'doctor --accept-damage');
  const database = await withProgress('database', surroundings, async (onProgress) =>
    towerFlagOf(dataDir) === '--tower-only'
      ? [skipped('this folder holds a tower and no node')]
      : checkDatabase(dataDir, onProgress, accepts),
  );
  const archive = await withProgress('archive', surroundings, (onProgress) => checkArchive(dataDir, onProgress));
  return [...database, ...archive];
}

/** Holds the lock of the data folder, so that no node appends to a file while the file is replaced. */
export async function recoverArchive(dataDir: string, surroundings: Surroundings): Promise<DataCheck[]> {
  const { path } = archiveFilesIn(dataDir);
  requireExisting(path, 'archive');
  requireOwner(path, 'doctor --recover-archive');
  if (lockHolder(dataDir) !== undefined) {
    const message = `the archive cannot be recovered while a node runs in ${dataDir}`;
    const hint = 'stop the node with `runnel stop`, and repeat the command';
    throw new NotDoneError(exitStatus.failed, 'storage_locked', message, hint);
  }
  const lock = lockDataFolder(dataDir);
  try {
    return await withProgress('archive', surroundings, (onProgress) =>
      checkArchive(dataDir, onProgress, { recover: true }),
    );
  } finally {
    lock.release();
  }
}

function requireExisting(path: string, what: string): string {
  if (existsSync(path)) return path;
  const hint = "name the node's data folder with --datadir or RUNNEL_DIR";
  throw new NotDoneError(exitStatus.failed, 'storage_io', `there is no ${what} at ${path}`, hint);
}

async function withProgress(
  name: DataCheck['name'],
  { terminal, err }: Surroundings,
  check: (onProgress: (done: number, total: number) => void) => Promise<Finding[]>,
): Promise<DataCheck[]> {
  let shown = { percent: -1, atMs: -Infinity };
  function onProgress(done: number, total: number): void {
    const percent = Math.floor((100 * done) / Math.max(1, total));
    if (percent <= shown.percent) return;
    const text = `checking the ${name}: ${percent}%`;
    if (terminal !== undefined) terminal.write(`\r\u001b[K${text}`);
    else if (performance.now() - shown.atMs >= PROGRESS_LINE_MS) err(`${text}\n`);
    else return;
    shown = { percent, atMs: performance.now() };
  }
  try {
    return (await check(onProgress)).map((finding) => ({ name, ...finding }));
  } finally {
    terminal?.write('\r\u001b[K');
  }
}
