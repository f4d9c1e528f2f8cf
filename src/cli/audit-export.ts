/** `runnel audit export` writes a channel's header and its journal into one file, page by page. */
import { closeSync, fsyncSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { equals } from 'uint8arrays';
import { bytesOf } from '../../protocols/hex.ts';
import { syncFolder } from '../adapters/files/files.ts';
import { hashEntry } from '../lightning/channels/journal.ts';
import type { Client, Input, Output } from '../sdk/client/client.ts';
import { entryLine } from '../services/audit/entry-line.ts';
import { headerLine } from '../services/audit/header.ts';
import { exitStatus, NotDoneError } from './exit.ts';
import type { Progress } from './follow.ts';

/** One request asks for this many entries. */
const PAGE = 200;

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
  const { funding, node } = audit.signatures;
  write(`${headerLine(audit.header, { funding: bytesOf(funding), node: bytesOf(node) })}\n`);
  let previous: Uint8Array | undefined;
  for (let done = 0; done < audit.numEntries;) {
    progress.show(`${done} of ${audit.numEntries} entries …`);
    const { entries } = await client.journal({
      channel: audit.channelId,
      from: audit.first + done,
      limit: Math.min(PAGE, audit.numEntries - done),
    });
    const lines: string[] = [];
    for (const { sequence, text, hash } of entries) {
      const bytes = bytesOf(hash);
      const follows =
        sequence === audit.first + done && (previous === undefined || equals(hashEntry(previous, text), bytes));
      if (!follows) throw moved();
      lines.push(`${entryLine(text, bytes)}\n`);
      previous = bytes;
      done += 1;
    }
    if (lines.length === 0) throw moved();
    write(lines.join(''));
  }
  progress.clear();
  if (previous === undefined || !equals(previous, bytesOf(audit.headHash))) throw moved();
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
