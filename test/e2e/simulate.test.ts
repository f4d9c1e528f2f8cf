/** `runnel simulate` plays a scenario that imports the libraries, of which only `runnel/testing` is bundled. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { programPath } from '../../src/devnet/cluster/programs.ts';
import { compilePrograms, repo } from '../harness/cluster/programs.ts';

const SCENARIO = `
  import { ApiError } from '${pathToFileURL(join(repo, 'dist/src/sdk/client/client.js')).href}';
  import { MeshError } from '${pathToFileURL(join(repo, 'dist/programs/testing.js')).href}';
  export default {
    topology: { nodes: ['alice'] },
    steps: ['refuse'],
    stepKinds: {
      refuse: {
        draw: () => ({}),
        async run({ mesh }) {
          const error = await mesh.node('alice').channel({ channel: '103x1x0' }).catch((error) => error);
          throw error instanceof ApiError ? new MeshError('no_channel', 'there is none') : new Error('no ApiError');
        },
      },
    },
  };`;

it('`instanceof` holds for errors that pass between a scenario and the program', async () => {
  compilePrograms();
  const folder = mkdtempSync(join(tmpdir(), 'runnel-simulate-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'scenario.mjs');
  writeFileSync(file, SCENARIO);
  const { stdout } = await promisify(execFile)(process.execPath, [
    programPath('runnel'),
    'simulate',
    file,
    '--seed',
    '1',
  ]);
  expect(stdout).toContain('step 1 (refuse) was refused: there is none');
});
