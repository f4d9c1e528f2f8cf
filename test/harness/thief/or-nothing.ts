import { RunnelError } from '../../../protocols/errors.ts';

/** Returns undefined if the thief's own code cannot build or encode what it has planned. */
export function orNothing<Result>(work: () => Result): Result | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof RunnelError) return undefined;
    throw error;
  }
}
