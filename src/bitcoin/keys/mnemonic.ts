import { entropyToMnemonic, mnemonicToSeedSync, validateMnemonic } from '@scure/bip39';
import { wordlist } from '@scure/bip39/wordlists/english.js';
import { nodeCrypto } from '../../../protocols/platform.ts';
import type { RandomBytes } from '../../common/runtime/clock.ts';
import { KeysError } from './errors.ts';

/** Generates a 24-word English BIP39 mnemonic (256 bits of entropy). The result must be kept secret. */
export function generateMnemonic(randomBytes: RandomBytes): string {
  return entropyToMnemonic(randomBytes(32), wordlist);
}

/**
 * Returns the words in BIP39's own form: lower case, one space between them. Throws `KeysError` unless there are 24
 * words with a correct checksum.
 */
export function normalizeMnemonic(words: string): string {
  const list = words.normalize('NFKD').trim().toLowerCase().split(/\s+/);
  const mnemonic = list.join(' ');
  if (list.length !== 24) throw new KeysError('invalid_mnemonic', `expected 24 words, got ${list.length}`);
  if (!validateMnemonic(mnemonic, wordlist)) {
    throw new KeysError(
      'invalid_mnemonic',
      'the words are not a BIP39 mnemonic: a word is not in the English list, or the checksum is wrong',
    );
  }
  return mnemonic;
}

/**
 * Returns the 64-byte seed of a valid mnemonic, using an empty BIP39 passphrase. The seed must be kept secret, since
 * all keys derive from it.
 */
export function seedFromMnemonic(mnemonic: string): Uint8Array {
  // BIP 39, "From mnemonic to seed". Prefer Node's native PBKDF2, which is about twenty times as fast as the JavaScript
  // version.
  if (nodeCrypto === undefined) return mnemonicToSeedSync(mnemonic);
  return new Uint8Array(nodeCrypto.pbkdf2Sync(mnemonic.normalize('NFKD'), 'mnemonic', 2_048, 64, 'sha512'));
}
