import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { libp2pLimitsDocument } from '../harness/docs/libp2p-limits.ts';

const path = new URL('../../docs/reference/libp2p-limits.md', import.meta.url);

it('docs/reference/libp2p-limits.md has the values of the installed packages', () => {
  const document = libp2pLimitsDocument();
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) writeFileSync(path, document);
  expect(readFileSync(path, 'utf8')).toBe(document);
});
