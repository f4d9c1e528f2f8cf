import { RunnelError } from '../../../protocols/errors.ts';

export type BackupErrorCode =
  /** The text is not a backup, was truncated or altered, or has channels whose keys do not derive from this seed. */
  | 'backup_damaged'
  | 'backup_of_another_seed'
  | 'backup_of_another_network'
  /** A newer version of Runnel wrote the backup. */
  | 'backup_version'
  /** The backup file in the data folder lists channels that are missing from the database. */
  | 'backup_not_restored'
  /** The node already has channels, so it cannot rescan the chain for a restore. */
  | 'backup_node_in_use'
  | 'backup_unreadable';

/** Thrown for a channel backup that is invalid or cannot be restored on this node. */
export class BackupError extends RunnelError {
  declare readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
