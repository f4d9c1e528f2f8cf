import { RunnelError } from '../../../protocols/errors.ts';

/**
 * Names the reasons why a sync failed.
 *
 * - `sync_bad_request`: a peer sent something that is not a query
 * - `sync_rate`: a peer asks more than it may
 * - `sync_bad_reply`: a peer's answer does not fit the query
 */
export type GossipSyncErrorCode = 'sync_bad_request' | 'sync_rate' | 'sync_bad_reply';

/** Thrown when a sync ends early. The messages that were accepted before stay in the store. */
export class GossipSyncError extends RunnelError {
  declare readonly code: GossipSyncErrorCode;

  constructor(code: GossipSyncErrorCode, message: string, details: Readonly<Record<string, unknown>> = {}) {
    super(code, message, details);
  }
}

/** Returns an error of this project as it is, and wraps anything else in one. */
export function asProblem(error: unknown): RunnelError {
  if (error instanceof RunnelError) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new RunnelError('gossip_internal', `unexpected in gossip: ${message}`, {}, { cause: error });
}
