/** Sorts the test files into tiers. A file's tier follows from its path and its tags alone: see docs/internals/testing.md. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

export type Tier = 'quick' | 'ci' | 'extra';

export interface TestFile {
  /** From the root of the checkout. */
  readonly path: string;
  readonly text: string;
  /** True if its tests start programs or browsers, which need the build. */
  readonly hasProcesses: boolean;
  /** The tier of the file comes first. Tags may move single tests to later tiers. */
  readonly tiers: readonly Tier[];
}

/** CI's tier has these files of `test/e2e` and `test/interop`. */
export const WITH_PROCESSES_IN_CI: readonly string[] = [
  'test/e2e/audit-viewer.test.ts',
  'test/e2e/command-modules.test.ts',
  'test/e2e/daemon-memory.test.ts',
  'test/e2e/dashboard.test.ts',
  'test/e2e/imports.test.ts',
  'test/e2e/json-output.test.ts',
  'test/e2e/kill-forwarder.test.ts',
  'test/e2e/noise-keys.test.ts',
  'test/e2e/package.test.ts',
  'test/e2e/released-log.test.ts',
  'test/e2e/released.test.ts',
  'test/e2e/restore.test.ts',
  'test/e2e/signer-bundle.test.ts',
  'test/e2e/signer.test.ts',
  'test/e2e/tutorial.test.ts',
  'test/interop/endings-ldk.test.ts',
];

function tierOfFile(path: string, text: string, hasProcesses: boolean): Tier {
  // Vitest takes a file's tags from comments of either kind.
  const tags = [...text.matchAll(/(?:\/\/|\*)\s*@module-tag\s+([\w/-]+)/g)].map(([, tag]) => tag);
  if (tags.includes('extra')) return 'extra';
  if (hasProcesses) return WITH_PROCESSES_IN_CI.includes(path) ? 'ci' : 'extra';
  return tags.includes('long') ? 'ci' : 'quick';
}

export function testFile(path: string, text: string): TestFile {
  const hasProcesses = /^test\/(e2e|interop)\//.test(path);
  const own = tierOfFile(path, text, hasProcesses);
  const tiers = new Set([own]);
  // A file that has these words for another reason is loaded in vain, but no tagged test is missed.
  if (own === 'quick' && /'long'|\blongAfter\(/.test(text)) tiers.add('ci');
  if (text.includes("'extra'")) tiers.add('extra');
  return { path, text, hasProcesses, tiers: [...tiers] };
}

export const testFiles: readonly TestFile[] = readdirSync(import.meta.dirname, { recursive: true, encoding: 'utf8' })
  .map((name) => `test/${name.replaceAll(sep, '/')}`)
  .filter((path) => path.endsWith('.test.ts') && !path.includes('/node_modules/'))
  .sort()
  .map((path) => testFile(path, readFileSync(join(import.meta.dirname, '..', path), 'utf8')));
