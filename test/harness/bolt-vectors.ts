import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const beside = join(import.meta.dirname, '../../../shared/vectors');
const folder = process.env.RUNNEL_BOLT_VECTORS || (existsSync(beside) ? beside : undefined);

/**
 * Reads vectors of the BOLTs that the project does not ship, from the folder that RUNNEL_BOLT_VECTORS names, or else from
 * `../shared/vectors` beside the checkout. Returns undefined if there is no such folder.
 */
export const boltVectors = (path: string) =>
  folder === undefined ? undefined : JSON.parse(readFileSync(join(folder, path), 'utf8'));

/** A test that is skipped gives this reason. */
export const NO_VECTORS = 'needs the vectors in ../shared/vectors, or in the folder that RUNNEL_BOLT_VECTORS names';
