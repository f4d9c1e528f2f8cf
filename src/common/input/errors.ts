import { RunnelError } from '../../../protocols/errors.ts';

export type InputErrorCode =
  /** The bytes are not text in UTF-8, nor in UTF-16 with a byte-order mark. */
  | 'invalid_encoding'
  | 'invalid_amount'
  | 'invalid_answer'
  | 'invalid_value'
  | 'invalid_link'
  | 'invalid_psbt'
  | 'invalid_tower_address'
  | 'file_unreadable'
  | 'file_too_large'
  | 'invalid_file';

/**
 * Thrown for text from people that cannot be read. The message says what was expected and what to do. It never quotes
 * the content of a file, which may be a secret.
 */
export class InputError extends RunnelError {
  declare readonly code: InputErrorCode;

  constructor(code: InputErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
