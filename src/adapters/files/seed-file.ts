import { scryptSync } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { xchacha20poly1305 } from '@noble/ciphers/chacha.js';
import { fromString } from 'uint8arrays/from-string';
import { toString } from 'uint8arrays/to-string';
import { z } from 'zod';
import { bytesOf, hexOf } from '../../../protocols/hex.ts';
import { KeysError } from '../../bitcoin/keys/errors.ts';
import { normalizeMnemonic } from '../../bitcoin/keys/mnemonic.ts';
import { birthHeightIn, wordsIn } from '../../bitcoin/keys/written-words.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import { toStorageError } from '../../common/storage/errors.ts';
import { writeFileDurably } from './files.ts';
import { readTextFile } from './read-file.ts';

const SEED_FILE = 'seed';
/** A text with 24 words is much shorter, also with notes around them. */
const MAX_WORDS_BYTES = 64 * 1024;
const VERSION = 1;

/** These costs of scrypt apply to new files: 128 MiB of memory and about half a second. */
const SCRYPT = { n: 2 ** 17, r: 8, p: 1 } as const;

const hex = (bytes: number) => z.string().regex(new RegExp(`^[0-9a-f]{${bytes * 2}}$`));
const encryptedSchema = z.strictObject({
  version: z.literal(VERSION),
  kdf: z.literal('scrypt'),
  // The costs are limited, so that a file made by somebody else cannot take all memory.
  n: z
    .number()
    .int()
    .min(2)
    .max(2 ** 20)
    .refine((n) => Number.isInteger(Math.log2(n))),
  r: z.number().int().min(1).max(16),
  p: z.number().int().min(1).max(16),
  salt: hex(32),
  cipher: z.literal('xchacha20poly1305'),
  nonce: hex(24),
  ciphertext: z.string().regex(/^([0-9a-f]{2}){17,1024}$/),
});
const plainSchema = z.strictObject({ version: z.literal(VERSION), mnemonic: z.string().max(1_000) });
const fileSchema = z.union([plainSchema, encryptedSchema]);
type EncryptedSeed = z.infer<typeof encryptedSchema>;

/** Tells whether a data folder has a seed, and whether reading it needs a passphrase. Throws as `readSeedFile` does. */
export function seedFileState(folder: string): 'absent' | 'plain' | 'encrypted' {
  if (!existsSync(join(folder, SEED_FILE))) return 'absent';
  return 'mnemonic' in parseFile(folder) ? 'plain' : 'encrypted';
}

/**
 * Writes a new data folder's seed file (mode 0600), encrypted if there is a passphrase. Never replaces an existing file
 * (`seed_exists`). Throws `KeysError`, or `StorageError` if the disk refuses.
 */
export function writeSeedFile(
  folder: string,
  words: string,
  options: { readonly passphrase?: string | undefined; readonly randomBytes: RandomBytes },
): void {
  const path = join(folder, SEED_FILE);
  if (existsSync(path))
    throw new KeysError('seed_exists', `${path} exists and is never overwritten (move it away to start anew)`, {
      path,
    });
  writeFileDurably(path, contentOf(normalizeMnemonic(words), options));
}

/**
 * Encrypts the seed of a data folder under another passphrase, or stores it in plain text if `to` is undefined. The
 * seed itself stays the same. A crash leaves the old file. Throws as `readSeedFile` and `writeSeedFile` do.
 */
export function changePassphrase(
  folder: string,
  change: { readonly from: string | undefined; readonly to: string | undefined; readonly randomBytes: RandomBytes },
): void {
  const mnemonic = readSeedFile(folder, change.from);
  const content = contentOf(mnemonic, { passphrase: change.to, randomBytes: change.randomBytes });
  writeFileDurably(join(folder, SEED_FILE), content);
}

/**
 * Returns the mnemonic of a data folder. Throws `KeysError`: `seed_missing`, `seed_damaged`, `seed_newer`,
 * `seed_encrypted` if a passphrase is needed, `seed_not_encrypted` if one is given but not needed, `wrong_passphrase`.
 */
export function readSeedFile(folder: string, passphrase?: string): string {
  const path = join(folder, SEED_FILE);
  if (!existsSync(path)) throw new KeysError('seed_missing', `no seed at ${path}`, { path });
  const file = parseFile(folder);
  if (!('mnemonic' in file)) {
    if (passphrase !== undefined) return decrypt(file, passphrase, path);
    throw new KeysError(
      'seed_encrypted',
      `${path} is encrypted: give its passphrase in RUNNEL_PASSPHRASE, or in a file that --passphrase-file names`,
      { path },
    );
  }
  if (passphrase !== undefined) {
    throw new KeysError(
      'seed_not_encrypted',
      `${path} is not encrypted, yet a passphrase is given: encrypt it with \`runnel passphrase\`, or leave the ` +
        'passphrase out',
      { path },
    );
  }
  try {
    return normalizeMnemonic(file.mnemonic);
  } catch {
    throw damaged(path);
  }
}

/**
 * Returns the mnemonic in a user's text file, which may also be the seed file of another data folder, and the birth
 * height beside it. Throws `KeysError` (`invalid_mnemonic`, or `seed_encrypted`), or `InputError`.
 */
export function readWrittenSeed(path: string): { readonly words: string; readonly birthHeight: number | undefined } {
  const text = readTextFile(path, MAX_WORDS_BYTES);
  return { words: mnemonicIn(text, path), birthHeight: birthHeightIn(text) };
}

function mnemonicIn(text: string, path: string): string {
  const stored = text.trimStart().startsWith('{') ? fileSchema.safeParse(jsonOf(text)).data : undefined;
  if (stored === undefined) return wordsIn(text);
  if ('mnemonic' in stored) return normalizeMnemonic(stored.mnemonic);
  throw new KeysError(
    'seed_encrypted',
    `${path} is an encrypted seed file: put it into the data folder as \`seed\`, and start with its passphrase`,
    { path },
  );
}

/** Returns undefined if the text is not JSON. A parser's message would quote the text, which may be the seed. */
function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Tells whether a passphrase has lost letters, because its bytes were not UTF-8. U+FFFD then stands for each letter, so
 * that every passphrase of the same length is the same. A NUL comes from UTF-16 without a byte-order mark.
 */
export const isMisread = (passphrase: string): boolean => /[\ufffd\0]/.test(passphrase);

function parseFile(folder: string): z.infer<typeof fileSchema> {
  const path = join(folder, SEED_FILE);
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    throw toStorageError(error, path, 'reading');
  }
  const content = jsonOf(text);
  const parsed = fileSchema.safeParse(content);
  if (parsed.success) return parsed.data;
  const version = z.object({ version: z.number() }).safeParse(content).data?.version;
  if (version !== undefined && version > VERSION) {
    throw new KeysError(
      'seed_newer',
      `${path} has format version ${version}, this program reads ${VERSION} (run a later one)`,
      { path, version },
    );
  }
  throw damaged(path);
}

function damaged(path: string): KeysError {
  return new KeysError(
    'seed_damaged',
    `${path} is damaged (restore it from a backup or from its words; it was left as it is)`,
    { path },
  );
}

function contentOf(
  mnemonic: string,
  { passphrase, randomBytes }: { readonly passphrase?: string | undefined; readonly randomBytes: RandomBytes },
): string {
  const content =
    passphrase === undefined ? { version: VERSION, mnemonic } : encrypt(mnemonic, passphrase, randomBytes);
  return `${JSON.stringify(content, undefined, 2)}\n`;
}

function encrypt(mnemonic: string, passphrase: string, randomBytes: RandomBytes): EncryptedSeed {
  if (passphrase === '') throw new KeysError('empty_passphrase', 'an empty passphrase encrypts nothing');
  if (isMisread(passphrase)) {
    throw new KeysError(
      'misread_passphrase',
      'the passphrase is not UTF-8, so its letters are lost: save its file as UTF-8, or use a terminal with UTF-8',
    );
  }
  const salt = hexOf(randomBytes(32));
  const nonce = randomBytes(24);
  const key = deriveKey(passphrase, { ...SCRYPT, salt });
  const ciphertext = xchacha20poly1305(key, nonce).encrypt(fromString(mnemonic));
  return {
    version: VERSION,
    kdf: 'scrypt',
    ...SCRYPT,
    salt,
    cipher: 'xchacha20poly1305',
    nonce: hexOf(nonce),
    ciphertext: hexOf(ciphertext),
  };
}

function decrypt(file: EncryptedSeed, passphrase: string, path: string): string {
  const cipher = xchacha20poly1305(deriveKey(passphrase, file), bytesOf(file.nonce));
  let mnemonic: string;
  try {
    mnemonic = toString(cipher.decrypt(bytesOf(file.ciphertext)));
  } catch {
    const why = isMisread(passphrase) ? 'the passphrase is not UTF-8' : 'or the file is damaged';
    throw new KeysError('wrong_passphrase', `the passphrase does not decrypt ${path} (${why})`, { path });
  }
  return normalizeMnemonic(mnemonic);
}

function deriveKey(passphrase: string, { n, r, p, salt }: Pick<EncryptedSeed, 'n' | 'r' | 'p' | 'salt'>): Uint8Array {
  const maxmem = 256 * n * r + 1024 * r * p;
  return scryptSync(passphrase.normalize('NFKD'), bytesOf(salt), 32, { N: n, r, p, maxmem });
}
