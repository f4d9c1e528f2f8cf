import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const folder = process.env.RUNNEL_BOLT_VECTORS;

/** Reads vectors of the BOLTs that the project does not ship. Returns undefined unless their folder is named. */
export const boltVectors = (path: string) =>
  folder === undefined ? undefined : JSON.parse(readFileSync(join(folder, path), 'utf8'));
