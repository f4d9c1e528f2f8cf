/** `runnel audit export` writes a channel's header and its journal into one file, page by page. */
import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { syncFolder } from '../../../adapters/files/files.ts';
import { exitStatus, NotDoneError } from '../../../cli/exit.ts';
import type { Progress } from '../../../cli/follow.ts';
import type { Client, Input, Output } from '../../../sdk/client/client.ts';
import { writeAuditFile } from '../write-file.ts';

/**
 * Writes the lines of a channel's audit file through `write`, one after the other. Throws `NotDoneError` if the journal
 * changes meanwhile.
 */
export async function exportLines(
  client: Client,
  input: Input<'audit'>,
  progress: Progress,
  write: (text: string) => void,
): Promise<Output<'audit'>> {
  const audit = await client.audit(input);
  const readPage = (from: number, limit: number) => {
    progress.show(`${from - audit.first} of ${audit.numEntries} entries …`);
    return client.journal({ channel: audit.channelId, from, limit });
  };
  const isWhole = await writeAuditFile(audit, readPage, write);
  progress.clear();
  if (!isWhole) throw moved();
  return audit;
}

/** Writes the lines to a file that only its owner can read. A crash leaves no partial file. */
export async function exportToFile(
  client: Client,
  input: Input<'audit'>,
  progress: Progress,
  path: string,
): Promise<Output<'audit'>> {
  const temporary = `${path}.new`;
  const file = attempt(path, () => {
    rmSync(temporary, { force: true });
    return openSync(temporary, 'wx', 0o600);
  });
  let audit: Output<'audit'>;
  try {
    audit = await exportLines(client, input, progress, (text) => attempt(path, () => writeFileSync(file, text)));
    attempt(path, () => fsyncSync(file));
  } catch (error) {
    closeSync(file);
    rmSync(temporary, { force: true });
    throw error;
  }
  attempt(path, () => {
    closeSync(file);
    renameSync(temporary, path);
    syncFolder(dirname(path));
  });
  return audit;
}

function attempt<T>(path: string, write: () => T): T {
  try {
    return write();
  } catch (error) {
    throw new NotDoneError(
      exitStatus.failed,
      'file_unwritable',
      `${path} cannot be written: ${(error as Error).message}`,
    );
  }
}

const moved = (): NotDoneError =>
  new NotDoneError(
    exitStatus.failed,
    'journal_moved',
    'the node deleted old journal entries during the export',
    'run the export again: it now begins at a later entry',
  );
