import { chmodSync, writeFileSync } from 'node:fs';
import { shellWord } from '../../adapters/process/shell.ts';

/** Writes a shell script that runs this command. The user's arguments come after its own. */
export function writeScript(path: string, command: readonly string[]): void {
  writeFileSync(path, `#!/bin/sh\nexec ${command.map((word) => shellWord(word, 'linux')).join(' ')} "$@"\n`);
  chmodSync(path, 0o755);
}
