import { readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it } from 'vitest';

const root = resolve(import.meta.dirname, '../..');

/** How tests read a variable: from the environment, or through the helpers that have a default for it. */
const READING = /(?:env\.|env\['|effort\('|findProgram\(')((?:RUNNEL|KILL)\w*)/g;

it('docs/internals/testing.md names every variable that the tests read', () => {
  const files = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' });
  const variables = files
    .filter((file) => file.endsWith('.ts') && !file.includes('node_modules'))
    .flatMap((file) => [...readFileSync(join(root, 'test', file), 'utf8').matchAll(READING)])
    .map(([, name = '']) => name);
  const page = readFileSync(join(root, 'docs/internals/testing.md'), 'utf8');
  expect(variables).toContain('RUNNEL_CHAIN');
  expect([...new Set(variables)].filter((name) => !page.includes(`\`${name}`))).toEqual([]);
});
