import { KeysError, type KeysErrorCode } from '../bitcoin/keys/errors.ts';
import { ConfigError } from '../daemon/config/error.ts';

const passphraseErrors: readonly KeysErrorCode[] = [
  'seed_encrypted',
  'seed_not_encrypted',
  'wrong_passphrase',
  'misread_passphrase',
  'empty_passphrase',
];

/** Tells whether another start must fail in the same way, until the owner changes a setting. */
export function isWrongSetting(error: unknown): boolean {
  return error instanceof ConfigError || (error instanceof KeysError && passphraseErrors.includes(error.code));
}
