/** Runs once before the tests. It builds and installs only what the chosen files need, so a unit test starts at once. */
import { execFileSync } from 'node:child_process';
import { join, relative, sep } from 'node:path';
import type { TestProject } from 'vitest/node';
import { usesExtras } from '../../scripts/testing/importers.mjs';
import { testFiles } from '../tiers.ts';

const repo = join(import.meta.dirname, '../..');

export function setup({ vitest }: TestProject): void {
  const paths = vitest.state.getPaths().map((path) => relative(repo, path).replaceAll(sep, '/'));
  const steps = [
    'lnd',
    ...(usesExtras(paths) ? ['extras'] : []),
    ...(testFiles.some(({ path, hasProcesses }) => hasProcesses && paths.includes(path)) ? ['everything'] : []),
  ];
  execFileSync(process.execPath, ['scripts/setup/main.mjs', ...steps], { cwd: repo, stdio: 'inherit' });
}
