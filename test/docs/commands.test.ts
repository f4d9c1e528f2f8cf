import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { commandsDocument } from '../harness/docs/commands.ts';

const path = new URL('../../docs/reference/commands.md', import.meta.url);

it('docs/reference/commands.md says what the programs say', () => {
  const document = commandsDocument();
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) writeFileSync(path, document);
  expect(readFileSync(path, 'utf8')).toBe(document);
});
