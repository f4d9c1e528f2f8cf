/** Reads public test vectors that the project does not ship. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const beside = join(import.meta.dirname, '../../../shared/vectors');
const folder = process.env.RUNNEL_VECTORS || (existsSync(beside) ? beside : undefined);

export const hasVectors = folder !== undefined;

export const readVectors = (path: string): Buffer => readFileSync(join(folder ?? beside, path));

/** Returns undefined if there is no folder of vectors. */
export const boltVectors = (path: string) => (hasVectors ? JSON.parse(readVectors(path).toString()) : undefined);

/** A test that is skipped gives this reason. */
export const NO_VECTORS = 'needs the vectors in ../shared/vectors, or in the folder that RUNNEL_VECTORS names';
