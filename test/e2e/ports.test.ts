import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../src/devnet/cluster/ports.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

/** By chance alone, two processes would share some 45 of so many ports. */
const COUNT = 1_000;

it('gives processes different ports, although nobody listens on them yet', async () => {
  compilePrograms();
  const program = `
    import { freePorts } from '${pathToFileURL(join(repo, 'dist/src/devnet/cluster/ports.js')).href}';
    console.log(JSON.stringify(await freePorts(${COUNT})));
    process.stdin.resume();`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  onTestFinished(() => void child.kill());
  const [line] = (await once(createInterface({ input: child.stdout }), 'line')) as [string];
  const ports = [...(JSON.parse(line) as number[]), ...(await freePorts(COUNT))];
  expect(new Set(ports).size).toBe(2 * COUNT);
});
