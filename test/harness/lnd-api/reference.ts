/** Reads the tables of the reference, which say what the differential tests allow. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/lnd-api.md'), 'utf8');

export const sectionOf = (title: string): string =>
  page.split(/^#+ /m).find((section) => section.startsWith(`${title}\n`))!;

export const codeIn = (text: string): string[] => [...text.matchAll(/`(.+?)`/g)].map(([, code]) => code!);
