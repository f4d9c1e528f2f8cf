/** Decides which calls a client with several addresses may send again. */
import { randomUUID } from 'node:crypto';
import { ApiError, ConnectionError } from '../../api/errors.ts';
import { onlyReads } from '../../api/method.ts';
import { contract, type MethodName } from '../../features/all/contract.ts';
import { wasNeverSent } from './transport.ts';

/**
 * Says what a second call does if the first was carried out. `read`: nothing. `keyed`: nothing, if the same caller sends
 * it to the same node, since each token has idempotency keys of its own. `change`: it acts again.
 */
export type CallKind = 'read' | 'keyed' | 'change';

export function kindOfCall(name: MethodName): CallKind {
  if (onlyReads(contract[name])) return 'read';
  return 'idempotencyKey' in contract[name].input.shape ? 'keyed' : 'change';
}

/** Gives an idempotency key to a call that takes one and has none. */
export const withKey = (name: MethodName, input: Record<string, unknown>): Record<string, unknown> =>
  kindOfCall(name) === 'keyed' && input.idempotencyKey === undefined
    ? { ...input, idempotencyKey: randomUUID() }
    : input;

const REFUSALS: ReadonlySet<string> = new Set(['not_leader', 'node_starting', 'starting']);
const INTERRUPTIONS: ReadonlySet<string> = new Set(['leadership_lost', 'node_stopping', 'storage_failed']);

/** Says what became of a call that failed: the node did nothing, it may have acted, or the error is its answer. */
export function outcomeOf(error: unknown): 'notDone' | 'unknown' | 'answered' {
  if (error instanceof ConnectionError) return wasNeverSent(error) ? 'notDone' : 'unknown';
  if (!(error instanceof ApiError)) return 'answered';
  if (REFUSALS.has(error.code)) return 'notDone';
  return INTERRUPTIONS.has(error.code) ? 'unknown' : 'answered';
}
