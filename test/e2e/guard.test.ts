import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { beforeAll, describe, expect, it } from 'vitest';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { compilePrograms } from '../harness/cluster/programs.ts';

/** Runs a script under the guard, and resolves once the script runs. */
async function guard(script: string) {
  const program = [process.execPath, '-e', `${script}; setInterval(() => {}, 1_000); console.log(process.pid)`];
  const child = spawn(process.execPath, [programPath('guard'), ...program], { stdio: ['ignore', 'pipe', 'ignore'] });
  const status = once(child, 'exit').then(([code]: unknown[]) => code);
  const [line]: unknown[] = await once(child.stdout, 'data');
  return { child, status, programPid: Number(String(line)) };
}

describe('the guard of a foreign program', () => {
  beforeAll(compilePrograms, 600_000);

  it.each([
    ['has no handler for SIGTERM, as Core Lightning', ''],
    ['obeys SIGTERM with a status of failure, as Java', "process.on('SIGTERM', () => process.exit(143))"],
  ])('stops in order if the program %s', async (_, script) => {
    const { child, status } = await guard(script);
    child.kill('SIGTERM');
    expect(await status).toBe(0);
  });

  it('fails if somebody else ends the program', async () => {
    const { status, programPid } = await guard('');
    process.kill(programPid, 'SIGTERM');
    expect(await status).toBe(1);
  });
});
