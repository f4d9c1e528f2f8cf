import { ApiError, type ErrorKind } from '../../api/api-error.ts';

export type TowerErrorCode =
  | 'invitation_unknown'
  | 'invitation_exists'
  | 'invitation_has_breach'
  | 'too_many_invitations'
  | 'tower_takes_no_payments'
  /** The tower refuses what a client has sent, and disconnects. The message is for the client's owner. */
  | 'client_refused';

const KINDS: Partial<Record<TowerErrorCode, ErrorKind>> = {
  invitation_unknown: 'notFound',
  invitation_exists: 'conflict',
  invitation_has_breach: 'conflict',
};

export class TowerError extends ApiError {
  declare readonly code: TowerErrorCode;

  constructor(code: TowerErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    const hint = code === 'invitation_unknown' ? '`runnel tower guests` shows all tower URIs' : undefined;
    super(KINDS[code] ?? 'refused', code, message, { details, hint });
  }
}
