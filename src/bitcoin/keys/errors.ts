import { RunnelError } from '../../../protocols/errors.ts';

export type KeysErrorCode =
  | 'invalid_mnemonic'
  | 'seed_missing'
  | 'seed_exists'
  | 'seed_damaged'
  | 'seed_newer'
  | 'seed_encrypted'
  | 'seed_not_encrypted'
  | 'empty_passphrase'
  /** The passphrase was not valid UTF-8, so characters were lost in decoding. */
  | 'misread_passphrase'
  | 'wrong_passphrase'
  | 'commitment_not_superseded'
  | 'commitment_revoked';

/**
 * Thrown if the seed cannot be read or created, or if the signer refuses a request. The error's `message`, `details`
 * and `cause` never contain a secret.
 */
export class KeysError extends RunnelError {
  declare readonly code: KeysErrorCode;

  constructor(code: KeysErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
