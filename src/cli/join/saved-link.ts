/** Keeps the link that a node has joined by, so that `join` can run again without it, and `invite` can pass it on. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { readTextFile } from '../../adapters/files/read-file.ts';
import { InputError } from '../../common/input/errors.ts';
import { encodeInvitation, readInvitation, type Invitation } from '../../common/input/invitation.ts';
import { INVITATION_FILE } from '../../devnet/cluster/sharing/contract.ts';

const MAX_FILE_BYTES = 65_536;

export function savedInvitation(folder: string): Invitation | undefined {
  const path = join(folder, INVITATION_FILE);
  if (!existsSync(path)) return undefined;
  try {
    return readInvitation(readTextFile(path, MAX_FILE_BYTES));
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    throw new InputError('invalid_file', `${path} is damaged: delete it, and run \`runnel join\` with the link`);
  }
}

/** A link without a cluster does not replace one with a cluster, which the node still belongs to. */
export function saveInvitation(dataDir: string, invitation: Invitation): void {
  if (invitation.cluster === undefined && savedInvitation(dataDir)?.cluster !== undefined) return;
  writeFileDurably(join(dataDir, INVITATION_FILE), `${encodeInvitation(invitation)}\n`);
}
