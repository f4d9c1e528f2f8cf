import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { endingsDocument } from '../harness/endings/docs.ts';
import { streamEndingsDocument } from '../harness/streams/endings/docs.ts';

it.each([
  ['reference/channel-endings.md', endingsDocument],
  ['reference/stream-endings.md', streamEndingsDocument],
])('docs/%s matches the tested cases', (name, write) => {
  const path = new URL(`../../docs/${name}`, import.meta.url);
  const document = write();
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) writeFileSync(path, document);
  expect(readFileSync(path, 'utf8')).toBe(document);
});
