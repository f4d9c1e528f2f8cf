import { homedir } from 'node:os';
import { join } from 'node:path';
import { userPath } from '../../adapters/files/paths.ts';

/** Returns the data folder: the flag's, or RUNNEL_DIR, or `~/.runnel`. */
export function dataDirectory(
  flag: string | undefined,
  environment: Readonly<Record<string, string | undefined>>,
): string {
  return userPath(flag ?? (environment.RUNNEL_DIR || join(homedir(), '.runnel')));
}
