import { statSync } from 'node:fs';
import { dirname } from 'node:path';
import { shellWord } from '../../adapters/process/shell.ts';
import { exitStatus, NotDoneError } from '../exit.ts';

/** A file that root replaces belongs to root, and the node could no longer read it. */
export function requireOwner(path: string, verb: string): void {
  const { uid } = statSync(path);
  if (process.getuid === undefined || process.getuid() === uid) return;
  const hint = `run this as that user: sudo -u '#${uid}' runnel --datadir ${shellWord(dirname(path))} ${verb}`;
  throw new NotDoneError(exitStatus.failed, 'not_owner', `${path} belongs to another user (uid ${uid})`, hint);
}
