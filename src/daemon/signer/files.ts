/** Reads and writes the files of a signer's data folder. The node gets a copy of the pairing file. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { z } from 'zod';
import { RunnelError } from '../../../protocols/errors.ts';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { writeFileDurably } from '../../adapters/files/files.ts';
import { userPath } from '../../adapters/files/paths.ts';
import { readTextFile } from '../../adapters/files/read-file.ts';
import type { Pairing } from '../../features/signer/pairing.ts';
import { PAIRING_FILE } from '../data-files.ts';

export const SIGNER_DATABASE_FILE = 'signer.db';
/** A running signer writes this file anew, for the owner's commands. */
export const OWNER_FILE = 'owner.json';
/** `runnel signer lockout` writes this file first, so that a signer which is down never serves the node again. */
export const LOCKOUT_FILE = 'locked-out';

/** RUNNEL_DIR names a node's folder, so it does not count here. */
export const signerFolder = (named: string | undefined): string => userPath(named ?? join(homedir(), '.runnel-signer'));

const bytes = (size: number) =>
  z
    .string()
    .regex(new RegExp(`^[0-9a-f]{${2 * size}}$`))
    .transform((hex) => bytesOf(hex));

const pairingSchema = z.object({
  version: z.literal(1),
  network: z.string(),
  descriptor: z.string(),
  signerId: bytes(33),
  walletKey: bytes(33),
  walletChainCode: bytes(32),
  nodeKey: bytes(32),
  backupKey: bytes(32),
  onionServiceKey: bytes(32),
  offerSecret: bytes(32),
});
const ownerSchema = z.object({ version: z.literal(1), address: z.string(), signerId: bytes(33), secretKey: bytes(32) });

export type OwnerAccess = Omit<z.output<typeof ownerSchema>, 'version'>;

function write(path: string, fields: object): void {
  const plain = Object.entries(fields).map(([key, value]) => [key, value instanceof Uint8Array ? hexOf(value) : value]);
  writeFileDurably(path, `${JSON.stringify({ version: 1, ...Object.fromEntries(plain) }, undefined, 2)}\n`);
}

function read<Fields>(path: string, schema: z.ZodType<Fields>, advice: string): Fields {
  const text = readTextFile(path, 2 ** 16);
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    // The parser's message may quote a secret.
    throw new RunnelError('invalid_file', `${path} is damaged, or from a later version of Runnel: ${advice}`);
  }
}

export const writePairing = (folder: string, pairing: Pairing): void => write(join(folder, PAIRING_FILE), pairing);
export const readPairing = (folder: string): Pairing =>
  read(join(folder, PAIRING_FILE), pairingSchema, "copy it again from the signer's data folder");

export const writeOwnerAccess = (folder: string, access: OwnerAccess): void => write(join(folder, OWNER_FILE), access);
export const readOwnerAccess = (folder: string): OwnerAccess =>
  read(join(folder, OWNER_FILE), ownerSchema, 'restart the signer');
