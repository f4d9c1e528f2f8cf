import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { RunnelError } from '../../../protocols/errors.ts';

/** The build bundles each of these modules into `dist/programs`, under the program's name. */
export const programSources = {
  runneld: 'src/cli/runneld.js',
  runnel: 'src/cli/runnel.js',
  signer: 'src/cli/signer.js',
  gateway: 'src/cli/gateway.js',
  cluster: 'src/devnet/cluster/main.js',
  chain: 'src/devnet/regtest/main.js',
  adapter: 'src/devnet/cluster/foreign/main.js',
  guard: 'src/devnet/cluster/guard.js',
  janitor: 'src/devnet/cluster/janitor.js',
  simulator: 'src/devnet/testing/scenarios/worker.js',
} as const;
export type Program = keyof typeof programSources;

/**
 * Returns the path of a compiled program, even if the caller itself runs uncompiled. Throws if nothing has been
 * compiled.
 */
export function programPath(program: Program): string {
  return compiled(`programs/${program}.js`);
}

/** Returns the argument for `node --import` with which a process ends together with the one that started it. */
export function endWithParentUrl(): string {
  return pathToFileURL(compiled('src/devnet/cluster/end-with-parent.js')).href;
}

/** Returns the argument for `node --import` with which the clock of a process is so many seconds ahead. */
export function shiftedClockUrl(seconds: number): string {
  return `${pathToFileURL(compiled('src/devnet/cluster/shifted-clock.js')).href}?seconds=${seconds}`;
}

function compiled(path: string): string {
  const above = fileURLToPath(new URL('../../../', import.meta.url));
  const found = [join(above, path), join(above, 'dist', path)].find((candidate) => existsSync(candidate));
  if (found === undefined) {
    throw new RunnelError('not_compiled', `${join('dist', path)} does not exist: compile first, with npm run build`, {
      path,
    });
  }
  return found;
}
