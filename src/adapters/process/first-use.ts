/** A checkout builds some pages only when they are first used. An installed package has them all, and builds nothing. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RunnelError } from '../../../protocols/errors.ts';

/** These are steps of `scripts/setup/steps.mjs`. */
export type LatePart = 'charts' | 'demo' | 'playground' | 'viewer';

const SETUP = 'scripts/setup/main.mjs';

/** Resolves once the part is built. The build shows its progress on this process's standard error. */
export async function buildOnFirstUse(part: LatePart): Promise<void> {
  const above = fileURLToPath(new URL('../../../', import.meta.url));
  const root = import.meta.url.endsWith('.ts') ? above : join(above, '..');
  if (!existsSync(join(root, SETUP)) || existsSync(join(root, 'dist/.stamps', part))) return;
  const child = spawn(process.execPath, [SETUP, '--keep-build', part], { cwd: root, stdio: ['ignore', 2, 2] });
  const [status] = await once(child, 'close');
  if (status !== 0)
    throw new RunnelError('not_compiled', `the ${part} could not be built: run npm run build in ${root}`, { part });
}
