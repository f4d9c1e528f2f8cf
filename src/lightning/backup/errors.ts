import { RunnelError } from '../../../protocols/errors.ts';

export type BackupErrorCode =
  /** The text is not a backup, was cut short or altered, or has channels that this seed does not make. */
  | 'backup_damaged'
  | 'backup_of_another_seed'
  | 'backup_of_another_network'
  /** Another version of Runnel wrote the backup. */
  | 'backup_version'
  /** The file in the data folder has channels that the database does not have. */
  | 'backup_not_restored'
  /** The node has channels of its own. To look for others, it would have to search the chain again. */
  | 'backup_node_in_use'
  | 'backup_unreadable';

/** Thrown for a channel backup that cannot be used, or not on this node. */
export class BackupError extends RunnelError {
  declare readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}
