import { ZodError } from 'zod';
import { answerTo } from '../../api/error-answer.ts';

/** NIP-47, "Error codes". */
export type NwcErrorCode =
  | 'NOT_IMPLEMENTED'
  | 'INSUFFICIENT_BALANCE'
  | 'QUOTA_EXCEEDED'
  | 'RESTRICTED'
  | 'UNAUTHORIZED'
  | 'INTERNAL'
  | 'UNSUPPORTED_ENCRYPTION'
  | 'PAYMENT_FAILED'
  | 'NOT_FOUND'
  | 'OTHER';

export class NwcError extends Error {
  readonly code: NwcErrorCode;

  constructor(code: NwcErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

const CODES: Readonly<Record<string, NwcErrorCode>> = {
  budget_exceeded: 'QUOTA_EXCEEDED',
  right_missing: 'RESTRICTED',
  token_expired: 'UNAUTHORIZED',
  token_revoked: 'UNAUTHORIZED',
  internal_error: 'INTERNAL',
};

/** Translates what the node has thrown. The app learns nothing of a bug, which goes to `onBug`. */
export function nwcErrorOf(error: unknown, onBug: (error: unknown) => void): NwcError {
  if (error instanceof NwcError) return error;
  if (error instanceof ZodError) {
    const [{ path = [], message = '' } = {}] = error.issues;
    return new NwcError('OTHER', `${path.join('.') || 'params'}: ${message}`);
  }
  const { code, message } = answerTo(error, onBug).body;
  return new NwcError(CODES[code] ?? 'OTHER', message);
}
