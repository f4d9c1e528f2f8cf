import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../..');
const page = readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8');

const linesIn = (folder: string): number =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .reduce((sum, name) => sum + readFileSync(join(root, folder, name), 'utf8').split('\n').length - 1, 0);

it('ARCHITECTURE.md gives the size of the folders that guard money, to within a tenth', () => {
  const rows = [...page.matchAll(/^\| \d \| .*? \| (`.*`) \| ([\d,]+) \|$/gm)];
  expect(rows).toHaveLength(8);
  for (const [, folders = '', stated = ''] of rows) {
    const lines = [...folders.matchAll(/`(.+?)`/g)].reduce((sum, [, folder = '']) => sum + linesIn(folder), 0);
    expect(Math.abs(lines / Number(stated.replace(',', '')) - 1), `${folders} have ${lines} lines`).toBeLessThan(0.1);
  }
});
