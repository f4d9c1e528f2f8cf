import { RunnelError } from '../../../protocols/errors.ts';

/** Thrown when a test mesh refuses what it is asked. `code` says why. */
export class MeshError extends RunnelError {}

export function assertDuration(durationMs: number): void {
  if (Number.isFinite(durationMs) && durationMs >= 0) return;
  throw new MeshError('invalid_duration', `expected milliseconds, 0 or more, got ${String(durationMs)}`);
}

export const unknownSnapshot = (): MeshError =>
  new MeshError(
    'snapshot_unknown',
    "expected what this mesh's snapshot() returned; save(path) takes a state to another mesh",
  );
