import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';

const folder = new URL('../../../../machines/channel/', import.meta.url);
const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
const modules: object[] = await Promise.all(files.map((name) => import(new URL(name, folder).pathname)));

// The regions' tables are spread into one, where a second entry of a name would silently replace the first.
it.each(['Guards', 'Actions', 'Rules'])('no two regions of the channel list the same name among their %s', (kind) => {
  const names = modules
    .flatMap((module) => Object.entries(module))
    .filter(([name, table]) => name.endsWith(kind) && typeof table === 'object')
    .flatMap(([, table]) => Object.keys(table));
  expect(names).not.toEqual([]);
  expect(names).toEqual([...new Set(names)]);
});
