import { RunnelError } from '../../protocols/errors.ts';

/** Thrown when a test mesh refuses what it is asked. `code` says why. */
export class MeshError extends RunnelError {}
