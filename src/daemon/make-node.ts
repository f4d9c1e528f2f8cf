/** Writes the first files of a data folder, for `runnel init`. */
import { randomBytes } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RunnelError } from '../../protocols/errors.ts';
import { BACKUP_FILE } from '../adapters/files/backup-file.ts';
import { writeFileDurably } from '../adapters/files/files.ts';
import { lockDataFolder } from '../adapters/files/lock.ts';
import { writeSeedFile } from '../adapters/files/seed-file.ts';
import { openDatabase } from '../adapters/sqlite/sqlite-database.ts';
import { seedFromMnemonic } from '../bitcoin/keys/mnemonic.ts';
import { createSigner } from '../bitcoin/keys/signer.ts';
import { CONFIG_FILE, type Config } from './config/config.ts';
import { DATABASE_FILE, PAGE_BYTES, PAIRING_FILE, TOWER_DATABASE_FILE } from './data-files.ts';
import { originOfSeed } from './made-seed.ts';

export interface NewNode {
  readonly dataDir: string;
  readonly network: Config['network'];
  /** The text of `runneld.toml`, or undefined if the folder has one. */
  readonly settings: string | undefined;
  /** Undefined if the first start will restore the seed. */
  readonly seed:
    | { readonly mnemonic: string; readonly passphrase: string | undefined; readonly wordsFile: string | undefined }
    | undefined;
}

/** Returns a file which shows that the folder is in use, or undefined if it has none. */
export const fileOfNode = (dataDir: string): string | undefined =>
  ['seed', DATABASE_FILE, BACKUP_FILE, TOWER_DATABASE_FILE, PAIRING_FILE]
    .map((name) => join(dataDir, name))
    .find((path) => existsSync(path));

/** Writes all files or none, and replaces none. Returns the node's id if there is a seed. */
export function makeNode({ dataDir, network, settings, seed }: NewNode): Uint8Array | undefined {
  const lock = lockDataFolder(dataDir);
  const made: string[] = [];
  const claim = (path: string): string => {
    if (existsSync(path))
      throw new RunnelError('seed_exists', `${path} exists, and is never overwritten: nothing was changed`);
    made.push(path);
    return path;
  };
  try {
    if (settings !== undefined) writeFileDurably(claim(join(dataDir, CONFIG_FILE)), settings);
    if (seed === undefined) return undefined;
    // The words are safe before there is a seed that could receive money.
    if (seed.wordsFile !== undefined) writeFileDurably(claim(seed.wordsFile), `${seed.mnemonic}\n`);
    claim(join(dataDir, 'seed'));
    writeSeedFile(dataDir, seed.mnemonic, {
      passphrase: seed.passphrase,
      randomBytes: (size) => new Uint8Array(randomBytes(size)),
    });
    const { nodeId } = createSigner(seedFromMnemonic(seed.mnemonic), network).node;
    // Without this record the first start would take the seed for an old one, whose channels are lost.
    const database = openDatabase({ path: claim(join(dataDir, DATABASE_FILE)), pageBytes: PAGE_BYTES });
    try {
      originOfSeed(database, nodeId, 'new');
    } finally {
      database.close();
    }
    return nodeId;
  } catch (error) {
    for (const path of made) rmSync(path, { force: true });
    throw error;
  } finally {
    lock.release();
  }
}
