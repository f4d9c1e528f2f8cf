import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { commandsDocument } from '../harness/docs/commands.ts';

const path = new URL('../../docs/reference/commands.md', import.meta.url);

it('docs/reference/commands.md says what the programs say', async () => {
  const document = await commandsDocument();
  if (process.env['RUNNEL_WRITE_DOCS'] !== undefined) writeFileSync(path, document);
  expect(readFileSync(path, 'utf8')).toBe(document);
});

it('docs/from-lnd.md names only commands and flags that exist', async () => {
  const sections = (await commandsDocument()).split(/^#### /m);
  const page = readFileSync(new URL('../../docs/from-lnd.md', import.meta.url), 'utf8');
  const examples = page.match(/(?<=`)runnel [^`]+/g) ?? [];
  expect(examples.length).toBeGreaterThan(40);
  for (const example of examples) {
    // A subcommand's section follows that of its group, so the last match is the most specific.
    const section = sections.findLast((each) => `${example} `.startsWith(`${each.split('\n')[0]} `));
    expect(section, example).toBeDefined();
    for (const flag of example.match(/--[a-z-]+/g) ?? []) expect(section, example).toMatch(new RegExp(`${flag}[ \`]`));
  }
});
