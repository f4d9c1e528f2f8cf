/** Runs the checks of `runnel doctor` that read the files of the data folder. */
import { existsSync } from 'node:fs';
import { archiveFilesIn } from '../../adapters/files/archive-files.ts';
import { lockDataFolder, lockHolder } from '../../adapters/files/lock.ts';
import { towerFlagOf } from '../../daemon/data-files.ts';
import { checkArchive } from '../../daemon/doctor/archive-check.ts';
import { checkDatabase } from '../../daemon/doctor/database-check.ts';
import { skipped, type Finding } from '../../daemon/doctor/finding.ts';
import { exitStatus, NotDoneError } from '../exit.ts';
import type { Surroundings } from '../main.ts';
import { requireOwner } from './require-owner.ts';

export type DataCheck = Finding & { readonly name: 'database' | 'archive' };

/** Without a terminal, each report of progress takes a line. */
const PROGRESS_LINE_MS = 5_000;

/** Only reads, so the node may be running. */
export async function checkData(dataDir: string, surroundings: Surroundings): Promise<DataCheck[]> {
  requireFolder(dataDir, 'data folder');
  const database = await withProgress('database', surroundings, async (onProgress) =>
    towerFlagOf(dataDir) === '--tower-only'
      ? [skipped('this folder holds a tower and no node')]
      : checkDatabase(dataDir, onProgress),
  );
  const archive = await withProgress('archive', surroundings, (onProgress) => checkArchive(dataDir, onProgress));
  return [...database, ...archive];
}

/** Holds the lock of the data folder, so that no node appends to a file while the file is replaced. */
export async function recoverArchive(dataDir: string, surroundings: Surroundings): Promise<DataCheck[]> {
  const { path } = archiveFilesIn(dataDir);
  requireFolder(path, 'archive');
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

function requireFolder(path: string, what: string): void {
  if (existsSync(path)) return;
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
