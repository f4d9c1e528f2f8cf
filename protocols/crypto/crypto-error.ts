import { RunnelError } from '../errors.ts';

export type CryptoErrorCode =
  | 'invalid_secret_key'
  | 'invalid_public_key'
  | 'invalid_hash'
  | 'invalid_signature'
  | 'invalid_scalar'
  | 'invalid_result';

/** Thrown when a cryptographic operation receives invalid input or has no valid result. */
export class CryptoError extends RunnelError {
  declare readonly code: CryptoErrorCode;

  constructor(code: CryptoErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
