import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { alarmsDocument } from '../harness/docs/alarms.ts';

const path = new URL('../../docs/reference/alarms.md', import.meta.url);

it('docs/reference/alarms.md has every alarm, with the advice that the node gives', () => {
  const document = alarmsDocument();
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) writeFileSync(path, document);
  expect(readFileSync(path, 'utf8')).toBe(document);
});
