import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

/**
 * Returns the path that a person means. A relative path counts from the first of `folders` where something is there,
 * or else from the last. `~` is the home folder: shells replace it only at the start of a word, so it arrives here from
 * files, services and `--datadir=~/x`. A folder that is really called `~` still comes first.
 */
export function userPath(text: string, folders: readonly string[] = ['.']): string {
  const candidates = folders.map((folder) => resolve(folder, text));
  const found = candidates.find((path) => existsSync(path));
  if (found !== undefined) return found;
  return /^~(?:[/\\]|$)/.test(text) ? join(homedir(), text.slice(1)) : (candidates.at(-1) ?? resolve(text));
}
