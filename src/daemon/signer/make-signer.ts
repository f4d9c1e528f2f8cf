import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { StaticChannel } from '../../../machines/channel/connection/recovering.ts';
import { RunnelError } from '../../../protocols/errors.ts';
import { hexOf } from '../../../protocols/hex.ts';
import { BACKUP_FILE } from '../../adapters/files/backup-file.ts';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { lockDataFolder } from '../../adapters/files/lock.ts';
import { writeSeedFile } from '../../adapters/files/seed-file.ts';
import { commitPathOf, readCommitFile, writeCommitFile } from '../../adapters/sqlite/commit-file.ts';
import { CountedDatabase } from '../../adapters/sqlite/counted-database.ts';
import { openDatabase } from '../../adapters/sqlite/sqlite-database.ts';
import { seedFromMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../../bitcoin/keys/signer.ts';
import { highestIndexAt } from '../../features/signer/opening.ts';
import { pairingOf } from '../../features/signer/pairing.ts';
import { SignerStore } from '../../features/signer/store.ts';
import { decodeBackup } from '../../lightning/backup/backup-codec.ts';
import { DATABASE_FILE, PAGE_BYTES, PAIRING_FILE } from '../data-files.ts';
import { SIGNER_DATABASE_FILE, writePairing } from './files.ts';
import { SETTINGS_FILE, settingsText, type SignerSettings } from './settings.ts';

export interface NewSigner {
  readonly folder: string;
  readonly settings: SignerSettings;
  readonly mnemonic: string;
  readonly passphrase?: string | undefined;
  readonly wordsFile?: string | undefined;
  /** Present if the words have been used before. */
  readonly restored?: { readonly backup: string | undefined } | undefined;
}

const FILES = [SETTINGS_FILE, 'seed', SIGNER_DATABASE_FILE, PAIRING_FILE, BACKUP_FILE];

/** Throws if `makeSigner` would replace a file, or if the folder is a node's. */
export function expectNoSigner(folder: string, wordsFile: string | undefined): void {
  const paths = [...FILES, DATABASE_FILE].map((name) => join(folder, name)).concat(wordsFile ?? []);
  const used = paths.find((path) => existsSync(path));
  if (used !== undefined)
    throw new RunnelError('seed_exists', `${used} exists, and is never overwritten: name another file or folder`);
}

/** Writes all files of a signer's data folder, or none. Returns the node's id, and the channels of a backup. */
export function makeSigner({ folder, settings, mnemonic, passphrase, wordsFile, restored }: NewSigner): {
  readonly nodeId: Uint8Array;
  readonly channels: readonly StaticChannel[];
} {
  const { network, descriptor } = settings;
  const seed = seedFromMnemonic(mnemonic);
  const { node, backup: cipher } = createSigner(seed, network);
  const owner = { network, nodeId: node.nodeId, cipher };
  const channels = restored?.backup === undefined ? [] : decodeBackup(restored.backup, owner).channels;
  expectNoSigner(folder, wordsFile);
  const path = join(folder, SIGNER_DATABASE_FILE);
  const earlierCommit = readCommitFile(path);
  const lock = lockDataFolder(folder);
  try {
    if (wordsFile !== undefined) writeFileDurably(wordsFile, `${mnemonic}\n`);
    writeFileDurably(join(folder, SETTINGS_FILE), settingsText(settings));
    writeSeedFile(folder, mnemonic, { passphrase, randomBytes: (size) => new Uint8Array(randomBytes(size)) });
    writePairing(folder, pairingOf(seed, network, descriptor));
    if (restored?.backup !== undefined) writeFileDurably(join(folder, BACKUP_FILE), restored.backup);
    // The commit file of a lost signer would make the new database look like an earlier copy.
    rmSync(commitPathOf(path), { force: true });
    const file = openDatabase({ path, pageBytes: PAGE_BYTES });
    // This binds the database to the seed.
    const database = new CountedDatabase(file, hexOf(node.nodeId), () => {});
    try {
      SignerStore.create(database, restored === undefined ? 0 : highestIndexAt(Date.now()) + 1);
    } finally {
      database.close();
    }
    return { nodeId: node.nodeId, channels };
  } catch (error) {
    for (const made of FILES.map((name) => join(folder, name)).concat(wordsFile ?? [])) rmSync(made, { force: true });
    // The owner may put an old database back next, which only this file reveals.
    if (earlierCommit !== undefined) writeCommitFile(path, earlierCommit);
    throw error;
  } finally {
    lock.release();
  }
}
