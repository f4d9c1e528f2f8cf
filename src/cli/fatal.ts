import { RunnelError } from '../../protocols/errors.ts';
import { hintOf } from '../api/errors.ts';

/**
 * Returns a text for people about the error that ended the daemon: what is wrong and what to do. For a mistake in the
 * program it also says where it happened.
 */
export function fatalLine(error: unknown): string {
  if (error instanceof RunnelError) {
    const hint = hintOf(error);
    return `runneld: ${error.message.split('\n').join('\n         ')}${hint === undefined ? '' : `; ${hint}`}`;
  }
  const system = error as NodeJS.ErrnoException | undefined;
  if (!(system instanceof Error)) return `runneld: stopped by an internal error: ${String(error)}`;
  if (typeof system.code === 'string' && system.syscall !== undefined) return `runneld: ${system.message}`;
  return `runneld: stopped by an internal error: ${system.stack ?? system.message}`;
}
