import { RunnelError } from '../../../protocols/errors.ts';

export type CoverErrorCode =
  | 'tower_unknown'
  | 'tower_exists'
  | 'too_many_towers'
  | 'tower_unreachable'
  | 'tower_refused';

export class CoverError extends RunnelError {
  declare readonly code: CoverErrorCode;

  constructor(code: CoverErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
