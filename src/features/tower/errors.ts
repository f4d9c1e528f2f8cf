import { RunnelError } from '../../../protocols/errors.ts';

export type TowerErrorCode =
  | 'invitation_unknown'
  | 'invitation_exists'
  | 'invitation_has_breach'
  | 'too_many_invitations'
  | 'tower_takes_no_payments'
  /** The tower refuses what a client has sent, and hangs up. The message is for the client's owner. */
  | 'client_refused';

export class TowerError extends RunnelError {
  declare readonly code: TowerErrorCode;

  constructor(code: TowerErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
